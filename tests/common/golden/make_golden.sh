#!/usr/bin/env bash
# Makes golden/*.txt anew with Apache Kafka's own message classes. Running it twice changes nothing.
set -euo pipefail
cd "$(dirname "$0")/../../.."
if ! jars=$(tests/harness/apache/jars.sh); then
  echo "NOT RUN: golden/ stays as it is (the line above says what is missing)"
  exit 0
fi

mkdir -p build/golden
java -Xmx512m -cp "$jars/*" tests/common/golden/GoldenBytes.java golden
for vectors in RecordVectors:log/record_batches ProducerVectors:log/producer_histories \
  ClassicGroupVectors:group/classic_histories ConsumerGroupVectors:group/consumer_histories \
  ClusterVectors:controller/cluster_histories AclVectors:access/decisions; do
  java -Xmx512m -cp "$jars/*" "tests/common/golden/${vectors%%:*}.java" 2> /dev/null > build/golden/vectors.part
  mv build/golden/vectors.part "golden/${vectors##*:}.txt"
done
java -Xmx512m -cp "$jars/*" tests/common/golden/ConfigVerdicts.java golden/configuration/settings.txt 2> /dev/null
git status --short golden
