#!/usr/bin/env bash
# engine.sh COMMAND...: runs a command beside a Docker engine of its own, which has Compose and the images debian:13-slim, highwater and
# highwater:8.0.0. Both are in new namespaces without a route out, so nothing is pulled, ports are free, and every process ends with the
# command. Where no engine can start, it prints NOT RUN. Optional variables:
#   DIST    the folder of `make dist` (default: made from build/release)
#   DEBIAN  a root file system for the base image, with the Dockerfile's packages (default: made by base_image.sh)
#   BEFORE  a command to run first, while there is still a network
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
source=$(realpath "$here/../../..")
PATH=$PATH:/usr/sbin

not_run() {
  echo "containers: NOT RUN, $1"
  exit 0
}

quietly() {
  "$@" > "$work/step.log" 2>&1 || { cat "$work/step.log" >&2; exit 1; }
}

start_engine() {
  ip link set lo up
  mount -t tmpfs engine /run
  # The engine writes to /etc/docker and /opt. The bridge's address as its name server makes unknown names fail at once. A relative
  # cgroup keeps the containers within the caller's limits.
  unshare --mount sh -ec 'for folder in /etc/docker /opt; do mount -t tmpfs engine $folder; done; exec dockerd "$@"' - \
    --host "$DOCKER_HOST" --data-root "$work/data" --exec-root /run/engine --pidfile /run/engine.pid --bip 172.17.0.1/16 --dns 172.17.0.1 \
    --exec-opt native.cgroupdriver=cgroupfs --cgroup-parent "${work##*/}" > "$work/engine.log" 2>&1 &
  until docker version &> "$work/step.log"; do
    kill -0 $! 2> /dev/null || not_run "the engine does not start: $(tail -n 1 "$work/engine.log")"
    [ $SECONDS -lt 120 ] || not_run "the engine does not answer: $(tail -n 1 "$work/step.log")"
    sleep 0.1
  done
}

make_images() {
  if [ -n "${DEBIAN:-}" ]; then tar -C "$DEBIAN" -c .; else cat "$base"; fi | quietly docker import - debian:13-slim
  docker run --rm --pull=never debian:13-slim true 2> "$work/step.log" || not_run "no container starts: $(head -n 1 "$work/step.log")"
  CONTAINER_TOOL=docker IMAGE=highwater BASE=debian:13-slim quietly "$source/packaging/image.sh" "$DIST"
  docker tag highwater highwater:8.0.0
}

if [ "${1:-}" = --inside ]; then
  work=$2 base=$3
  start_engine
  make_images
  "${@:4}"
  exit
fi

[ $# -gt 0 ] || { echo "Usage: engine.sh COMMAND..." >&2; exit 2; }
{ [ "$(id -u)" = 0 ] && unshare --net --mount --pid --fork true; } || not_run "it needs root and namespaces: sudo make image-test"
"$source/build_support/setup.sh" "$source/packaging/packages.txt" "$here/packages.txt"
tools=$("$source/build_support/conda_tools.sh" docker-compose=2.40) || not_run "it needs Compose from conda-forge"
if [ -z "${DIST:-}" ]; then
  (cd "$source" && build_support/build.sh release highwater highwater-services && packaging/dist.sh build/release build/container/dist)
  DIST=$source/build/container/dist/highwater
fi
base=''
if [ -z "${DEBIAN:-}" ]; then
  # The first stage, which compiles, has another base and does not run.
  read -ra packages < <(grep -oP -- '--no-install-recommends \K[^\\&]*' "$source/packaging/Dockerfile" | tail -n +2 | paste -sd ' ')
  base=$("$here/base_image.sh" "${packages[@]}")
fi
bash -c "${BEFORE:-}"

mkdir -p "$source/build/container"
work=$(mktemp -d "$source/build/container/engine-XXXXXX")
clean_up() {
  if [ -n "${inside:-}" ] && kill -KILL "$inside" 2> /dev/null; then wait "$inside" 2> /dev/null || true; fi
  # The kernel may still be ending the namespace's processes.
  for _ in {1..100}; do
    find /sys/fs/cgroup -depth -type d -path "*/${work##*/}*" -delete 2> /dev/null && break
    sleep 0.1
  done
  rm -rf --one-file-system "$work"
}
trap clean_up EXIT
# `timeout` signals twice, and the second signal must not end the clean-up.
trap 'trap "" HUP INT TERM; exit 143' HUP INT TERM
mkdir "$work"/{bin,cli-plugins}
ln -s "$tools/docker-compose" "$work/cli-plugins"
# A client from elsewhere may lack the builder that this engine needs.
ln -s "$(dirname "$(command -v dockerd)")/../bin/docker" "$work/bin"
unset "${!DOCKER_@}" "${!COMPOSE_@}"
export DIST HIGHWATER_OWN_ENGINE=1 DOCKER_HOST=unix:///run/docker.sock DOCKER_CONFIG=$work PATH=$work/bin:$PATH
# A command in the background would ignore SIGINT.
env --default-signal=INT,QUIT unshare --net --mount --pid --fork --kill-child --mount-proc "$0" --inside "$work" "$base" "$@" <&0 &
inside=$!
wait "$inside"
