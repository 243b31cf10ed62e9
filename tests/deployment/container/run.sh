#!/usr/bin/env bash
# Builds the image with Buildah on a minimal Debian 13 and runs it, without a container runtime or a registry. Optional variables:
#   COMPOSE  a folder of compose files to run too (compose_files.py)
#   DIST     the folder of `make dist` (default: made from build/release)
#   DEBIAN   a root file system for the base image (default: made by debootstrap)
set -euo pipefail
cd "$(dirname "$0")/../../.."
work=$PWD/build/container
if [ "$(id -u)" -ne 0 ]; then
  echo "NOT RUN: these tests make namespaces, which only root can: sudo make image-test"
  exit 0
fi
build_support/setup.sh packaging/packages.txt tests/deployment/container/packages.txt
mkdir -p "$work"
printf '[storage]\ndriver = "vfs"\ngraphroot = "%s"\nrunroot = "%s"\n' "$work/store" "$work/run" > "$work/storage.conf"
export CONTAINERS_STORAGE_CONF=$work/storage.conf BUILDAH_ISOLATION=chroot CONTAINER_TOOL=buildah IMAGE=highwater BASE=localhost/base

if [ -z "${DIST:-}" ]; then
  build_support/build.sh release highwater highwater-services
  packaging/dist.sh build/release "$work/dist"
fi
if ! buildah inspect --type image $BASE &> /dev/null; then
  base=$(buildah from scratch)
  root=$(buildah mount "$base")
  if [ -n "${DEBIAN:-}" ]; then cp -a "$DEBIAN/." "$root"; else debootstrap --variant=minbase trixie "$root" > "$work/base.log"; fi
  rm -f "$root"/var/cache/apt/archives/*.deb
  buildah commit -q --rm "$base" $BASE > /dev/null
fi
packaging/image.sh "${DIST:-$work/dist/highwater}" > "$work/build.log" 2>&1 || { cat "$work/build.log"; exit 1; }
# The store is this test's own. Buildah leaves the containers and images of stages behind.
buildah rm --all > /dev/null
buildah rmi --prune > /dev/null

unshare --net /usr/bin/python3 -B -m tests.deployment.container.image_test
if [ -n "${COMPOSE:-}" ]; then
  unshare --net /usr/bin/python3 -B -m tests.deployment.container.compose_files "$COMPOSE"
else
  echo "public compose files: NOT RUN, set COMPOSE"
fi
