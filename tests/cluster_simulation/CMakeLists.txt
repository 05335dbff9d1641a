# The real cluster commands on simulated hosts. See docs/internals/cluster-manager.md.
add_executable(simulate_cluster
  host_effects.cc
  invariants.cc
  losses.cc
  main.cc
  memory_tree.cc
  scenario.cc
  session.cc
  shapes.cc
  simulated_environment.cc
  simulated_node.cc
  use_cases.cc
  world.cc)
target_link_libraries(simulate_cluster PRIVATE cfsgate_clients Boost::program_options)
cfsgate_cold_code(simulate_cluster)

if(NOT CFSGATE_SANITIZE)
  add_test(NAME cluster_simulation.sample COMMAND simulate_cluster)
  add_test(NAME cluster_simulation.self_test COMMAND simulate_cluster --self-test)
  set_tests_properties(cluster_simulation.sample cluster_simulation.self_test PROPERTIES
    TIMEOUT 1200 LABELS simulation)
  cfsgate_tier(ci cluster_simulation.sample cluster_simulation.self_test)

  # Storing this rollback would cost n1 its quorum, and n2 could not safely follow.
  add_test(NAME cluster_simulation.unfinishable_rollback
    COMMAND simulate_cluster --replay bad-edit-of-votes/3-qdevice-heavy2/off-n3@1)
  set_tests_properties(cluster_simulation.unfinishable_rollback PROPERTIES
    TIMEOUT 1200 LABELS simulation
    PASS_REGULAR_EXPRESSION "a rollback without them is not safe" FAIL_REGULAR_EXPRESSION "FAILED ")
  cfsgate_tier(ci cluster_simulation.unfinishable_rollback)
endif()
