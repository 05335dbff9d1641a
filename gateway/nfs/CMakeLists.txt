# The NFS adapter. Included from gateway/, so paths are relative to it.

# What decoding may allocate; the generated code below calls it.
add_library(cfsgate_nfs_bounds STATIC nfs/protocol/bounded_xdr.cc)
set_target_properties(cfsgate_nfs_bounds PROPERTIES UNITY_BUILD OFF)
target_link_libraries(cfsgate_nfs_bounds PRIVATE cfsgate_options PkgConfig::TIRPC)

# XDR types and codecs, generated from the protocols' descriptions.
function(cfsgate_rpcgen target)
  set(directory ${PROJECT_BINARY_DIR}/gateway/nfs/protocol)
  file(MAKE_DIRECTORY ${directory})
  foreach(protocol IN LISTS ARGN)
    set(output ${directory}/${protocol})
    add_custom_command(
      OUTPUT ${output}.h ${output}.c
      COMMAND ${CMAKE_COMMAND} -E rm -f ${output}.h ${output}.c
      COMMAND ${RPCGEN} -i 0 -h -o ${output}.h ${protocol}.x
      COMMAND ${RPCGEN} -i 0 -c -o ${output}.c ${protocol}.x
      DEPENDS nfs/protocol/${protocol}.x
      WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR}/nfs/protocol
      COMMENT "rpcgen ${protocol}.x" VERBATIM)
    target_sources(${target} PRIVATE ${output}.h ${output}.c)
  endforeach()
endfunction()

find_program(RPCGEN rpcgen REQUIRED)
add_library(cfsgate_nfs_protocol STATIC)
set_target_properties(cfsgate_nfs_protocol PROPERTIES UNITY_BUILD OFF)
cfsgate_rpcgen(cfsgate_nfs_protocol mount3 nfs3 nlm4 nsm rpc_message)
# As SYSTEM, since the headers are not ours to keep free of warnings.
target_include_directories(cfsgate_nfs_protocol SYSTEM PUBLIC ${PROJECT_BINARY_DIR})
target_link_libraries(cfsgate_nfs_protocol PUBLIC cfsgate_nfs_bounds PkgConfig::TIRPC)
# Also renames the declarations in the library's header (see bounded_xdr.cc).
target_compile_definitions(cfsgate_nfs_protocol PRIVATE
  xdr_array=cfsgate_xdr_array xdr_bytes=cfsgate_xdr_bytes xdr_string=cfsgate_xdr_string)
if(CFSGATE_SANITIZE)
  target_compile_options(cfsgate_nfs_protocol PRIVATE
    -fsanitize=${CFSGATE_SANITIZE} -fno-sanitize-recover=all -fno-omit-frame-pointer)
endif()
if(CFSGATE_FUZZ)
  target_compile_options(cfsgate_nfs_protocol PRIVATE -fsanitize=fuzzer-no-link)
endif()

# What knows nothing of the tree: XDR, and who is calling.
add_library(cfsgate_nfs_base STATIC
  net/caller.cc
  net/export_rules.cc
  net/listening_socket.cc
  net/socket_address.cc
  net/socket_owner.cc
  net/user_groups.cc
  nfs/xdr.cc)
target_link_libraries(cfsgate_nfs_base PUBLIC cfsgate_model cfsgate_nfs_protocol)

# What serves clients that connect, whatever they speak.
add_library(cfsgate_net STATIC
  net/byte_queue.cc
  net/change_workers.cc
  net/doorman.cc
  net/listeners.cc
  net/loop_seat.cc
  net/own_address.cc
  net/stream_loop.cc)
target_link_libraries(cfsgate_net PUBLIC cfsgate_gateway cfsgate_nfs_base)

# The server: transport, procedures, duplicate requests.
add_library(cfsgate_nfs STATIC
  nfs/adapter.cc
  nfs/connection.cc
  nfs/file_handle.cc
  nfs/lock_clients.cc
  nfs/lock_manager.cc
  nfs/mount3.cc
  nfs/nfs3.cc
  nfs/nfs3_changes.cc
  nfs/nfs3_listing.cc
  nfs/nfs3_reading.cc
  nfs/nlm4.cc
  nfs/nsm.cc
  nfs/padded_append.cc
  nfs/record_reader.cc
  nfs/record_writer.cc
  nfs/refusal.cc
  nfs/reply_cache.cc
  nfs/rpc.cc
  nfs/rpc_client.cc
  nfs/server.cc
  nfs/server_loop.cc
  nfs/server_requests.cc
  nfs/silly_renames.cc
  nfs/translate.cc)
target_link_libraries(cfsgate_nfs PUBLIC cfsgate_net)
