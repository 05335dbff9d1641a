# Real mounts of the real daemon. They need root.
enable_language(C)
add_library(stall_shim SHARED ${PROJECT_SOURCE_DIR}/tests/support/stall_shim.c)
target_link_libraries(stall_shim PRIVATE ${CMAKE_DL_LIBS})
add_library(fault_shim SHARED ${PROJECT_SOURCE_DIR}/tests/support/fault_shim.c)
target_link_libraries(fault_shim PRIVATE ${CMAKE_DL_LIBS})
add_library(clock_shim SHARED ${PROJECT_SOURCE_DIR}/tests/support/clock_shim.c)
add_library(ghost_shim SHARED ${PROJECT_SOURCE_DIR}/tests/support/ghost_shim.c)
target_link_libraries(ghost_shim PRIVATE ${CMAKE_DL_LIBS})
add_library(sent_shim SHARED ${PROJECT_SOURCE_DIR}/tests/support/sent_shim.c)
target_link_libraries(sent_shim PRIVATE ${CMAKE_DL_LIBS})
add_library(step_shim SHARED ${PROJECT_SOURCE_DIR}/tests/support/step_shim.c)
target_link_libraries(step_shim PRIVATE ${CMAKE_DL_LIBS})
add_library(throw_shim SHARED ${PROJECT_SOURCE_DIR}/tests/support/throw_shim.cc)
target_link_libraries(throw_shim PRIVATE cfsgate_options)
set_target_properties(stall_shim fault_shim clock_shim ghost_shim sent_shim step_shim throw_shim PROPERTIES
  PREFIX "" LIBRARY_OUTPUT_DIRECTORY ${CMAKE_CURRENT_BINARY_DIR})

# A disk whose power can be cut.
add_executable(power_disk ${PROJECT_SOURCE_DIR}/tests/support/power_disk.cc)
target_link_libraries(power_disk PRIVATE cfsgate_options PkgConfig::FUSE3 Threads::Threads)

# A member of a group that says what it sees: the real corosync under the driver, without the rest.
add_executable(group_probe group_probe.cc)
target_link_libraries(group_probe PRIVATE cfsgate_corosync)

# Attacks the IPC service.
add_executable(ipc_intruder ipc_intruder.cc)
target_link_libraries(ipc_intruder PRIVATE cfsgate_base)

# The test files are discovered; their markers set tier, timeout and lane (harness/discovery.py).
if(CFSGATE_SANITIZER_TESTS)
  set(discovery_options --with-sanitizers)
endif()
configure_file(ctest.cmake.in ctest.cmake @ONLY)
set_property(DIRECTORY APPEND PROPERTY TEST_INCLUDE_FILES ${CMAKE_CURRENT_BINARY_DIR}/ctest.cmake)
