#!/usr/bin/env bash
# The Schema Registry with Confluent's Python and JavaScript clients and franz-go, the guide's programs, and failures on Apache's brokers.
# SCHEMAS names a folder of schemas for spellings.py, and REGISTRY_CASES one of schema pairs for conformance.py.
set -euo pipefail
schemas=${SCHEMAS:+$(realpath -e "$SCHEMAS")}
cases=${REGISTRY_CASES:+$(realpath -e "$REGISTRY_CASES")}
cd "$(dirname "$0")/../../.."
source tests/harness/steps.sh
here=$PWD/tests/registry/interop
tools=$PWD/build/registry-interop
binaries=$(dirname "$(realpath -m "${HIGHWATER:-build/release/bin/highwater}")")
[ -n "${HIGHWATER:-}" ] || build_support/build.sh release highwater highwater-services registry_client

install_clients() {
  mkdir -p "$tools/javascript" && cp "$here"/javascript/* "$tools/javascript" && python3 -m venv "$tools/python" &&
    "$tools/python/bin/pip" install -q --disable-pip-version-check -r "$here/requirements.txt" &&
    (cd "$tools/javascript" && { cmp -s package-lock.json installed.json ||
      { npm ci --ignore-scripts --no-audit --no-fund && cp package-lock.json installed.json; }; }) &&
    go -C "$here/go" mod download
}

if install_clients; then
  go -C "$here/go" build -mod=readonly -o "$tools/go_client" .
  step "$tools/python/bin/python" -m tests.registry.interop.round_trips "$binaries" "$tools"
  if kafka=$(tests/harness/apache/jars.sh) && avro=$(tests/harness/apache/jars.sh avro); then
    step env PATH="$tools/python/bin:$PATH" CLASSPATH="$kafka/*:$avro/*" python3 -B -m tests.registry.interop.guide_programs
  else
    echo "NOT RUN: the guide's programs with schemas"
  fi
  if [ -n "$schemas" ]; then
    step "$tools/python/bin/python" -m tests.registry.interop.spellings "$schemas" --highwater "$binaries/highwater"
  else
    echo "NOT RUN: the spellings of schemas, because SCHEMAS names no folder"
  fi
else
  echo "NOT RUN: the registry's round trips and the spellings of schemas, because a client could not be installed"
fi
if [ -n "$cases" ]; then
  step python3 -m tests.registry.interop.conformance "$cases" --highwater "$binaries/highwater"
else
  echo "NOT RUN: the compatibility of schema pairs, because REGISTRY_CASES names no folder"
fi
if jars=$(tests/harness/apache/jars.sh); then
  step env HIGHWATER_APACHE_BROKERS="$jars" python3 -m tests.registry.blackbox.registry_failures_test
else
  echo "NOT RUN: the registry on Apache's brokers"
fi
report_steps
