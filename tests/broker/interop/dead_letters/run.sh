#!/usr/bin/env bash
# Dead-letter topics of share groups with Apache's Java client: on either server, and on both together. Needs Java 17 and Maven.
set -euo pipefail
cd "$(dirname "$0")/../../../.."
classes=build/interop/dead_letters
if ! jars=$(tests/harness/apache/jars.sh); then
  echo "dead letters: NOT RUN, Apache Kafka could not be downloaded"
  exit 0
fi
mkdir -p $classes
javac -nowarn -cp "$jars/*" -d $classes tests/broker/interop/dead_letters/DeadLetters.java
common=(--binary "${HIGHWATER:-build/release/bin/highwater}" --jars "$jars" --classes "$classes")
python3 -m tests.broker.interop.dead_letters.situations "${common[@]}" --server apache
python3 -m tests.broker.interop.dead_letters.situations "${common[@]}" --server highwater
python3 -m tests.broker.interop.dead_letters.both_servers "${common[@]}"
