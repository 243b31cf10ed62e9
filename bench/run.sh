#!/usr/bin/env bash
# run.sh [--rounds N] [--warm S] [--only NAME] [--baseline BIN]: Highwater beside Apache Kafka, same machine, same client.
set -euo pipefail
cd "$(dirname "$0")/.."
jars=""
if ! jars=$(tests/harness/apache/jars.sh); then
  echo "NOT RUN: the half with Apache Kafka (the line above says what is missing)"
  jars=""
fi
exec python3 -m bench.broker.run --bin build/release/bin --jars "$jars" "$@"
