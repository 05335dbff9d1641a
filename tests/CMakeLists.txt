find_package(GTest REQUIRED)
add_subdirectory(support)
add_subdirectory(unit)
add_subdirectory(system)
add_subdirectory(fuzz)
add_subdirectory(bench)
add_subdirectory(model)
add_subdirectory(simulation)
add_subdirectory(cluster_simulation)
add_subdirectory(random)

# The rules of the house, each as a test.
add_test(NAME check.layers COMMAND ${PROJECT_SOURCE_DIR}/scripts/check_layers.py)
add_test(NAME check.layers_self_test
  COMMAND ${PROJECT_SOURCE_DIR}/scripts/check_layers.py --self-test)
add_test(NAME check.classes COMMAND ${PROJECT_SOURCE_DIR}/scripts/check_classes.py)
add_test(NAME check.classes_self_test
  COMMAND ${PROJECT_SOURCE_DIR}/scripts/check_classes.py --self-test)
add_test(NAME check.try COMMAND python3 -B ${PROJECT_SOURCE_DIR}/scripts/check_try.py)
add_test(NAME check.try_self_test
  COMMAND python3 -B ${PROJECT_SOURCE_DIR}/scripts/check_try.py --self-test)
add_test(NAME check.docs COMMAND ${PROJECT_SOURCE_DIR}/scripts/check_docs.py)
add_test(NAME check.docs_self_test
  COMMAND ${PROJECT_SOURCE_DIR}/scripts/check_docs.py --self-test)
add_test(NAME check.tests COMMAND ${PROJECT_SOURCE_DIR}/scripts/check_tests.py)
add_test(NAME check.tests_self_test
  COMMAND ${PROJECT_SOURCE_DIR}/scripts/check_tests.py --self-test)
add_test(NAME check.run_tests_self_test
  COMMAND python3 -B ${PROJECT_SOURCE_DIR}/scripts/lib/run_tests.py --self-test)
add_test(NAME check.format COMMAND ${PROJECT_SOURCE_DIR}/scripts/format --check)
# The man pages, the command reference and the completion against the programs' tables.
foreach(action check self-test)
  add_test(NAME check.man_${action} COMMAND /usr/bin/python3 -B
    ${PROJECT_SOURCE_DIR}/scripts/man_pages.py ${action}
    --cfsgate $<TARGET_FILE:cfsgate> --cfsgated $<TARGET_FILE:cfsgated>)
endforeach()
add_test(NAME check.word_size COMMAND ${CMAKE_COMMAND} -DCMAKE_SIZEOF_VOID_P=4
  -P ${PROJECT_SOURCE_DIR}/cmake/word_size.cmake)
set_tests_properties(check.word_size PROPERTIES
  PASS_REGULAR_EXPRESSION "cfsgate needs a 64-bit system")
set_tests_properties(check.layers check.layers_self_test check.classes check.classes_self_test
  check.docs check.docs_self_test check.tests check.tests_self_test
  check.run_tests_self_test check.format check.man_check
  check.man_self-test check.word_size PROPERTIES
  TIMEOUT ${CFSGATE_TEST_SECONDS} LABELS check)

# Most tests wait more than they compute. The linters and the sanitizer builds get the idle CPU time.
add_test(NAME check.lint COMMAND nice -n 19 ${PROJECT_SOURCE_DIR}/scripts/lint --build ${PROJECT_BINARY_DIR})
set_tests_properties(check.lint PROPERTIES TIMEOUT 3600 LABELS check RESOURCE_LOCK compiler COST 100000)
if(CFSGATE_SANITIZER_TESTS)
  foreach(preset asan tsan)
    add_test(NAME build.${preset} WORKING_DIRECTORY ${PROJECT_SOURCE_DIR}
      COMMAND nice -n 19 sh -c ". scripts/lib/build.sh && build_preset ${preset} ci_tests")
    set_tests_properties(build.${preset} PROPERTIES
      TIMEOUT 3600 LABELS build FIXTURES_SETUP build.${preset} RESOURCE_LOCK compiler COST 10000000)
  endforeach()
  cfsgate_long_tests(build.tsan)
endif()

# What scripts/test builds of each preset: unit tests run with the sanitizers, mounted ones mostly
# without.
set(mounted_tests cfsgated cfsgate)
get_property(unit_tests GLOBAL PROPERTY CFSGATE_UNIT_TESTS)
if(CFSGATE_SANITIZE STREQUAL "thread")
  set(tests_here cfsgated ${CFSGATE_UNIT_TESTS_tsan} power_disk ghost_shim)
elseif(CFSGATE_SANITIZE)
  set(tests_here ${mounted_tests} ${unit_tests} fault_shim)
else()
  set(tests_here programs empty_fuse fs_load ring_load group_probe simulate simulate_cluster stall_shim fault_shim ghost_shim throw_shim
    power_disk history_year random_acts ipc_load ipc_intruder sent_shim step_shim clock_shim winner_probe)
endif()
add_custom_target(ci_tests DEPENDS ${tests_here})
add_custom_target(unit_tests DEPENDS ${unit_tests} cfsgated cfsgate)
