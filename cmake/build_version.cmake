# Determines the version of this build, and writes it to OUTPUT.cc for the programs and to OUTPUT.cmake
# for the packages. Runs in every build, and touches the files only if the version has changed.
#
#   cmake -DSOURCE=DIR -DRELEASE=0.2.0 -DOUTPUT=PATH -P build_version.cmake
#
# docs/install.md, "Versions", defines the format. Builds are ordered by the time of their
# commit, because a shallow clone or an archive has no commit count.
cmake_minimum_required(VERSION 3.25...4.4)

# `git archive` replaces this by the commit's time and hash; see .gitattributes.
set(archived_commit "$Format:%ct %H$")
# scripts/release adds this file to its archive, with the result of ordered_commit().
if(EXISTS "${SOURCE}/cmake/released_commit")
  file(READ "${SOURCE}/cmake/released_commit" archived_commit)
endif()
# Everything that goes into a package.
set(packaged CHANGELOG.md CMakeLists.txt CMakePresets.json
  clients cmake docs etc gateway replication scripts store)
# It would override the times of files.
unset(ENV{SOURCE_DATE_EPOCH})

function(git result)
  # The build may run as root in another user's checkout, and must not rewrite its index.
  execute_process(COMMAND ${GIT} -c "safe.directory=${SOURCE}" --no-optional-locks ${ARGN}
    WORKING_DIRECTORY "${SOURCE}" OUTPUT_VARIABLE output COMMAND_ERROR_IS_FATAL ANY)
  set(${result} "${output}" PARENT_SCOPE)
endfunction()

# "TIME HASH" of HEAD. Each commit counts as at least one second later than its parents, because a
# rebase gives many commits the same time, and clocks can be wrong.
function(ordered_commit result)
  git(log log --topo-order --reverse --no-show-signature "--format=%ct %H %P")
  string(REGEX MATCHALL "[^\n]+" commits "${log}")
  foreach(commit IN LISTS commits)
    string(REGEX MATCHALL "[^ ]+" parents "${commit}")
    list(POP_FRONT parents time hash)
    foreach(parent IN LISTS parents)
      if(time LESS_EQUAL time_${parent})
        math(EXPR time "${time_${parent}} + 1")
      endif()
    endforeach()
    set(time_${hash} ${time})
  endforeach()
  set(${result} "${time} ${hash}" PARENT_SCOPE)
endfunction()

# The last modification of any packaged file, in seconds since 1970.
function(last_modification result)
  set(newest 0)
  foreach(entry IN LISTS packaged)
    file(GLOB_RECURSE files "${SOURCE}/${entry}/*")
    list(FILTER files EXCLUDE REGEX "/__pycache__/")
    foreach(file IN LISTS files ITEMS "${SOURCE}/${entry}")
      file(TIMESTAMP "${file}" time "%s" UTC)
      if(NOT IS_DIRECTORY "${file}" AND time GREATER newest)
        set(newest ${time})
      endif()
    endforeach()
  endforeach()
  set(${result} ${newest} PARENT_SCOPE)
endfunction()

function(format_time result seconds)
  set(ENV{SOURCE_DATE_EPOCH} ${seconds})
  string(TIMESTAMP text "%Y%m%d%H%M%S" UTC)
  unset(ENV{SOURCE_DATE_EPOCH})
  set(${result} ${text} PARENT_SCOPE)
endfunction()

file(REAL_PATH "${SOURCE}" SOURCE)
find_program(GIT git)
# Without its own .git, the source could be taken for part of an enclosing repository.
if(GIT AND EXISTS "${SOURCE}/.git")
  ordered_commit(commit)
  git(changes status --porcelain --untracked-files=no -- ${packaged})
else()
  set(commit "${archived_commit}")
endif()

last_modification(modified)
if(commit MATCHES "^([0-9]+) ([0-9a-f]+)")
  set(committed ${CMAKE_MATCH_1})
  string(SUBSTRING ${CMAKE_MATCH_2} 0 7 hash)
  format_time(time ${committed})
  set(version ${RELEASE}+${time}.g${hash})
  math(EXPR seconds_later "${modified} - ${committed}")
  if(seconds_later LESS 0)
    set(seconds_later 0)
  endif()
  # The files of an archive have the commit's time.
  if(changes OR (NOT DEFINED changes AND seconds_later GREATER 0))
    string(APPEND version +dirty${seconds_later})
  endif()
else()
  format_time(time ${modified})
  set(version ${RELEASE}+${time}.unknown)
endif()

file(CONFIGURE OUTPUT "${OUTPUT}.cmake" CONTENT [[
set(CPACK_PACKAGE_VERSION @version@)
set(CFSGATE_COMMIT_TIME @committed@)
]] @ONLY)
file(CONFIGURE OUTPUT "${OUTPUT}.cc" CONTENT [[
#include "store/base/build_version.h"

std::string cfsgate::build_version() { return "@version@"; }
]] @ONLY)
