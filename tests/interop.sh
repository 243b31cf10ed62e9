#!/usr/bin/env bash
# interop.sh smoke | full [PART...] | parts: foreign clients, servers and Apache's own tools against build/release/bin/highwater.
# A part is `apache`, `clients`, a run.sh (broker-tiered is tests/broker/interop/tiered/run.sh), or a part of connectors.sh.
# ONLY selects checks of the part `apache`.
set -euo pipefail
cd "$(dirname "$0")/.."
binary=build/release/bin/highwater
connectors=tests/connect/interop/connectors.sh

list_parts() {
  printf '%s\n' apache clients
  printf '%s\n' tests/*/interop/run.sh tests/*/interop/*/run.sh | sed 's|^tests/||; s|/interop||; s|/run.sh$||; s|/|-|'
  $connectors parts | sed 's/^/connectors-/'
}

# beside_apache smoke|full [CHECK,CHECK]
beside_apache() {
  local jars classes=build/interop/classes
  if jars=$(tests/harness/apache/jars.sh); then
    mkdir -p $classes
    javac -J-XX:TieredStopAtLevel=1 -nowarn -cp "$jars/*" -d $classes tests/broker/interop/java/*.java tests/broker/interop/clients/java/*.java || return
  else
    echo "NOT RUN: everything that needs Apache's jars (the line above says what is missing)"
    jars=""
  fi
  python3 -m tests.broker.interop.interop --mode "$1" --binary $binary --jars "$jars" --classes $classes --only "${2:-}"
}

run_part() {
  case $1 in
    apache) beside_apache full "${ONLY:-}" ;;
    clients) python3 -m tests.broker.interop.clients.clients --binary $binary ;;
    connectors-*) $connectors "${1#*-}" ;;
    *-*) "tests/${1%%-*}/interop/${1#*-}/run.sh" ;;
    *) "tests/$1/interop/run.sh" ;;
  esac
}

run_parts() {
  local all part failed=()
  mapfile -t all < <(list_parts)
  [ $# -gt 0 ] || set -- "${all[@]}"
  for part in "$@"; do
    [[ " ${all[*]} " == *" $part "* ]] || { echo "There is no part named $part. The parts are: ${all[*]}" >&2; return 2; }
  done
  for part in "$@"; do
    echo "== $part"
    run_part "$part" || failed+=("$part")
  done
  [ ${#failed[@]} -eq 0 ] || { echo "These parts failed: ${failed[*]}" >&2; return 1; }
}

case ${1:-smoke} in
  smoke) beside_apache smoke ;;
  full) run_parts "${@:2}" ;;
  parts) list_parts ;;
  *) echo "usage: interop.sh smoke | full [PART...] | parts" >&2; exit 2 ;;
esac
