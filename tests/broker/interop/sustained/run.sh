#!/usr/bin/env bash
# Ten minutes of writes, compaction, retention and backlog reads, and then power cuts. Needs root, Java 17 and Maven.
set -euo pipefail
cd "$(dirname "$0")/../../../.."
jars=$(tests/harness/apache/jars.sh)
# Debian's interpreter has python3-confluent-kafka.
exec /usr/bin/python3 -B -m tests.broker.interop.sustained.load --binary "${HIGHWATER:-build/release/bin/highwater}" \
  --jars "$jars" --classes build/interop/classes "$@"
