# Random sequences of ordinary and administrative acts on the real parts, held against a model. See
# docs/internals/testing.md and scripts/random.
add_executable(random_acts
  act.cc
  commands.cc
  generate.cc
  kill_point.cc
  main.cc
  processes.cc
  reduce.cc
  run.cc
  service.cc
  tree.cc)
target_link_libraries(random_acts PRIVATE cfsgate_daemon cfsgate_clients)
