#!/usr/bin/env bash
# sanitize_changed.sh [--build-only]: ASan and UBSan on the changed modules that parse outside input.
set -euo pipefail
cd "$(dirname "$0")/../.."
build_support/build.sh release generated > /dev/null
tests=$(python3 -B -m build_support.gate.changed_parsers build/release)
if [ -z "$tests" ]; then
  echo "No module that parses outside input has changed."
  exit 0
fi
# That tree has a test program for each module, so the unchanged modules' tests are not built.
build_support/build.sh asan-quick generated > /dev/null
mapfile -t targets < <(awk 'NR == FNR { changed[$1]; next } $1 in changed { print $4 }' <(echo "$tests") build/asan-quick/tests.txt | sort -u)
build_support/build.sh asan-quick "${targets[@]}"
[ "${1:-}" = --build-only ] && exit 0
source build_support/gate/phases.sh
status=0
run_ctest asan-quick parsers -R "^($(paste -s -d '|' <<< "$tests"))\$" -j "${JOBS:-$(nproc)}" || status=1
report_skips build/asan-quick/parsers.xml || status=1
exit $status
