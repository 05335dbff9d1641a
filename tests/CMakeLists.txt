find_package(GTest REQUIRED)
include(${PROJECT_SOURCE_DIR}/cmake/tests.cmake)
# In every preset, because no installation depends on this code.
add_compile_options(-Werror)
add_custom_target(default_unit_tests)
add_custom_target(unit_tests DEPENDS default_unit_tests)
add_subdirectory(support)
add_subdirectory(unit)
if(NOT CFSGATE_ALL_TESTS)
  return()
endif()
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
add_test(NAME check.try COMMAND python3 -B ${PROJECT_SOURCE_DIR}/scripts/check_try.py)
add_test(NAME check.try_self_test
  COMMAND python3 -B ${PROJECT_SOURCE_DIR}/scripts/check_try.py --self-test)
add_test(NAME check.docs COMMAND ${PROJECT_SOURCE_DIR}/scripts/check_docs.py)
add_test(NAME check.docs_self_test
  COMMAND ${PROJECT_SOURCE_DIR}/scripts/check_docs.py --self-test)
add_test(NAME check.tests COMMAND ${PROJECT_SOURCE_DIR}/scripts/check_tests.py)
add_test(NAME check.tests_self_test
  COMMAND ${PROJECT_SOURCE_DIR}/scripts/check_tests.py --self-test)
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
# No package owns the file that stands for the compiler.
add_test(NAME check.debian_compiler COMMAND ${CMAKE_COMMAND}
  -DCPACK_CFSGATE_COMPILER=${PROJECT_BINARY_DIR}/CMakeCache.txt
  -P ${PROJECT_SOURCE_DIR}/cmake/debian_compiler.cmake)
set_tests_properties(check.debian_compiler PROPERTIES
  PASS_REGULAR_EXPRESSION "Packages need Debian's compiler")
set_tests_properties(check.layers check.layers_self_test check.try check.try_self_test
  check.docs check.docs_self_test check.tests check.tests_self_test
  check.format check.man_check
  check.man_self-test check.word_size check.debian_compiler PROPERTIES
  TIMEOUT ${CFSGATE_TEST_SECONDS} LABELS check)
# It needs LLVM 22.
cfsgate_tier(ci check.format)

# Most tests wait more than they compute, so compilers and linters run beside them and get the idle
# CPU time. `scripts/test --changed` sets CFSGATE_LINT_SINCE.
function(cfsgate_background_job name label cost command)
  add_test(NAME ${name} WORKING_DIRECTORY ${PROJECT_SOURCE_DIR} COMMAND nice -n 19 sh -c "${command}")
  set_tests_properties(${name} PROPERTIES TIMEOUT 14400 LABELS ${label} RESOURCE_LOCK compiler COST ${cost}
    ENVIRONMENT GLIBC_TUNABLES=glibc.malloc.hugetlb=1)
  if(label STREQUAL "build")
    set_tests_properties(${name} PROPERTIES FIXTURES_SETUP ${name})
  endif()
endfunction()
set(lint "exec scripts/lint --build '${PROJECT_BINARY_DIR}' \${CFSGATE_LINT_SINCE:+--since $CFSGATE_LINT_SINCE}")
cfsgate_background_job(check.lint check 100000 "${lint} --part other")
# An entry of its own, so that a corrected system test does not repeat clang-tidy.
cfsgate_background_job(check.lint_python check 100000 "${lint} --part python")
set_property(TEST check.lint_python PROPERTY RESOURCE_LOCK python_linters)
cfsgate_tier(ci check.lint check.lint_python)
cfsgate_background_job(build.unit build 20000000
  "exec '${CMAKE_COMMAND}' --build '${PROJECT_BINARY_DIR}' --target default_unit_tests")
cfsgate_background_job(build.slow_unit build 15000000
  "exec '${CMAKE_COMMAND}' --build '${PROJECT_BINARY_DIR}' --target unit_tests replay")
cfsgate_tier(ci build.slow_unit)
# The only preset with the machine's default compiler, which can be newer than Debian's. It is a
# check, because a build runs only if another entry requires it.
cfsgate_background_job(check.debug_preset check 100000
  ". scripts/lib/build.sh && build_preset debug programs")
cfsgate_tier(long check.debug_preset)
if(CFSGATE_SANITIZER_TESTS)
  foreach(preset asan tsan)
    cfsgate_background_job(build.${preset} build 10000000
      ". scripts/lib/build.sh && build_preset ${preset} sanitized_tests")
  endforeach()
  cfsgate_tier(long build.asan build.tsan)
endif()

# What scripts/test builds before it starts CTest: for the default tier, and also for any other.
add_custom_target(default_tools DEPENDS programs
  clock_shim fault_shim ghost_shim sent_shim stall_shim step_shim throw_shim
  ipc_intruder ipc_load power_disk)
add_custom_target(further_tools DEPENDS
  aged_store empty_fuse fs_load group_probe history_year random_acts ring_load simulate
  simulate_cluster winner_probe)
if(CFSGATE_SANITIZE STREQUAL "thread")
  add_custom_target(sanitized_tests DEPENDS cfsgated unit_replication unit_gateway power_disk ghost_shim)
elseif(CFSGATE_SANITIZE)
  add_custom_target(sanitized_tests DEPENDS programs unit_tests replay fault_shim)
endif()
