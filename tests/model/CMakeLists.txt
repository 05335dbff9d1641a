# Gives the model's claims to the daemon's rules. tests/system/test_model.py runs it.
add_executable(winner_probe winner_probe.cc)
target_link_libraries(winner_probe PRIVATE cfsgate_replication_core)
