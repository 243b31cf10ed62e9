#!/usr/bin/env bash
# Kafka Streams applications in streams groups, on Apache Kafka and on Highwater. Needs Java 17 and Maven.
set -euo pipefail
cd "$(dirname "$0")/../../../.."
classes=build/interop/streams_groups
if ! jars=$(tests/harness/apache/jars.sh); then
  echo "streams groups: NOT RUN, Apache Kafka could not be downloaded"
  exit 0
fi
mkdir -p $classes
javac -nowarn -cp "$jars/*" -d $classes tests/broker/interop/streams_groups/*.java
python3 -m tests.broker.interop.streams_groups.both_servers --binary "${HIGHWATER:-build/release/bin/highwater}" --jars "$jars" --classes $classes
