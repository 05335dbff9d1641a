# Seeded histories of a whole cluster in one process, with real stores and a modelled group. See
# docs/internals/testing.md and scripts/simulate.
add_executable(simulate
  checks.cc
  divergence.cc
  group_service.cc
  history.cc
  main.cc
  majorities.cc
  process.cc
  process_epochs.cc
  process_sabotage.cc
  referee.cc
  simulation.cc
  story.cc
  story_player.cc
  traffic.cc
  vote_quorum.cc)
target_link_libraries(simulate PRIVATE cfsgate_replication)

# They need processors and nothing else. So they run beside all other tests from the beginning, one after the other, and
# get what those leave.
function(cfsgate_simulation name)
  add_test(NAME simulation.${name} COMMAND nice -n 19 $<TARGET_FILE:simulate> ${ARGN})
  set_tests_properties(simulation.${name} PROPERTIES
    TIMEOUT 5400 LABELS simulation RESOURCE_LOCK simulation COST 10000000)
endfunction()
# tests/system/test_simulation.py runs more seeds in the long tier.
cfsgate_simulation(majority --histories 25 --diverge --ack majority)
cfsgate_simulation(majorities --histories 20 --ack majority --majorities)
cfsgate_simulation(slow_disks --histories 20 --diverge --ack majority --slow-disks)
cfsgate_simulation(strangers --histories 10 --from 81 --majorities)
cfsgate_simulation(auto --histories 30 --diverge)
cfsgate_simulation(delivery --histories 60 --from 201 --diverge --ack delivery)
cfsgate_simulation(upgrade --histories 60 --from 2801 --diverge --old)
cfsgate_simulation(stories --histories 50 --stories)
cfsgate_simulation(late_receiver --histories 1 --from 96512 --stories)
cfsgate_simulation(short --histories 50)
cfsgate_simulation(mixed --histories 50 --mixed)
# With --ack delivery some twenty are lost in these histories.
cfsgate_simulation(rotation --histories 300 --ack rotation --lost-max 2)
cfsgate_simulation(sabotage --histories 300 --all-sabotages)
cfsgate_tier(ci simulation.majority simulation.majorities simulation.slow_disks simulation.strangers
  simulation.auto simulation.delivery simulation.upgrade simulation.stories simulation.late_receiver
  simulation.short simulation.mixed)
cfsgate_tier(long simulation.rotation simulation.sabotage)
