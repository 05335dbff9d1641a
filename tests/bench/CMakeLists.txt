# Benchmarks: run by the .py beside them (scripts/bench). All but nfs_load and p9_load are also tested.
add_executable(nfs_load EXCLUDE_FROM_ALL nfs_load.cc)
target_link_libraries(nfs_load PRIVATE cfsgate_options PkgConfig::LIBNFS)

add_executable(p9_load EXCLUDE_FROM_ALL p9_load.cc)
target_link_libraries(p9_load PRIVATE cfsgate_base)

add_executable(fs_load fs_load.cc processor_times.cc workloads.cc)
target_link_libraries(fs_load PRIVATE cfsgate_base nlohmann_json::nlohmann_json)

add_executable(ring_load ring_load.cc)
target_link_libraries(ring_load PRIVATE cfsgate_corosync nlohmann_json::nlohmann_json)

add_executable(ipc_load ipc_load.cc)
target_link_libraries(ipc_load PRIVATE cfsgate_base nlohmann_json::nlohmann_json PkgConfig::QB)

add_executable(empty_fuse empty_fuse.cc least_work.cc)
target_link_libraries(empty_fuse PRIVATE cfsgate_corosync PkgConfig::FUSE3 Threads::Threads)

add_executable(store_start EXCLUDE_FROM_ALL store_start.cc)
target_link_libraries(store_start PRIVATE cfsgate_store)

add_executable(history_year history_year.cc)
target_link_libraries(history_year PRIVATE cfsgate_store)

add_executable(aged_store aged_store.cc)
target_link_libraries(aged_store PRIVATE cfsgate_store)
