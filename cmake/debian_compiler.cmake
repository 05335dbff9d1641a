# SPDX-License-Identifier: Apache-2.0
# Run by CPack. Programs from another compiler can need a newer libstdc++ than Debian has. The
# package's dependencies would not show that, so it would install and then fail to start.
file(REAL_PATH "${CPACK_CFSGATE_COMPILER}" compiler)
execute_process(COMMAND dpkg-query --search "${compiler}" RESULT_VARIABLE status OUTPUT_QUIET)
if(NOT status EQUAL 0)
  message(FATAL_ERROR "Packages need Debian's compiler, but this build uses ${compiler}. "
    "Build them with the release preset.")
endif()
