#!/usr/bin/env bash
# All of tidy: our linter, the layout, clang-tidy over what we wrote, then the size of the code.
set -uo pipefail
cd "$(dirname "$0")/../.."
status=0
python3 -B -m build_support.tidy.tidy . || status=1
build_support/tidy/format.sh || status=1
python3 -B -m build_support.dependencies.check build/dev || status=1
python3 -B -m build_support.tidy.clang_tidy build/dev || status=1
python3 -B -m build_support.tidy.code_size . build/dev
exit $status
