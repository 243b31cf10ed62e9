#!/usr/bin/env bash
# arm64_sysroot.sh DIRECTORY: unpacks the arm64 libraries of build_support/packages.txt there, for the preset arm64 and for qemu. The
# system's own packages and package lists stay as they are.
set -euo pipefail
lists=$(cd "$(dirname "$0")/../../../build_support" && pwd)
sysroot=$(realpath -m "$1")
# shellcheck disable=SC1091
compiler=$(. /etc/os-release && [ "$VERSION_ID" = 12 ] && echo 12 || echo 14)
packages="libc6-dev libstdc++-$compiler-dev doctest-dev $(grep -oE '^[a-z0-9.-]+-dev\b' "$lists/packages.txt" | xargs)"
[ "$(cat "$sysroot/packages" 2> /dev/null)" = "$packages" ] && exit 0

state=$(mktemp -d)
trap 'rm -rf "$state"' EXIT
mkdir -p "$state"/{lists,archives}/partial
touch "$state/status"
apt=(apt-get -qq -o APT::Architecture=arm64 -o APT::Architectures::=arm64 -o APT::Sandbox::User="$(id -un)" -o Debug::NoLocking=1
  -o Dir::State::Lists="$state/lists" -o Dir::State::status="$state/status" -o Dir::Cache="$state" -o Dir::Cache::archives="$state/archives")
# Another vendor's source may have nothing for arm64.
"${apt[@]}" update || true
# shellcheck disable=SC2086
"${apt[@]}" install -y --download-only --no-install-recommends $packages

rm -rf "$sysroot"
mkdir -p "$sysroot/usr/lib"
ln -s usr/lib "$sysroot/lib"
for package in "$state"/archives/*.deb; do
  dpkg-deb --fsys-tarfile "$package" | tar -C "$sysroot" --keep-directory-symlink -x
done
find "$sysroot" -type l -lname '/*' | while read -r link; do
  ln -sfnr "$sysroot$(readlink "$link")" "$link"
done
echo "$packages" > "$sysroot/packages"
