# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=sh
# What this machine allows. Sourced.

# Prints why FUSE mounts or mount namespaces are unavailable, as in an ordinary container. Fails if
# both are available.
mount_obstacle() {
    [ -c /dev/fuse ] || modprobe fuse 2>/dev/null || true
    if [ ! -c /dev/fuse ]; then
        echo "/dev/fuse is missing"
    elif ! (: <>/dev/fuse) 2>/dev/null; then
        echo "/dev/fuse cannot be opened"
    elif ! unshare --mount mount -t tmpfs probe /tmp 2>/dev/null; then
        echo "mounting is not permitted; it needs CAP_SYS_ADMIN"
    else
        return 1
    fi
}
