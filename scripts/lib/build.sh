# SPDX-License-Identifier: Apache-2.0
# Configures and builds a preset. Sourced; the working directory is the repository.

# build_preset NAME TARGETS [CMAKE-OPTION...]: shows the build's progress.
build_preset() {
    preset=$1
    targets=$2
    shift 2
    echo "building: $preset (the first build takes several minutes)"
    if ! log=$(cmake --preset "$preset" "$@" 2>&1); then
        printf '%s\n' "$log" "cannot configure build/$preset" >&2
        return 1
    fi
    # Huge pages spare the compilers most of their page faults.
    # shellcheck disable=SC2086 # a list of words
    if ! GLIBC_TUNABLES=glibc.malloc.hugetlb=1 NINJA_STATUS='[%f/%t, %e s] ' \
        cmake --build "build/$preset" --target $targets; then
        echo "build/$preset: the build failed" >&2
        return 1
    fi
}

# build_programs [TARGET...]: the release build of all programs, and of the further targets. A new build
# directory omits the tests, whose libraries may not be installed.
build_programs() {
    if [ -e build/release/CMakeCache.txt ]; then
        build_preset release "programs $*"
    else
        build_preset release "programs $*" -DCFSGATE_TESTS=OFF
    fi
}

# build_test_tools TARGET...: the release build of targets in tests/.
build_test_tools() {
    build_preset release "$*" -DCFSGATE_TESTS=ON
}
