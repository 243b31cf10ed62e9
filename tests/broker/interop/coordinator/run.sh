#!/usr/bin/env bash
# Apache's Java client checks the group coordinator and the limit of decompressed records, on Apache Kafka and on Highwater.
#   HIGHWATER  the binary
set -euo pipefail
cd "$(dirname "$0")/../../../.."
jars=$(tests/harness/apache/jars.sh)
classes=$(mktemp -d)
trap 'rm -rf "$classes"' EXIT
javac -nowarn -proc:none -cp "$jars/*" -d "$classes" tests/broker/interop/coordinator/CoordinatorCases.java
python3 -B -m tests.broker.interop.coordinator.both_servers --binary "${HIGHWATER:-build/release/bin/highwater}" \
  --jars "$jars" --classes "$classes" "$@"
