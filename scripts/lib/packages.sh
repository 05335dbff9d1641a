# SPDX-License-Identifier: Apache-2.0
# Debian packages that the scripts need, and how they are installed. Sourced. Names that Debian 12 and
# 13 both have.

packages_to_build="cmake g++ libboost-dev libboost-program-options-dev libcmap-dev libcpg-dev
    libcurl4-openssl-dev libexpected-dev libfuse3-dev libisal-dev liblmdb-dev libmicrohttpd-dev libnfs-dev libquorum-dev
    libspdlog-dev libsqlite3-dev libssl-dev libsystemd-dev libtirpc-dev libvotequorum-dev libzstd-dev ninja-build
    nlohmann-json3-dev node-diff pkg-config rpcsvc-proto"
packages_to_run="fuse3 mount"
# The container in the README's tour.
packages_for_tour="bubblewrap"
# scripts/package.
packages_to_package="dpkg-dev file git gzip python3"
# scripts/repository.
packages_to_publish="apt-utils gpg gpg-agent"
# The default tier: its frameworks, the checks, and the tools whose behaviour on the mount it tests.
packages_to_test="ansible-core btrfs-progs corosync corosync-qdevice corosync-qnetd curl e2fsprogs ed git
    groff-base iproute2 libgmock-dev libgtest-dev libqb-dev nano openssl patch procps
    python3 python3-pytest rrdcached rrdtool rsync sqlite3 strace sudo tzdata unzip util-linux vim
    $packages_for_tour"
# Every other tier: the browser, SSH, guest kernels and real hosts.
packages_for_further_tiers="chromium chromium-driver dropbear-bin mmdebstrap nfs-common openssh-client patchelf
    prometheus systemd-container user-mode-linux"
# The presets asan, tsan and fuzz. LLVM's symbolizer names the functions in their reports.
packages_to_sanitize="clang-22 libclang-rt-22-dev llvm-22 mold"
# scripts/format and scripts/lint; ESLint comes from npm.
packages_to_lint="clang-format-22 clang-tidy-22 flake8 git mypy python3 shellcheck"
# Only the tiers package and suites.
packages_for_package_tier="$packages_to_publish crun gpgv libnfs-utils lintian podman"
packages_for_suites_tier="dbench stress-ng"
# Only the tier proxmox: what the Proxmox VE services run and load.
packages_for_proxmox_tier="faketime openssh-server qemu-system-x86 qemu-utils rrdcached socat zstd
    libanyevent-http-perl libanyevent-perl libapt-pkg-perl libauthen-pam-perl libclass-methodmaker-perl
    libclone-perl libcrypt-openssl-bignum-perl libcrypt-openssl-random-perl libcrypt-openssl-rsa-perl
    libcrypt-ssleay-perl libdevel-cycle-perl libdigest-hmac-perl libencode-locale-perl libfile-chdir-perl
    libfile-readbackwards-perl libfile-slurp-perl libfilesys-df-perl libhtml-parser-perl libhttp-daemon-perl
    libhttp-date-perl libhttp-message-perl libio-multiplex-perl libio-socket-ssl-perl libio-stringy-perl
    libjson-perl libjson-xs-perl liblinux-inotify2-perl liblwp-protocol-https-perl libmime-base32-perl
    libnet-dbus-perl libnet-dns-perl libnet-ip-perl libnet-ldap-perl libnet-ssleay-perl libnet-subnet-perl
    libnetaddr-ip-perl libposix-strptime-perl librrds-perl libstring-shellquote-perl libtemplate-perl
    libterm-readline-gnu-perl libtimedate-perl liburi-perl libuuid-perl libwww-perl libxml-libxml-perl
    libyaml-libyaml-perl"
# Only scripts/arm64, on Debian 13: for its chroot, and for the guest's root.
packages_to_emulate="corosync cpio iproute2 kmod mmdebstrap openssh-client openssl procps python3 qemu-system-arm
    tzdata xz-utils"
packages_for_arm64_guest="base-files bash busybox-static coreutils dash fuse3 grep gzip libc-bin linux-image-arm64
    linux-image-arm64-16k mount openssl python3-pytest sed tar tzdata util-linux"
# Only scripts/bench: the plots of its report.
packages_to_bench="python3-matplotlib"

# Prints the packages that a cross build for arm64 needs in place of these.
for_arm64() {
    for package; do
        case $package in
            # rpcgen runs cpp.
            g++) echo cpp g++-aarch64-linux-gnu qemu-user ;;
            libexpected-dev) echo "$package" ;;
            lib*-dev | pkg-config) echo "$package:arm64" ;;
            *) echo "$package" ;;
        esac
    done
}

# Prints the codename of a supported Debian release, and fails for any other.
codename_of() {
    case $1 in
        12) echo bookworm ;;
        13) echo trixie ;;
        *) return 1 ;;
    esac
}

# Prints those of the packages that are not installed.
missing_packages() {
    for package; do
        case $(dpkg-query -W -f '${db:Status-Status}' "$package" 2>/dev/null) in
            installed) ;;
            *) echo "$package" ;;
        esac
    done
}

# ESLint, and axe-core for the accessibility checks of the console, into build/npm. The directory
# also gets a copy of Node.js, so that it works in the trees of scripts/debian, whose own is too old.
install_npm_packages() {
    cmp -s tests/support/npm/package-lock.json build/npm/installed && return
    if ! command -v npm >/dev/null; then
        echo "ESLint and axe-core need Node.js 26 with npm; install it from https://nodejs.org" >&2
        return 1
    fi
    echo "installing: ESLint and axe-core"
    mkdir -p build/npm
    cp tests/support/npm/package.json tests/support/npm/package-lock.json build/npm
    npm ci --prefix build/npm --cache build/npm/cache --engine-strict --ignore-scripts --no-audit \
        --no-fund --loglevel=error &&
        cp "$(node --print process.execPath)" build/npm/node &&
        cp build/npm/package-lock.json build/npm/installed
}

# The archive from which this machine's own release comes has the others too.
find_archive() { archive_of_own_suite ""; }
find_security_archive() { archive_of_own_suite -security; }

# $1 follows the codename in the suite's name. Prints nothing if apt has no such source.
archive_of_own_suite() {
    own=$(. /etc/os-release && echo "$VERSION_CODENAME")$1
    apt-get indextargets --format '$(CODENAME) $(COMPONENT) $(REPO_URI)' 'Created-By: Packages' |
        sed -n "s/^$own main //p" | head -n 1
}

# Unpacks Debian 13's user-mode-linux (Linux 6.12) into the directory $1, an absolute path. Debian 12
# has no backport of it, so it gets its own C library there. The host's packages do not change.
install_guest_kernel() (
    "$1/usr/bin/linux.uml" --version >/dev/null 2>&1 && exit
    echo "installing: Debian 13's user-mode-linux into $1"
    rm -rf "$1" && mkdir -p "$1/apt/lists/partial" && cd "$1/apt" || exit
    echo "deb $(find_archive) trixie main" >sources.list
    trixie() {
        apt-get -qq -o Dir::Etc::SourceList="$PWD/sources.list" -o Dir::Etc::SourceParts=- \
            -o Dir::State::Lists="$PWD/lists" -o Dir::Cache="$PWD" -o Acquire::Languages=none \
            -o Acquire::Retries=3 -o APT::Sandbox::User=root "$@"
    }
    trixie update && trixie download libc6/trixie user-mode-linux/trixie || exit
    for package in ./*.deb; do dpkg-deb -x "$package" "$1" || exit; done
    rm -r "$1/apt"
    libraries=$1/usr/lib/x86_64-linux-gnu
    patchelf --set-interpreter "$libraries/ld-linux-x86-64.so.2" --set-rpath "$libraries" \
        "$1/usr/bin/linux.uml"
)

# Quiet unless it fails. Needs root only if something is missing.
install_packages() {
    missing=$(missing_packages "$@" | tr '\n' ' ')
    [ -n "$missing" ] || return 0
    if [ "$(id -u)" -ne 0 ]; then
        echo "missing packages: $missing" >&2
        echo "installing them needs root; run this as root, or install them first" >&2
        return 1
    fi
    echo "installing: $missing"
    log=$(mktemp)
    if ! {
        # An update that fails for one source may still have brought what is needed.
        apt-get update || true
        # shellcheck disable=SC2086 # a list of words
        DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends $missing
    } >"$log" 2>&1 </dev/null; then
        cat "$log" >&2
        rm -f "$log"
        echo "the packages could not be installed" >&2
        return 1
    fi
    rm -f "$log"
}
