# Fills in INPUT, the template of changelog.Debian, with the version from VERSION_FILE.
include(${VERSION_FILE})
set(package_version ${CPACK_PACKAGE_VERSION}-${CFSGATE_PACKAGE_RELEASE})
configure_file(${INPUT} ${OUTPUT} @ONLY)
