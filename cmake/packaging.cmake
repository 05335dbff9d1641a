# What is installed where, the man pages, and the Debian packages: `cpack -G DEB`.
#
#   cfsgate          daemon, command, units, configuration, man pages, completion, documentation
#   cfsgate-pmxcfs   the same daemon as `pmxcfs` and `pve-cluster.service`, docs/migrate.md
include(GNUInstallDirs)
# Each release of Debian has packages of its own, since the names of its libraries differ. Those of the
# newer one have the higher version: apt takes them once the system has been upgraded.
cmake_host_system_information(RESULT system QUERY DISTRIB_INFO)
set(revision 1)
if(system_ID STREQUAL "debian" AND system_VERSION_ID)
  set(revision 1+deb${system_VERSION_ID})
endif()
set(CFSGATE_PACKAGE_RELEASE ${revision} CACHE STRING "Debian revision of the packages")
set(CFSGATE_MAINTAINER "cfsgate maintainers <cfsgate@localhost.localdomain>" CACHE STRING
  "Maintainer of the packages: NAME <ADDRESS>")
set(CFSGATE_HOMEPAGE "" CACHE STRING "URL of the project's home page")
set(CFSGATE_CONTACT "" CACHE STRING "URL or mail address for bug reports")

set(unit_folder lib/systemd/system)
set(generated ${PROJECT_BINARY_DIR}/etc)

# --- Units: one text, two names ---

set(container_runtimes "containerd.service docker.service lxc.service podman.service podman-restart.service")

function(cfsgate_unit name program description)
  cmake_parse_arguments(ARG "" "CONFLICTS;CONDITION;AFTER;WANTS" "" ${ARGN})
  set(unit_name ${name})
  set(unit_other "${ARG_CONFLICTS}")
  set(unit_condition "${ARG_CONDITION}")
  set(unit_program ${program})
  set(unit_after "${ARG_AFTER}")
  set(unit_wants "${ARG_WANTS}")
  set(unit_description "${description}")
  configure_file(${PROJECT_SOURCE_DIR}/etc/cfsgated.service.in ${generated}/${name} @ONLY)
endfunction()

# With cfsgate-pmxcfs, the first is replaced by an alias of the second: etc/unit/alias-generator.
cfsgate_unit(cfsgated.service cfsgated "Replicated configuration file system (cfsgate)"
  CONDITION ${CMAKE_INSTALL_PREFIX}/lib/cfsgate/may-serve AFTER " pve-cluster.service")
cfsgate_unit(pve-cluster.service pmxcfs "Replicated configuration file system (cfsgate as pmxcfs)"
  CONFLICTS cfsgate-shadow.service WANTS " corosync.service rrdcached.service")

# The mounts go and come with the daemon's unit.
foreach(unit cfsgated pve-cluster)
  foreach(mount srv-pve.mount srv-pve9p.mount)
    configure_file(etc/${mount}.in ${generated}/${unit}/${mount} @ONLY)
  endforeach()
endforeach()

install(TARGETS cfsgated cfsgate RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR} COMPONENT cfsgate)
# Neither the mounts nor the timers are enabled; the administrator enables them.
configure_file(etc/cfsgate-backup.service.in ${generated}/cfsgate-backup.service @ONLY)
configure_file(etc/cfsgate-git-export.service.in ${generated}/cfsgate-git-export.service @ONLY)
configure_file(etc/cfsgate-health.service.in ${generated}/cfsgate-health.service @ONLY)
configure_file(etc/cfsgate-shadow.service.in ${generated}/cfsgate-shadow.service @ONLY)
configure_file(etc/cfsgate-limit-wait.service.in ${generated}/cfsgate-limit-wait.service @ONLY)
configure_file("etc/cfsgate-mirror@.service.in" "${generated}/cfsgate-mirror@.service" @ONLY)
configure_file("etc/cfsgate-mount-point@.service.in" "${generated}/cfsgate-mount-point@.service" @ONLY)
configure_file(etc/cfsgate-refuse-nfs.service.in ${generated}/cfsgate-refuse-nfs.service @ONLY)
file(MAKE_DIRECTORY ${generated}/shutdown.target.wants)
file(CREATE_LINK ../cfsgate-refuse-nfs.service ${generated}/shutdown.target.wants/cfsgate-refuse-nfs.service SYMBOLIC)
install(FILES ${generated}/shutdown.target.wants/cfsgate-refuse-nfs.service
  DESTINATION ${unit_folder}/shutdown.target.wants COMPONENT cfsgate)
install(FILES ${generated}/cfsgated.service ${generated}/cfsgate-backup.service
    "${generated}/cfsgate-mirror@.service" ${generated}/cfsgate-shadow.service
    ${generated}/cfsgated/srv-pve.mount ${generated}/cfsgated/srv-pve9p.mount
    "${generated}/cfsgate-mount-point@.service" ${generated}/cfsgate-refuse-nfs.service
    ${generated}/cfsgate-limit-wait.service
    etc/cfsgate-backup.timer ${generated}/cfsgate-git-export.service etc/cfsgate-git-export.timer
    ${generated}/cfsgate-health.service etc/cfsgate-health.timer
  DESTINATION ${unit_folder} COMPONENT cfsgate)
install(FILES etc/etc-pve.mount.conf DESTINATION ${unit_folder}/etc-pve.mount.d RENAME cfsgate.conf
  COMPONENT cfsgate)
configure_file(etc/corosync.service.conf.in ${generated}/corosync.service.conf @ONLY)
# The generator activates this drop-in only on hosts where cfsgate serves /etc/pve.
install(FILES ${generated}/corosync.service.conf DESTINATION lib/cfsgate COMPONENT cfsgate)
install(PROGRAMS etc/unit/corosync-generator
  DESTINATION lib/systemd/system-generators RENAME cfsgate-corosync-generator COMPONENT cfsgate)
install(FILES etc/cfsgate.tmpfiles DESTINATION lib/tmpfiles.d RENAME cfsgate.conf COMPONENT cfsgate)
install(FILES etc/cfsgate.conf DESTINATION ${CMAKE_INSTALL_FULL_SYSCONFDIR}/cfsgate
  COMPONENT cfsgate)
install(DIRECTORY DESTINATION ${CMAKE_INSTALL_FULL_SYSCONFDIR}/cfsgate/mirrors COMPONENT cfsgate)
install(TARGETS cfsgate-console cfsgate-invite RUNTIME DESTINATION lib/cfsgate COMPONENT cfsgate)
install(PROGRAMS etc/unit/await-outcome etc/unit/limit-wait etc/unit/may-serve etc/unit/mount-point
  etc/unit/stop-mounts DESTINATION lib/cfsgate COMPONENT cfsgate)
install(DIRECTORY etc/prometheus DESTINATION ${CMAKE_INSTALL_DOCDIR} COMPONENT cfsgate)
install(FILES etc/bash-completion/cfsgate DESTINATION share/bash-completion/completions
  COMPONENT cfsgate)

# --- Man pages: generated from the programs' command and option tables ---

find_package(Python3 COMPONENTS Interpreter)
find_program(GZIP gzip)
if(NOT Python3_Interpreter_FOUND OR NOT GZIP)
  message(STATUS "No python3 or no gzip: no man pages and no packages")
  return()
endif()

set(man_tool ${PROJECT_SOURCE_DIR}/scripts/man_pages.py)
set(man_folder ${PROJECT_BINARY_DIR}/docs/man)
set(man_pages cfsgate.1 cfsgate.conf.5 cfsgate-metrics.7 cfsgated.8 pvecm.1)
list(TRANSFORM man_pages PREPEND ${PROJECT_SOURCE_DIR}/docs/man/ OUTPUT_VARIABLE man_sources)
list(TRANSFORM man_sources APPEND .in)
set(man_files cfsgate.1.gz cfsgate.conf.5.gz cfsgate-metrics.7.gz cfsgated.8.gz)
list(TRANSFORM man_files PREPEND ${man_folder}/)
add_custom_command(OUTPUT ${man_files} ${man_folder}/pvecm.1.gz
  COMMAND ${Python3_EXECUTABLE} -B ${man_tool} build --output ${man_folder}
    --cfsgate $<TARGET_FILE:cfsgate> --cfsgated $<TARGET_FILE:cfsgated> --version ${PROJECT_VERSION}
    "--emulator=${CMAKE_CROSSCOMPILING_EMULATOR}"
  DEPENDS cfsgate cfsgated ${man_tool} ${PROJECT_SOURCE_DIR}/scripts/lib/cli_reference.py
    ${PROJECT_SOURCE_DIR}/gateway/control/metrics_text.cc ${man_sources}
  COMMENT "Generating man pages" VERBATIM)
add_custom_target(man ALL DEPENDS ${man_files})
foreach(section 1 5 7 8)
  set(pages ${man_files})
  list(FILTER pages INCLUDE REGEX "[.]${section}[.]gz$")
  install(FILES ${pages} DESTINATION ${CMAKE_INSTALL_MANDIR}/man${section} COMPONENT cfsgate)
endforeach()

# --- The drop-in variant, which belongs into a package: its files have the names of others ---

if(NOT CMAKE_INSTALL_PREFIX STREQUAL "/usr")
  message(STATUS "Packages: only with the prefix /usr, as in the presets")
  return()
endif()

file(MAKE_DIRECTORY ${generated}/pmxcfs/check)
file(CREATE_LINK cfsgated ${generated}/pmxcfs/pmxcfs SYMBOLIC)
file(CREATE_LINK cfsgated.8.gz ${generated}/pmxcfs/pmxcfs.8.gz SYMBOLIC)
install(FILES ${generated}/pmxcfs/pmxcfs DESTINATION ${CMAKE_INSTALL_BINDIR} COMPONENT pmxcfs)
install(FILES ${generated}/pmxcfs/pmxcfs.8.gz DESTINATION ${CMAKE_INSTALL_MANDIR}/man8
  COMPONENT pmxcfs)
install(FILES ${generated}/pve-cluster.service ${generated}/pve-cluster/srv-pve.mount
    ${generated}/pve-cluster/srv-pve9p.mount
  DESTINATION ${unit_folder} COMPONENT pmxcfs)
install(PROGRAMS etc/unit/alias-generator
  DESTINATION lib/systemd/system-generators RENAME cfsgate-alias-generator COMPONENT pmxcfs)
install(FILES etc/apt/50cfsgate-pmxcfs DESTINATION ${CMAKE_INSTALL_FULL_SYSCONFDIR}/apt/apt.conf.d
  COMPONENT pmxcfs)
install(PROGRAMS etc/apt/apt-hook DESTINATION lib/cfsgate COMPONENT pmxcfs)
# By this name the program has the defaults of pmxcfs: for the question whether it could take its place.
file(CREATE_LINK ../../bin/cfsgated ${generated}/pmxcfs/check/pmxcfs SYMBOLIC)
install(FILES ${generated}/pmxcfs/check/pmxcfs DESTINATION lib/cfsgate COMPONENT cfsgate)

# pve-cluster owns pvecm.1.gz. With a section suffix, `man pvecm` finds this page only in its absence.
install(FILES ${man_folder}/pvecm.1.gz DESTINATION ${CMAKE_INSTALL_MANDIR}/man1
  RENAME pvecm.1cfsgate.gz COMPONENT pvecm)

# --- Documentation of a package, as Debian wants it ---

# Only the administrators' pages. is_installed() in scripts/check_docs.py must agree.
install(DIRECTORY docs/ DESTINATION ${CMAKE_INSTALL_DOCDIR} COMPONENT cfsgate
  FILES_MATCHING PATTERN "*.md" PATTERN "*.png" PATTERN man EXCLUDE PATTERN internals EXCLUDE)

# From SOURCE_DATE_EPOCH where it is set.
string(TIMESTAMP package_date "%a, %d %b %Y %H:%M:%S +0000" UTC)
# Sets CPACK_PACKAGE_VERSION. Each build updates it, together with the version of the programs.
set(version_file ${PROJECT_BINARY_DIR}/build_version.cmake)
set(upstream_contact "")
if(CFSGATE_CONTACT)
  set(upstream_contact "\nUpstream-Contact: ${CFSGATE_CONTACT}")
endif()
configure_file(etc/deb/copyright ${generated}/deb/copyright @ONLY)
add_custom_command(OUTPUT ${generated}/deb/changelog.gz ${generated}/deb/changelog.Debian.gz
  COMMAND ${GZIP} -9nc ${PROJECT_SOURCE_DIR}/CHANGELOG.md > ${generated}/deb/changelog.gz
  COMMAND ${CMAKE_COMMAND} -DVERSION_FILE=${version_file}
    -DINPUT=${PROJECT_SOURCE_DIR}/etc/deb/changelog.in -DOUTPUT=${generated}/deb/changelog
    -DCFSGATE_PACKAGE_RELEASE=${CFSGATE_PACKAGE_RELEASE} "-DCFSGATE_MAINTAINER=${CFSGATE_MAINTAINER}"
    "-Dpackage_date=${package_date}" -P ${PROJECT_SOURCE_DIR}/cmake/debian_changelog.cmake
  COMMAND ${GZIP} -9nc ${generated}/deb/changelog > ${generated}/deb/changelog.Debian.gz
  DEPENDS CHANGELOG.md etc/deb/changelog.in cmake/debian_changelog.cmake ${version_file} VERBATIM)
add_custom_target(package_changelogs ALL
  DEPENDS ${generated}/deb/changelog.gz ${generated}/deb/changelog.Debian.gz)
add_dependencies(package_changelogs build_version)
foreach(package cfsgate pmxcfs pvecm)
  string(REGEX REPLACE "^p" "cfsgate-p" folder ${package})
  install(FILES ${generated}/deb/copyright ${generated}/deb/changelog.gz
    ${generated}/deb/changelog.Debian.gz DESTINATION share/doc/${folder} COMPONENT ${package})
endforeach()

# --- The packages ---

# What is needed was built by name; an install must not build the tests.
set(CMAKE_SKIP_INSTALL_ALL_DEPENDENCY ON)
set(CPACK_GENERATOR DEB)
set(CPACK_SET_DESTDIR ON)  # files outside of the prefix: /etc
set(CPACK_INSTALL_PREFIX /usr)
set(CPACK_STRIP_FILES ON)
set(CPACK_INSTALL_DEFAULT_DIRECTORY_PERMISSIONS OWNER_READ OWNER_WRITE OWNER_EXECUTE
  GROUP_READ GROUP_EXECUTE WORLD_READ WORLD_EXECUTE)
set(CPACK_PACKAGE_DIRECTORY ${PROJECT_BINARY_DIR}/packages)
set(CPACK_PACKAGE_NAME cfsgate)
set(CPACK_PROJECT_CONFIG_FILE ${version_file})
set(CPACK_CFSGATE_COMPILER ${CMAKE_CXX_COMPILER})
set(CPACK_PRE_BUILD_SCRIPTS ${PROJECT_SOURCE_DIR}/cmake/debian_compiler.cmake)
set(CPACK_PACKAGE_CONTACT ${CFSGATE_MAINTAINER})
set(CPACK_COMPONENTS_ALL cfsgate pmxcfs pvecm)
set(CPACK_COMPONENTS_GROUPING IGNORE)
set(CPACK_DEB_COMPONENT_INSTALL ON)
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_PACKAGE_RELEASE ${CFSGATE_PACKAGE_RELEASE})
set(CPACK_DEBIAN_PACKAGE_MAINTAINER ${CFSGATE_MAINTAINER})
if(CFSGATE_HOMEPAGE)
  set(CPACK_DEBIAN_PACKAGE_HOMEPAGE ${CFSGATE_HOMEPAGE})
endif()

# Sets the variable to copies of the package's control files, with the modes that Debian requires.
# CPack 4.4 would make `triggers` executable with CPACK_DEBIAN_PACKAGE_CONTROL_STRICT_PERMISSION.
function(cfsgate_control_files variable package)
  foreach(name IN LISTS ARGN)
    set(mode OWNER_READ OWNER_WRITE GROUP_READ WORLD_READ)
    if(name MATCHES "^(pre|post)(inst|rm)$")
      list(APPEND mode OWNER_EXECUTE GROUP_EXECUTE WORLD_EXECUTE)
    endif()
    configure_file(etc/deb/${package}/${name} ${generated}/deb/${package}/${name}
      COPYONLY FILE_PERMISSIONS ${mode})
  endforeach()
  list(TRANSFORM ARGN PREPEND ${generated}/deb/${package}/ OUTPUT_VARIABLE ${variable})
  return(PROPAGATE ${variable})
endfunction()

# apt resolves an unsatisfied dependency by removing the package that has it, and removing
# cfsgate-pmxcfs reverts the node to pmxcfs. No package may therefore require an exact version of
# another: the scripts and units of the add-on packages must work with cfsgate from this version on.
set(cfsgate_dependency "cfsgate (>= 0.1.0-1+deb12)")

set(CPACK_DEBIAN_CFSGATE_PACKAGE_NAME cfsgate)
# The add-on packages up to 56b277a do require exact versions. These keep them installed.
set(CPACK_DEBIAN_CFSGATE_PACKAGE_PROVIDES
  "cfsgate (= 0.1.0-1), cfsgate (= 0.1.0-1+deb12), cfsgate (= 0.1.0-1+deb13)")
set(CPACK_DEBIAN_CFSGATE_PACKAGE_SECTION admin)
set(CPACK_DEBIAN_CFSGATE_PACKAGE_SHLIBDEPS ON)
# The daemon is root and mounts by itself; so no fusermount.
set(CPACK_DEBIAN_CFSGATE_PACKAGE_DEPENDS "mount, passwd")
set(CPACK_DEBIAN_CFSGATE_PACKAGE_RECOMMENDS "corosync, libcurl4, netbase, systemd")
set(CPACK_DEBIAN_CFSGATE_PACKAGE_SUGGESTS "cfsgate-pmxcfs, git, nfs-common, rpcbind")
set(CPACK_COMPONENT_CFSGATE_DESCRIPTION
"replicated configuration file system
cfsgate is an independent implementation of pmxcfs, the Proxmox VE cluster
file system. It replicates /etc/pve to every node through corosync, keeps it
in a crash-safe store with a history of changes, and serves it over FUSE,
NFSv3 and 9P. It is compatible with the pmxcfs wire protocol and database.")
cfsgate_control_files(CPACK_DEBIAN_CFSGATE_PACKAGE_CONTROL_EXTRA cfsgate
  conffiles preinst postinst prerm postrm)

set(CPACK_DEBIAN_PMXCFS_PACKAGE_NAME cfsgate-pmxcfs)
set(CPACK_DEBIAN_PMXCFS_PACKAGE_SECTION admin)
set(CPACK_DEBIAN_PMXCFS_PACKAGE_ARCHITECTURE all)
# Before this package changes anything, its program says whether it can serve.
set(CPACK_DEBIAN_PMXCFS_PACKAGE_PREDEPENDS "${cfsgate_dependency}")
# The original's package stays: it also has what the management stack loads. Its daemon, page and
# unit are diverted. What conflicts is another package that does the same as this one.
set(CPACK_DEBIAN_PMXCFS_PACKAGE_PROVIDES pmxcfs)
set(CPACK_DEBIAN_PMXCFS_PACKAGE_CONFLICTS pmxcfs)
set(CPACK_DEBIAN_PMXCFS_PACKAGE_REPLACES pmxcfs)
set(CPACK_COMPONENT_PMXCFS_DESCRIPTION
"cfsgate as a drop-in replacement for pmxcfs
Replaces the pmxcfs binary and pve-cluster.service with cfsgate. The files of
the pve-cluster package are diverted while this package is installed.
config.db is imported at the first start and written back when this package
is removed.")
cfsgate_control_files(CPACK_DEBIAN_PMXCFS_PACKAGE_CONTROL_EXTRA cfsgate-pmxcfs
  conffiles preinst postinst prerm postrm triggers)

set(CPACK_DEBIAN_PVECM_PACKAGE_NAME cfsgate-pvecm)
set(CPACK_DEBIAN_PVECM_PACKAGE_SECTION admin)
set(CPACK_DEBIAN_PVECM_PACKAGE_ARCHITECTURE all)
set(CPACK_DEBIAN_PVECM_PACKAGE_DEPENDS "${cfsgate_dependency}")
set(CPACK_COMPONENT_PVECM_DESCRIPTION
"pvecm-compatible command for the cfsgate cluster manager
Provides pvecm for scripts on hosts without the pve-cluster package. It accepts
the same commands and options, including the legacy single-dash forms. This
package has no effect if pve-cluster is installed, because its pvecm works
with cfsgate.")
cfsgate_control_files(CPACK_DEBIAN_PVECM_PACKAGE_CONTROL_EXTRA cfsgate-pvecm
  postinst prerm triggers)
include(CPack)
