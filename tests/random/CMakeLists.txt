# Random sequences of ordinary and administrative acts on the real parts, held against a model. See
# docs/internals/testing.md and scripts/random.
add_executable(random_acts
  act.cc
  admin_generate.cc
  admin_model.cc
  admin_run.cc
  admin_tools.cc
  commands.cc
  disk_model.cc
  generate.cc
  host.cc
  io_calls.cc
  io_trace.cc
  main.cc
  processes.cc
  reduce.cc
  run.cc
  service.cc
  simulated_disk.cc
  tree.cc)
target_link_libraries(random_acts PRIVATE cfsgate_daemon cfsgate_clients PkgConfig::SQLITE3)
cfsgate_cold_code(random_acts)
# It defines functions of the C library that the other sources call.
set_source_files_properties(io_calls.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)

# A seeded part. Like the simulations, it gets the CPU time that the other tests leave.
function(cfsgate_random tier name)
  add_test(NAME random.${name} COMMAND nice -n 19 $<TARGET_FILE:random_acts> ${ARGN})
  set_tests_properties(random.${name} PROPERTIES
    TIMEOUT 5400 LABELS simulation RESOURCE_LOCK simulation COST 10000000)
  cfsgate_tier(${tier} random.${name})
endfunction()
cfsgate_random(ci store --sequences 15)
cfsgate_random(ci admin --admin --sequences 50)
cfsgate_random(long store_long --sequences 30)
cfsgate_random(long admin_long --admin --sequences 100)
# No CONFIGURE_DEPENDS: it stops every dry run of the build at CMake. The scripts always configure.
file(GLOB regressions regressions/*)
cfsgate_random(ci regressions --as-it-is ${regressions})
