#!/usr/bin/env bash
# Directories that one server formatted, started by the other. Needs Java 17 and Maven.
set -euo pipefail
cd "$(dirname "$0")/../../../.."
export HIGHWATER=${HIGHWATER:-build/release/bin/highwater}
if ! { tests/harness/apache/jars.sh && tests/harness/apache/jars.sh 4.3; } > /dev/null; then
  echo "formatting: NOT RUN, Apache Kafka could not be downloaded"
  exit 0
fi
python3 -m tests.broker.interop.formatting.formatting_test
