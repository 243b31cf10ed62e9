#!/usr/bin/env bash
# run.sh [PART...]: the product on other systems than the one that builds it. The parts are archive, package, debian13 and arm64; the
# default is all. BUILD names the tree that is packaged (default: build/release). The systems stay in build/portability.
set -euo pipefail
cd "$(dirname "$0")/../../.."
work=$PWD/build/portability
enter=$PWD/tests/deployment/portability/enter.sh
tree=${BUILD:-build/release}
if [ "$(id -u)" -ne 0 ]; then
  echo "NOT RUN: these tests make systems of their own, which only root can: sudo make portability-test"
  exit 0
fi
build_support/setup.sh packaging/packages.txt tests/deployment/portability/packages.txt
mkdir -p "$work"

# new_root SUITE NAME: sets $root to a copy of a minimal Debian.
new_root() {
  if [ ! -e "$work/$1.complete" ]; then
    rm -rf "${work:?}/$1"
    debootstrap --variant=minbase "$1" "$work/$1" > "$work/$1.log"
    touch "$work/$1.complete"
  fi
  root=$work/$2
  rm -rf "$root"
  cp -a "$work/$1" "$root"
  cp /etc/resolv.conf /etc/hosts "$root/etc"
}

# wrap PROGRAM [NAME]: sets $wrapper to a program that stands for PROGRAM in $root. The tests' own tools stay outside, and so do their libraries.
wrap() {
  wrapper=$root.bin/${2:-highwater}
  mkdir -p "$root.bin"
  printf '#!/bin/bash\nexec %q %q %q "$@"\n' "$enter" "$root" "$1" > "$wrapper"
  chmod +x "$wrapper"
}

build_product() { [ -n "${BUILD:-}" ] || build_support/build.sh release highwater highwater-services; }

# No registry has a whole system with glibc 2.28. This puts AlmaLinux 8's, from conda-forge, in the place of Debian 11's.
use_oldest_glibc() {
  local tools library
  tools=$(build_support/conda_tools.sh sysroot_linux-64=2.28) || return
  for library in $(dpkg-query --admindir "$root/var/lib/dpkg" -L libc6 | grep -E '\.so(\.[0-9]+)?$'); do rm -f "$root$library"; done
  mkdir -p "$root/usr/lib64"
  cp -a "$tools"/../*/sysroot/lib64/. "$root/lib64"
  cp -a "$tools"/../*/sysroot/usr/lib64/gconv "$root/usr/lib64"
  [ "$("$enter" "$root" getconf GNU_LIBC_VERSION)" = "glibc 2.28" ]
}

test_archive() {
  build_product
  packaging/dist.sh "$tree" "$work/dist"
  (cd "$work/dist" && sha256sum --quiet -c highwater-*.tar.gz.sha256)
  new_root trixie archive
  check_archive
  new_root bullseye archive
  if [ "$(uname -m)" != x86_64 ] || ! command -v micromamba > /dev/null; then echo "NOT RUN: glibc 2.28; Debian 11 has 2.31"; else use_oldest_glibc; fi
  check_archive
  # Kerberos loads libraries at run time, and looks up names.
  HIGHWATER=$wrapper python3 -B -m tests.broker.blackbox.security.kerberos_test Kerberos
}

check_archive() {
  rm -rf "$root/usr/share/zoneinfo"
  local tool home="/srv/with space/kafka"
  mkdir -p "$root$home"
  tar -C "$root$home" --strip-components=1 -xzf "$work"/dist/highwater-*.tar.gz
  for tool in "$root$home"/bin/kafka-*; do wrap "$home/bin/${tool##*/}" "${tool##*/}"; done
  wrap "$home/bin/highwater"
  HIGHWATER=$wrapper python3 -B -m tests.platform.blackbox.tour_test
  unshare --net sh -c 'ip link set lo up && exec "$@"' sh python3 -B -m tests.deployment.portability.archive_test "$root" "$home"
}

test_package() {
  build_product
  rm -rf build/deb
  packaging/deb.sh "$tree"
  # shellcheck disable=SC1091
  new_root "$(. /etc/os-release && echo "$VERSION_CODENAME")" package
  cp build/deb/highwater_*.deb "$root/highwater.deb"
  "$enter" "$root" sh -c 'apt-get update -qq && DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends /highwater.deb' > "$root.log"
  python3 -B -c 'import sys; from tests.platform.docs.links_test import Path, dead_links
sys.exit("\n".join(dead_links(Path(sys.argv[1]).rglob("*.md"))) or 0)' "$root/usr/share/doc/highwater"
  wrap /usr/bin/highwater
  HIGHWATER=$wrapper python3 -B -m tests.platform.blackbox.tour_test
}

# The last commit, as a newcomer gets it. The system stays, with its compiler cache.
test_debian13() {
  root=$work/source
  [ -d "$root" ] || new_root trixie source
  rm -rf "$root/origin.git" "$root/highwater"
  git clone -q --bare --no-local . "$root/origin.git"
  # The packages must not start their servers.
  install -m 755 <(printf '#!/bin/sh\nexit 101\n') "$root/usr/sbin/policy-rc.d"
  "$enter" "$root" sh -ec '
    apt-get update -qq && apt-get install -y -qq --no-install-recommends git make > /dev/null
    git clone -q file:///origin.git /highwater
    make -C /highwater install'
  wrap /usr/local/bin/highwater
  HIGHWATER=$wrapper python3 -B -m tests.platform.blackbox.tour_test
  # Without them their tests are skipped, and the client libraries differ from those of Debian 12, for example in TLS.
  "$enter" "$root" /highwater/build_support/setup.sh /highwater/build_support/server_packages.txt
  # kafka-server-stop fails if it sees a server whose configuration is outside the root.
  unshare --pid --fork --kill-child --mount-proc "$enter" "$root" make -C /highwater test
}

test_arm64() {
  build_product
  tests/deployment/portability/arm64_sysroot.sh build/arm64-sysroot
  local modules=(common/foundation/{base,crypto,compress,json,wire} common/protocol/records serde/data serde/avro)
  build_support/build.sh arm64 highwater highwater-services common_test common_protocol_test serde_test
  local module group
  # Every call signs its return address, and qemu's default algorithm for that is very slow.
  local -x QEMU_CPU=max,pauth-impdef=on
  for module in "${modules[@]}"; do
    if [[ $module == common/protocol/* ]]; then group=common_protocol; else group=${module%%/*}; fi
    qemu-aarch64-static -L build/arm64-sysroot "build/arm64/bin/${group}_test" "--module=$module" --minimal
  done
  HIGHWATER=$tree/bin/highwater python3 -B -m tests.deployment.portability.emulated_test
}

[ $# -gt 0 ] || set -- archive package debian13 arm64
for part in "$@"; do
  if ! declare -F "test_$part" > /dev/null; then
    echo "There is no part named $part. The parts are archive, package, debian13 and arm64." >&2
    exit 2
  fi
  echo "== $part"
  "test_$part"
done
