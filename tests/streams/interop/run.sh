#!/usr/bin/env bash
# The streams library under crashes, on Apache's brokers, and beside Apache's TopologyTestDriver.
set -euo pipefail
cd "$(dirname "$0")/../../.."
build_support/build.sh release highwater word_count_example streams_scenarios streams_api
python3 tests/interop/streams/word_count_crashes.py
if [ -n "${HIGHWATER_EARLIER:-}" ]; then
  build_support/build.sh release highwater-services
  PYTHONPATH=tests/support:tests/docs:tests/blackbox python3 tests/interop/streams/upgrade_test.py
else
  echo "NOT RUN: the upgrade of queries, which needs HIGHWATER_EARLIER"
fi
if jars=$(tests/support/apache/jars.sh); then
  python3 tests/interop/streams/driver_comparison.py --jars "$jars"
  python3 tests/interop/streams/word_count_crashes.py --jars "$jars"
  python3 tests/interop/streams/chains_on_apache.py --jars "$jars"
else
  echo "NOT RUN: the streams checks that need Apache's jars"
fi
