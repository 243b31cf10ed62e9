#!/usr/bin/env bash
# ruff over all Python of this tree, mypy over all but tests/. Both come from PyPI into build/python, once.
set -euo pipefail
cd "$(dirname "$0")/../.."
here=build_support/python
tools=build/python
if ! cmp -s $here/requirements.txt $tools/installed.txt; then
  rm -rf $tools
  python3 -m venv $tools
  $tools/bin/pip install -q --disable-pip-version-check -r $here/requirements.txt
  cp $here/requirements.txt $tools/installed.txt
fi

status=0
files=$(git ls-files -co --exclude-standard '*.py')
# shellcheck disable=SC2086
$tools/bin/ruff check --quiet --config $here/ruff.toml --cache-dir $tools/ruff $files || status=1
mypy=("$tools/bin/mypy" --config-file "$here/mypy.ini" --cache-dir "$tools/mypy")
# The scripts of these folders import their neighbours by file name, so mypy reads one folder after the other. The rest are packages.
scripts='^(build_support/schema_compiler|console|packaging)/'
for folder in $(grep -E "$scripts" <<< "$files" | xargs -n 1 dirname | sort -u); do
  "${mypy[@]}" "$folder"/*.py || status=1
done
grep -vE "^tests/|$scripts" <<< "$files" | xargs "${mypy[@]}" --explicit-package-bases || status=1
$tools/bin/python packaging/monitoring/generate_dashboards.py --check || status=1
exit $status
