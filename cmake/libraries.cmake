# Finds the libraries. A missing or unsupported one fails the configuration.
find_package(PkgConfig REQUIRED)
find_package(Threads REQUIRED)
find_package(Boost 1.74 REQUIRED CONFIG COMPONENTS program_options)
pkg_check_modules(COROSYNC REQUIRED IMPORTED_TARGET
  libcpg>=3.1 libquorum libvotequorum libcmap libcorosync_common)
pkg_check_modules(CURL REQUIRED libcurl)
pkg_check_modules(FUSE3 REQUIRED IMPORTED_TARGET fuse3>=3.12)
pkg_check_modules(ISAL REQUIRED IMPORTED_TARGET libisal)
if(CFSGATE_TESTS)
  pkg_check_modules(QB REQUIRED IMPORTED_TARGET libqb)
endif()
pkg_check_modules(MICROHTTPD REQUIRED IMPORTED_TARGET libmicrohttpd)
pkg_check_modules(LMDB REQUIRED IMPORTED_TARGET lmdb)
pkg_check_modules(SQLITE3 REQUIRED IMPORTED_TARGET sqlite3)
pkg_check_modules(CRYPTO REQUIRED IMPORTED_TARGET libcrypto>=3.0)
pkg_check_modules(SYSTEMD REQUIRED IMPORTED_TARGET libsystemd)
pkg_check_modules(TIRPC REQUIRED IMPORTED_TARGET libtirpc)
pkg_check_modules(LIBNFS REQUIRED IMPORTED_TARGET libnfs>=4.0)
pkg_check_modules(ZSTD REQUIRED IMPORTED_TARGET libzstd)
find_package(spdlog 1.10 REQUIRED)
find_package(nlohmann_json 3.11 REQUIRED)
find_package(tl-expected REQUIRED)

# The version that libnfs reports depends on the tool that has built it.
try_compile(is_libnfs_supported
  SOURCE_FROM_CONTENT libnfs.cc
    "#include \"clients/nfs/libnfs.h\"\nint main() { cfsgate::clients::make_rpc_context(); }\n"
  CMAKE_FLAGS -DINCLUDE_DIRECTORIES=${PROJECT_SOURCE_DIR}
  LINK_LIBRARIES PkgConfig::LIBNFS NO_CACHE OUTPUT_VARIABLE libnfs_errors)
if(NOT is_libnfs_supported)
  message(FATAL_ERROR "libnfs ${LIBNFS_VERSION} is not supported; use 4, 5 or 6:\n${libnfs_errors}")
endif()
