#!/usr/bin/env bash
# Power cuts of replicas on limited disks, and directories that pass between releases. Needs root, FUSE, Java 17 and Maven.
# HIGHWATER_EARLIER names the program `highwater` of an earlier release.
set -euo pipefail
cd "$(dirname "$0")/../../../.."
export HIGHWATER=${HIGHWATER:-build/release/bin/highwater}
python3 -m unittest -v tests.broker.interop.durability.replicas_test tests.broker.interop.durability.releases_test
