#!/usr/bin/env bash
# image.sh DIST: builds the image IMAGE (default: highwater) from the folder of `make dist`. BASE names a Debian 12 or 13 base image.
# CONTAINER_TOOL chooses among docker, podman and buildah; the default is the first that is installed.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
tool=${CONTAINER_TOOL:-$(command -v docker podman buildah | head -n 1 || true)}
[ -n "$tool" ] || { echo "An image needs Docker, Podman or Buildah: install one of them." >&2; exit 1; }

context=$(mktemp -d)
trap 'rm -rf "$context"' EXIT
mkdir -p "$context/build/dist" "$context/packaging"
cp -a "$1" "$context/build/dist/highwater"
cp -a "$here"/{container,container-entrypoint.sh,*.properties} "$context/packaging"
cp "$here/Dockerfile" "$context"
# From version 25, Docker checks a starting container every 5 s unless it is told otherwise. Earlier builders refuse that option.
if [[ $tool == *docker && $("$tool" version --format '{{.Server.Version}}') =~ ^([0-9]+)\. ]] && [ "${BASH_REMATCH[1]}" -ge 25 ]; then
  sed -i 's/^HEALTHCHECK /&--start-interval=1s /' "$context/Dockerfile"
fi

options=(--tag "${IMAGE:-highwater}" --build-arg SOURCE=prebuilt)
[ -z "${BASE:-}" ] || options+=(--build-arg "BASE=$BASE")
# The OCI format has no health check. Docker's older builder would also run the stage that compiles.
[[ $tool == *docker ]] || options+=(--format docker)
DOCKER_BUILDKIT=1 "$tool" build "${options[@]}" "$context"
