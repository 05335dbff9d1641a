# All flags live on one INTERFACE target.
add_library(cfsgate_options INTERFACE)
target_include_directories(cfsgate_options INTERFACE ${PROJECT_SOURCE_DIR})
target_compile_options(cfsgate_options INTERFACE
  -Wall -Wextra -Wpedantic -Wshadow -Wconversion -Wsign-conversion -Wold-style-cast
  -Wnon-virtual-dtor -Woverloaded-virtual -Wcast-align -Wimplicit-fallthrough -Wundef -Wformat=2)
# Some libraries add this flag, and a precompiled header must have the flags of all its users.
target_compile_options(cfsgate_options INTERFACE -pthread)
if(CMAKE_CXX_COMPILER_ID MATCHES Clang)
  # CFSGATE_TRY uses __COUNTER__, and libstdc++ 12 calls a deprecated function in std::stable_sort.
  target_compile_options(cfsgate_options INTERFACE
    -Wthread-safety -Wno-c2y-extensions -Wno-deprecated-declarations)
endif()
if(CMAKE_CXX_COMPILER_ID STREQUAL GNU)
  # GCC 12 sees the value of a CFSGATE_TRY as unset on the path that has already returned.
  target_compile_options(cfsgate_options INTERFACE -Wno-maybe-uninitialized)
  # The sanitizer build makes every other warning an error, but Clang cannot check this one.
  target_compile_options(cfsgate_options INTERFACE -Werror=shadow)
endif()
if(CFSGATE_WERROR)
  target_compile_options(cfsgate_options INTERFACE -Werror)
endif()
set(is_test $<BOOL:$<TARGET_PROPERTY:CFSGATE_IS_TEST>>)
if(CFSGATE_SANITIZE)
  # Tests are not what is looked at, and undefined behaviour is what costs most to compile.
  string(REPLACE ",undefined" "" in_tests "${CFSGATE_SANITIZE}")
  string(REPLACE "," "$<COMMA>" in_product "${CFSGATE_SANITIZE}")
  target_compile_options(cfsgate_options INTERFACE
    -fsanitize=$<IF:${is_test},${in_tests},${in_product}>
    -fno-sanitize-recover=all -fno-omit-frame-pointer)
  if(CMAKE_CXX_COMPILER_ID MATCHES Clang AND CFSGATE_SANITIZE MATCHES address)
    # Unit tests run with detect_stack_use_after_return=0, so they need no code for it.
    target_compile_options(cfsgate_options INTERFACE
      -fsanitize-ignorelist=${PROJECT_SOURCE_DIR}/cmake/sanitizer_ignorelist.txt
      $<${is_test}:-fsanitize-address-use-after-return=never>)
  endif()
  target_compile_definitions(cfsgate_options INTERFACE _GLIBCXX_ASSERTIONS)
  target_link_options(cfsgate_options INTERFACE -fsanitize=${CFSGATE_SANITIZE})
elseif(CMAKE_BUILD_TYPE MATCHES "Rel")
  target_compile_definitions(cfsgate_options INTERFACE $<$<NOT:${is_test}>:_FORTIFY_SOURCE=2>)
  target_compile_options(cfsgate_options INTERFACE -fstack-protector-strong)
  target_link_options(cfsgate_options INTERFACE -Wl,-z,relro,-z,now)
endif()
if(CMAKE_BUILD_TYPE STREQUAL "Debug")
  # GNU ld takes four times as long for the large programs of these builds.
  find_program(MOLD mold)
  if(MOLD)
    target_link_options(cfsgate_options INTERFACE -fuse-ld=mold)
  endif()
endif()
if(CFSGATE_FUZZ)
  # All of our code tells the fuzzer which ways it went, and quickly.
  target_compile_options(cfsgate_options INTERFACE -fsanitize=fuzzer-no-link -O1)
endif()

# A unity build reads the headers once for each batch of sources, and takes a quarter of the time.
# Names must be unique within a target, also those in anonymous namespaces. The batch size limits
# what one edit recompiles.
option(CFSGATE_ONE_PIECE "Compile the sources of each target together" ON)
if(CFSGATE_ONE_PIECE)
  set(CMAKE_UNITY_BUILD ON)
  set(CMAKE_UNITY_BUILD_BATCH_SIZE 48)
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
    set_target_properties(${target} PROPERTIES CFSGATE_IS_COLD ON)
  endforeach()
endfunction()

# The linker keeps the first copy of each template instance. This makes it that of these optimized
# libraries, in a program that also has cold code.
function(cfsgate_link_first program)
  list(TRANSFORM ARGN REPLACE ".+" "$<TARGET_FILE:\\0>" OUTPUT_VARIABLE files)
  target_link_options(${program} PRIVATE LINKER:--whole-archive ${files} LINKER:--no-whole-archive)
endfunction()

# Gives the target, which has no sources, a precompiled header with the libraries that most sources
# include, and with the further headers.
function(cfsgate_precompile target)
  file(CONFIGURE OUTPUT ${target}.cc CONTENT "")
  target_sources(${target} PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/${target}.cc)
  target_link_libraries(${target} PRIVATE cfsgate_options spdlog::spdlog nlohmann_json::nlohmann_json)
  target_precompile_headers(${target} PRIVATE
    <algorithm> <chrono> <condition_variable> <deque> <filesystem> <functional> <future> <ranges> <set>
    <span> <sstream> <thread> <variant> <fmt/core.h> <nlohmann/json.hpp> <tl/expected.hpp> ${ARGN})
  if(CMAKE_CXX_COMPILER_ID MATCHES Clang)
    # Otherwise a header from ccache is rejected for the times of the files that it includes.
    target_compile_options(${target} PRIVATE "SHELL:-Xclang -fno-pch-timestamp")
  endif()
endfunction()

# Lets the unity-built targets of these directories share one such header per optimization level.
function(cfsgate_share_headers)
  foreach(headers hot_headers cold_headers)
    add_library(${headers} OBJECT)
    cfsgate_precompile(${headers})
  endforeach()
  cfsgate_cold_code(cold_headers)
  foreach(directory IN LISTS ARGN)
    get_directory_property(targets DIRECTORY ${directory} BUILDSYSTEM_TARGETS)
    foreach(target IN LISTS targets)
      get_target_property(type ${target} TYPE)
      get_target_property(is_unity ${target} UNITY_BUILD)
      get_target_property(is_cold ${target} CFSGATE_IS_COLD)
      if(type STREQUAL EXECUTABLE AND is_unity AND is_cold)
        # The header is compiled with -fPIC, and this follows CMake's -fPIE.
        target_compile_options(${target} PRIVATE -fPIC)
        target_precompile_headers(${target} REUSE_FROM cold_headers)
      elseif(type STREQUAL STATIC_LIBRARY AND is_unity AND is_cold)
        target_precompile_headers(${target} REUSE_FROM cold_headers)
      elseif(type STREQUAL STATIC_LIBRARY AND is_unity)
        target_precompile_headers(${target} REUSE_FROM hot_headers)
      endif()
    endforeach()
  endforeach()
endfunction()
