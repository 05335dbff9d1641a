# All flags live on one INTERFACE target.
add_library(cfsgate_options INTERFACE)
target_include_directories(cfsgate_options INTERFACE ${PROJECT_SOURCE_DIR})
target_compile_options(cfsgate_options INTERFACE
  -Wall -Wextra -Wpedantic -Wshadow -Wconversion -Wsign-conversion -Wold-style-cast
  -Wnon-virtual-dtor -Woverloaded-virtual -Wcast-align -Wimplicit-fallthrough -Wundef -Wformat=2)
if(CMAKE_CXX_COMPILER_ID MATCHES Clang)
  # CFSGATE_TRY uses __COUNTER__, and libstdc++ 12 calls a deprecated function in std::stable_sort.
  target_compile_options(cfsgate_options INTERFACE
    -Wthread-safety -Wno-c2y-extensions -Wno-deprecated-declarations)
endif()
if(CMAKE_CXX_COMPILER_ID STREQUAL GNU)
  # GCC 12 sees the value of a CFSGATE_TRY as unset on the path that has already returned.
  target_compile_options(cfsgate_options INTERFACE -Wno-maybe-uninitialized)
endif()
if(CFSGATE_WERROR)
  target_compile_options(cfsgate_options INTERFACE -Werror)
endif()
if(CFSGATE_SANITIZE)
  # Tests are not what is looked at, and undefined behaviour is what costs most to compile.
  string(REPLACE ",undefined" "" in_tests "${CFSGATE_SANITIZE}")
  string(REPLACE "," "$<COMMA>" in_product "${CFSGATE_SANITIZE}")
  target_compile_options(cfsgate_options INTERFACE
    -fsanitize=$<IF:$<BOOL:$<TARGET_PROPERTY:CFSGATE_IS_TEST>>,${in_tests},${in_product}>
    -fno-sanitize-recover=all -fno-omit-frame-pointer)
  target_compile_definitions(cfsgate_options INTERFACE _GLIBCXX_ASSERTIONS)
  target_link_options(cfsgate_options INTERFACE -fsanitize=${CFSGATE_SANITIZE})
elseif(CMAKE_BUILD_TYPE MATCHES "Rel")
  target_compile_definitions(cfsgate_options INTERFACE _FORTIFY_SOURCE=2)
  target_compile_options(cfsgate_options INTERFACE -fstack-protector-strong)
  target_link_options(cfsgate_options INTERFACE -Wl,-z,relro,-z,now)
endif()
if(CMAKE_BUILD_TYPE STREQUAL "Debug")
  # These builds link up to 50 large programs, for which GNU ld takes four times as long.
  find_program(MOLD mold)
  if(MOLD)
    target_link_options(cfsgate_options INTERFACE -fuse-ld=mold)
  endif()
endif()
if(CFSGATE_FUZZ)
  # All of our code tells the fuzzer which ways it went, and quickly.
  target_compile_options(cfsgate_options INTERFACE -fsanitize=fuzzer-no-link -O1)
endif()

# A unity build reads the headers once for each target, and takes a quarter of the time. Names must be
# unique within a target, also those in anonymous namespaces.
option(CFSGATE_ONE_PIECE "Compile the sources of each target together" ON)
if(CFSGATE_ONE_PIECE)
  set(CMAKE_UNITY_BUILD ON)
  set(CMAKE_UNITY_BUILD_BATCH_SIZE 0)
  if(CMAKE_CXX_COMPILER_ID STREQUAL GNU)
    # It warns of members with types of an anonymous namespace in all but the main source.
    target_compile_options(cfsgate_options INTERFACE $<$<COMPILE_LANGUAGE:CXX>:-Wno-subobject-linkage>)
    # GCC's garbage collector is tuned for small sources. It waits for a heap of 1 GiB here.
    target_compile_options(cfsgate_options INTERFACE --param=ggc-min-heapsize=1048576)
  else()
    # To Clang a local variable shadows what another source has in an anonymous namespace.
    target_compile_options(cfsgate_options INTERFACE -Wno-shadow)
  endif()
endif()

# For targets that wait for people, disks or other programs. The optimizer takes most of a release
# build's time, and gains nothing there. -O0 would disable _FORTIFY_SOURCE.
function(cfsgate_cold_code)
  foreach(target IN LISTS ARGN)
    target_compile_options(${target} PRIVATE $<$<NOT:$<CONFIG:Debug>>:-Og>)
  endforeach()
endfunction()

# When a check or a unit test counts as hanging. Far beyond what it takes, since a busy machine gives it a
# small part of a processor.
set(CFSGATE_TEST_SECONDS 1200)

# The unit tests then run from build/asan and build/tsan, which the run itself builds, so that one summary
# covers everything.
option(CFSGATE_SANITIZER_TESTS "Run the tests of the asan and tsan presets from this build" OFF)
# Unit tests in which there are threads to be raced.
set(CFSGATE_UNIT_TESTS_tsan gateway_test replication_test)

# Moves tests to the long tier. System tests use a marker instead.
function(cfsgate_long_tests)
  set_property(TEST ${ARGN} APPEND PROPERTY LABELS long)
endfunction()

# Registers KIND.NAME, which runs the target `program` with the remaining arguments.
function(cfsgate_register_test kind name program)
  set(presets here)
  if(CFSGATE_SANITIZER_TESTS)
    set(presets asan)
    if(program IN_LIST CFSGATE_UNIT_TESTS_tsan)
      list(APPEND presets tsan)
    endif()
  endif()
  file(RELATIVE_PATH folder ${PROJECT_BINARY_DIR} ${CMAKE_CURRENT_BINARY_DIR})
  foreach(preset IN LISTS presets)
    if(preset STREQUAL "here")
      set(test ${kind}.${name})
      add_test(NAME ${test} COMMAND ${program} ${ARGN})
    else()
      set(test ${preset}.${kind}.${name})
      add_test(NAME ${test} COMMAND ${PROJECT_SOURCE_DIR}/build/${preset}/${folder}/${program} ${ARGN})
      # In the lane with the least other work.
      set_tests_properties(${test} PROPERTIES FIXTURES_REQUIRED build.${preset} RESOURCE_GROUPS guest:1)
    endif()
    # A test that skips lacks a prerequisite, such as root.
    set_tests_properties(${test} PROPERTIES TIMEOUT ${CFSGATE_TEST_SECONDS} LABELS ${kind}
      ENVIRONMENT GTEST_OUTPUT=xml:${PROJECT_BINARY_DIR}/Testing/results/${test}.xml
      ENVIRONMENT_MODIFICATION ASAN_OPTIONS=set:detect_stack_use_after_return=0
      FAIL_REGULAR_EXPRESSION "  SKIPPED ")
    if(preset STREQUAL "tsan")
      cfsgate_long_tests(${test})
    endif()
  endforeach()
endfunction()

# One unit-test program per layer, one CTest entry for each.
function(cfsgate_test name)
  cmake_parse_arguments(ARG "" "" "SOURCES;LIBRARIES" ${ARGN})
  add_executable(${name} ${ARG_SOURCES})
  set_target_properties(${name} PROPERTIES CFSGATE_IS_TEST ON)
  set_property(GLOBAL APPEND PROPERTY CFSGATE_UNIT_TESTS ${name})
  target_link_libraries(${name} PRIVATE ${ARG_LIBRARIES} GTest::gtest_main GTest::gmock)
  cfsgate_register_test(unit ${name} ${name})
endfunction()

function(cfsgate_fuzz name)
  cmake_parse_arguments(ARG "" "" "SOURCES;LIBRARIES" ${ARGN})
  if(CFSGATE_FUZZ)
    add_executable(fuzz_${name} ${ARG_SOURCES})
    target_link_libraries(fuzz_${name} PRIVATE ${ARG_LIBRARIES})
    target_compile_options(fuzz_${name} PRIVATE -fsanitize=fuzzer)
    target_link_options(fuzz_${name} PRIVATE -fsanitize=fuzzer)
  endif()
  # The corpus replays as an ordinary test in every build.
  set_property(GLOBAL APPEND PROPERTY CFSGATE_UNIT_TESTS replay_${name})
  add_executable(replay_${name} ${ARG_SOURCES} ${PROJECT_SOURCE_DIR}/tests/fuzz/replay_main.cc)
  target_link_libraries(replay_${name} PRIVATE ${ARG_LIBRARIES})
  cfsgate_register_test(fuzz ${name} replay_${name} ${PROJECT_SOURCE_DIR}/tests/fuzz/corpus/${name})
endfunction()
