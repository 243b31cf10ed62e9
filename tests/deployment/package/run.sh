#!/usr/bin/env bash
# run.sh: makes a Debian 12 below build/package-test, which stays for the next time, and an older and a newer package of the package
# build; then package_test.py. Needs root.
set -euo pipefail
cd "$(dirname "$0")/../../.."
if [ "$(id -u)" -ne 0 ]; then
  echo "This test makes a Debian of its own, which only root can: sudo make package-test" >&2
  exit 1
fi
build_support/setup.sh packaging/packages.txt tests/deployment/package/packages.txt
rm -rf build/deb
VERSION=0.0.1 packaging/deb.sh
packaging/deb.sh
old=build/deb/highwater_0.0.1_$(dpkg --print-architecture).deb
new=$(find build/deb -name 'highwater_*.deb' ! -name "${old##*/}")

debian=build/package-test/debian
if [ ! -e "$debian.complete" ]; then
  echo "making a Debian 12 in $debian"
  rm -rf "$debian"
  mkdir -p "$debian"
  debootstrap --variant=minbase --include=dbus,kcat,procps,systemd bookworm "$debian" > "$debian.log"
  touch "$debian.complete"
fi
cp /etc/resolv.conf "$debian/etc/"
chroot "$debian" sh -c "apt-get update -qq && apt-get satisfy -y -qq '$(dpkg-deb -f "$new" Depends), cmake, g++, make'" > /dev/null
exec python3 -m tests.deployment.package.package_test "$debian" "$old" "$new"
