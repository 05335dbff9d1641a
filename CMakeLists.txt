cmake_minimum_required(VERSION 3.25)
project(cfsgate VERSION 0.5.0 LANGUAGES C CXX)

include(cmake/word_size.cmake)

set(CMAKE_CXX_STANDARD 20)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
set(CMAKE_POSITION_INDEPENDENT_CODE ON)

option(CFSGATE_WERROR "Warnings are errors" OFF)
option(CFSGATE_FUZZ "Build the fuzzers (clang, libFuzzer)" OFF)
option(CFSGATE_TESTS "Build the tests" ON)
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

find_package(PkgConfig REQUIRED)
find_package(Threads REQUIRED)
find_package(Boost REQUIRED CONFIG COMPONENTS program_options)
pkg_check_modules(COROSYNC REQUIRED IMPORTED_TARGET
  libcpg libquorum libvotequorum libcmap libcorosync_common)
pkg_check_modules(CURL REQUIRED libcurl)
pkg_check_modules(FUSE3 REQUIRED IMPORTED_TARGET fuse3)
pkg_check_modules(ISAL REQUIRED IMPORTED_TARGET libisal)
if(CFSGATE_TESTS)
  pkg_check_modules(QB REQUIRED IMPORTED_TARGET libqb)
endif()
pkg_check_modules(MICROHTTPD REQUIRED IMPORTED_TARGET libmicrohttpd)
pkg_check_modules(LMDB REQUIRED IMPORTED_TARGET lmdb)
pkg_check_modules(SQLITE3 REQUIRED IMPORTED_TARGET sqlite3)
pkg_check_modules(CRYPTO REQUIRED IMPORTED_TARGET libcrypto)
pkg_check_modules(SYSTEMD REQUIRED IMPORTED_TARGET libsystemd)
pkg_check_modules(TIRPC REQUIRED IMPORTED_TARGET libtirpc)
pkg_check_modules(LIBNFS REQUIRED IMPORTED_TARGET libnfs)
pkg_check_modules(ZSTD REQUIRED IMPORTED_TARGET libzstd)
find_package(spdlog REQUIRED)
find_package(nlohmann_json REQUIRED)

add_subdirectory(store)
add_subdirectory(replication)
add_subdirectory(gateway)
add_subdirectory(clients)
cfsgate_share_headers(store replication gateway clients)
# `cfsgate web` and `cfsgate cluster invite` run the last two.
add_custom_target(programs DEPENDS cfsgated cfsgate cfsgate-console cfsgate-invite)
include(cmake/packaging.cmake)
if(CFSGATE_TESTS)
  set(CTEST_RESOURCE_SPEC_FILE ${PROJECT_BINARY_DIR}/Testing/lanes.json)
  enable_testing()
  add_subdirectory(tests)
endif()
