# Functions that build the unit tests and fuzzers, and register tests with CTest.

# The time after which a check or unit test counts as hung. A busy machine gives it little CPU time.
set(CFSGATE_TEST_SECONDS 1200)

# The run itself builds build/asan and build/tsan, so that one summary covers everything.
option(CFSGATE_SANITIZER_TESTS "Also run the tests of the asan and tsan presets from this build" OFF)

# These programs take long to compile or to run, so they belong to the `ci` tier.
set(CFSGATE_SLOW_PROGRAMS unit_replication unit_store_faults replay)

# Moves tests from the default tier to `ci` or `long`. System tests use a marker instead.
function(cfsgate_tier tier)
  set_property(TEST ${ARGN} APPEND PROPERTY LABELS ${tier})
endfunction()

# Unit tests are not optimized, and share one precompiled header. The libraries
# that they test keep the flags of the build.
function(cfsgate_test_objects target)
  cmake_parse_arguments(ARG "" "" "SOURCES;LIBRARIES" ${ARGN})
  add_library(${target} OBJECT EXCLUDE_FROM_ALL ${ARG_SOURCES})
  set_target_properties(${target} PROPERTIES CFSGATE_IS_TEST ON UNITY_BUILD_BATCH_SIZE 0)
  target_compile_options(${target} PRIVATE -O0)
  target_link_libraries(${target} PUBLIC ${ARG_LIBRARIES} cfsgate_base GTest::gmock)
  if(NOT target STREQUAL test_headers)
    target_precompile_headers(${target} REUSE_FROM test_headers)
  endif()
endfunction()

# Registers KIND.NAME, which runs the target `program` with the remaining arguments. With the preset
# asan or tsan instead of `here`, it registers PRESET.KIND.NAME, which runs that build's program.
function(cfsgate_register_test preset kind name program)
  if(preset STREQUAL "here")
    set(test ${kind}.${name})
    add_test(NAME ${test} COMMAND ${program} ${ARGN})
    set(fixture build.unit)
    if(program IN_LIST CFSGATE_SLOW_PROGRAMS)
      set(fixture build.slow_unit)
    endif()
  else()
    set(test ${preset}.${kind}.${name})
    file(RELATIVE_PATH folder ${PROJECT_BINARY_DIR} ${CMAKE_CURRENT_BINARY_DIR})
    add_test(NAME ${test} COMMAND ${PROJECT_SOURCE_DIR}/build/${preset}/${folder}/${program} ${ARGN})
    set(fixture build.${preset})
  endif()
  if(NOT CFSGATE_ALL_TESTS)
    return()
  endif()
  # A test that skips lacks a prerequisite, such as root. The lane is the one with the least work.
  set_tests_properties(${test} PROPERTIES TIMEOUT ${CFSGATE_TEST_SECONDS} LABELS ${kind}
    FIXTURES_REQUIRED ${fixture} RESOURCE_GROUPS guest:1
    ENVIRONMENT GTEST_OUTPUT=xml:${PROJECT_BINARY_DIR}/Testing/results/${test}.xml
    ENVIRONMENT_MODIFICATION ASAN_OPTIONS=set:detect_stack_use_after_return=0
    FAIL_REGULAR_EXPRESSION "  SKIPPED ")
  if(NOT preset STREQUAL "here")
    cfsgate_tier(long ${test})
  elseif(program IN_LIST CFSGATE_SLOW_PROGRAMS)
    cfsgate_tier(ci ${test})
  endif()
endfunction()

# Compiles a group of unit tests as one source, and links it into the program unit_PROGRAM. The
# ThreadSanitizer build has only the groups that are marked THREADS.
function(cfsgate_test name)
  cmake_parse_arguments(ARG "THREADS" "PROGRAM" "SOURCES;LIBRARIES" ${ARGN})
  cfsgate_test_objects(${name} SOURCES ${ARG_SOURCES} LIBRARIES ${ARG_LIBRARIES})
  if(CFSGATE_SANITIZE STREQUAL "thread" AND NOT ARG_THREADS)
    return()
  endif()
  set(program unit_${ARG_PROGRAM})
  if(NOT TARGET ${program})
    add_executable(${program})
    target_link_libraries(${program} PRIVATE GTest::gtest_main)
    if(program IN_LIST CFSGATE_SLOW_PROGRAMS)
      add_dependencies(unit_tests ${program})
    else()
      add_dependencies(default_unit_tests ${program})
    endif()
    cfsgate_register_test(here unit ${ARG_PROGRAM} ${program})
    if(CFSGATE_SANITIZER_TESTS)
      cfsgate_register_test(asan unit ${ARG_PROGRAM} ${program})
    endif()
  endif()
  target_link_libraries(${program} PRIVATE ${name})
  if(CFSGATE_SANITIZER_TESTS AND ARG_THREADS AND NOT TEST tsan.unit.${ARG_PROGRAM})
    cfsgate_register_test(tsan unit ${ARG_PROGRAM} ${program})
  endif()
endfunction()

# Builds the fuzzer fuzz_NAME in the fuzz preset. Every build links its entry point into the program
# `replay`, under the name replay_NAME, and replays its corpus as a test.
function(cfsgate_fuzz name)
  cmake_parse_arguments(ARG "" "" "SOURCES;LIBRARIES;DEFINITIONS" ${ARGN})
  if(CFSGATE_FUZZ)
    add_executable(fuzz_${name} ${ARG_SOURCES})
    target_link_libraries(fuzz_${name} PRIVATE ${ARG_LIBRARIES})
    target_compile_definitions(fuzz_${name} PRIVATE ${ARG_DEFINITIONS})
    target_compile_options(fuzz_${name} PRIVATE -fsanitize=fuzzer)
    target_link_options(fuzz_${name} PRIVATE -fsanitize=fuzzer)
  endif()
  # With the product's flags, so that UBSan also checks the product's templates here.
  add_library(replay_${name} OBJECT EXCLUDE_FROM_ALL ${ARG_SOURCES})
  cfsgate_cold_code(replay_${name})
  target_link_libraries(replay_${name} PUBLIC ${ARG_LIBRARIES})
  target_precompile_headers(replay_${name} REUSE_FROM cold_headers)
  target_compile_definitions(replay_${name} PRIVATE ${ARG_DEFINITIONS})
  # As one word, which scripts/lint does not take for a macro of all sources.
  target_compile_options(replay_${name} PRIVATE --define-macro=LLVMFuzzerTestOneInput=replay_${name})
  target_link_libraries(replay PRIVATE replay_${name})
  set(command replay ${name} ${CMAKE_CURRENT_SOURCE_DIR}/corpus/${name})
  cfsgate_register_test(here fuzz ${name} ${command})
  if(CFSGATE_SANITIZER_TESTS)
    cfsgate_register_test(asan fuzz ${name} ${command})
  endif()
endfunction()
