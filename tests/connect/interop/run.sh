#!/usr/bin/env bash
# Our Connect worker beside Apache's: the same REST exchanges and transforms, and connectors that move between the two.
set -euo pipefail
cd "$(dirname "$0")/../../.."
build_support/build.sh release highwater highwater-services transform_driver
# The file connectors of 4.4 are not published.
if jars=$(tests/harness/apache/jars.sh) && with_file_connectors=$(tests/harness/apache/jars.sh 4.3); then
  for check in rest_exchanges handover; do
    python3 -m "tests.connect.interop.$check" build/release/bin/highwater "$with_file_connectors"
  done
  python3 -m tests.connect.interop.beside_apache_test
  python3 -m tests.connect.interop.transforms --jars "$jars"
else
  echo "NOT RUN: the Connect checks that need Apache's jars"
fi
