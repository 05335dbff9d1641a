cmake_minimum_required(VERSION 3.25...4.4)
# Without a preset, the programs get the flags of the packages.
set(CMAKE_BUILD_TYPE Release CACHE STRING "Release, RelWithDebInfo or Debug")
set(CMAKE_C_FLAGS_RELEASE "-O2 -DNDEBUG" CACHE STRING "Flags of the C compiler for Release")
set(CMAKE_CXX_FLAGS_RELEASE "-O2 -DNDEBUG" CACHE STRING "Flags of the C++ compiler for Release")
project(cfsgate VERSION 0.5.0 LANGUAGES C CXX)

include(cmake/word_size.cmake)

set(CMAKE_CXX_STANDARD 20)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
# No source uses modules, and scanning for them would disable the unity build.
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
set(CMAKE_POSITION_INDEPENDENT_CODE ON)

option(CFSGATE_WERROR "Warnings are errors" OFF)
option(CFSGATE_FUZZ "Build the fuzzers (clang, libFuzzer)" OFF)
option(CFSGATE_TESTS "Build the tests" ON)
option(CFSGATE_ALL_TESTS "Also those that need root or further programs, beside the unit tests" OFF)
set(CFSGATE_SANITIZE "" CACHE STRING "Sanitizers, such as address,undefined")

find_program(CCACHE ccache)
if(CCACHE)
  set(CMAKE_C_COMPILER_LAUNCHER ${CCACHE})
  # ccache stores objects that use a precompiled header only with this sloppiness. In depend mode,
  # a miss costs no extra run of the preprocessor.
  set(CMAKE_CXX_COMPILER_LAUNCHER
    env CCACHE_SLOPPINESS=pch_defines,time_macros CCACHE_DEPEND=1 ${CCACHE})
endif()

include(cmake/cfsgate.cmake)
include(cmake/libraries.cmake)

add_subdirectory(store)
add_subdirectory(replication)
add_subdirectory(gateway)
add_subdirectory(clients)
cfsgate_share_headers(store replication gateway clients)
# `cfsgate web` and `cfsgate cluster invite` run the last two.
add_custom_target(programs DEPENDS cfsgated cfsgate cfsgate-console cfsgate-invite)
include(cmake/packaging.cmake)
if(CFSGATE_TESTS)
  if(CFSGATE_ALL_TESTS)
    set(CTEST_RESOURCE_SPEC_FILE ${PROJECT_BINARY_DIR}/Testing/lanes.json)
  endif()
  enable_testing()
  add_subdirectory(tests)
endif()
