#!/usr/bin/env bash
# Whether three nodes and the services keep right copies without an optional setting. HIGHWATER names the binary, and ROWS limits the packages.
# Needs Debian's postgresql and python3-confluent-kafka, Java 17 and Maven.
set -euo pipefail
cd "$(dirname "$0")/../../../.."
export HIGHWATER=${HIGHWATER:-$PWD/build/release/bin/highwater}
exec /usr/bin/python3 -B -W ignore::ResourceWarning -m tests.platform.interop.defaults.copies -v "$@"
