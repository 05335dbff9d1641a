# Fixtures that the unit tests share.
add_library(cfsgate_test_support STATIC vectors.cc)
target_link_libraries(cfsgate_test_support PUBLIC cfsgate_model nlohmann_json::nlohmann_json)
target_compile_definitions(cfsgate_test_support PRIVATE
  CFSGATE_TEST_DATA="${PROJECT_SOURCE_DIR}/tests/data")
cfsgate_cold_code(cfsgate_test_support)

# What the fuzzers and the unit tests check in Proxmox VE's file formats.
add_library(cfsgate_pve_invariants STATIC ${PROJECT_SOURCE_DIR}/tests/fuzz/pve_invariants.cc)
target_link_libraries(cfsgate_pve_invariants PUBLIC cfsgate_pve)
cfsgate_cold_code(cfsgate_pve_invariants)

# The precompiled header of the unit tests.
cfsgate_test_objects(test_headers)
cfsgate_precompile(test_headers <fstream> <random> <gmock/gmock.h>)
