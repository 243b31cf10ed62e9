#!/usr/bin/env bash
# interop.sh smoke|full: foreign clients and Apache's own tools against build/release/bin/highwater.
set -euo pipefail
cd "$(dirname "$0")/.."
mode=${1:-smoke}
binary=build/release/bin/highwater
jars=""
if ! jars=$(tests/harness/apache/jars.sh); then
  echo "NOT RUN: everything that needs Apache's jars (the line above says what is missing)"
  jars=""
fi
classes=build/interop/classes
if [ -n "$jars" ]; then
  mkdir -p "$classes"
  javac -nowarn -cp "$jars/*" -d "$classes" tests/broker/interop/java/*.java tests/broker/interop/clients/java/*.java
fi
status=0
python3 -m tests.broker.interop.interop --mode "$mode" --binary "$binary" --jars "$jars" --classes "$classes" || status=$?
[ "$mode" != full ] || python3 -m tests.broker.interop.clients.clients --binary "$binary" || status=$?
if [ "$mode" = full ]; then
  shopt -s nullglob
  for area in tests/*/interop/run.sh tests/*/interop/*/run.sh; do
    echo "== $area"
    "$area" || status=$?
  done
fi
exit "$status"
