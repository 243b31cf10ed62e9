#!/usr/bin/env bash
# Drives the console in Debian's Chromium. Arguments select tests, as for unittest (sql_views.SqlViews). HIGHWATER names the binary.
set -euo pipefail
cd "$(dirname "$0")/../../.."
tools=$PWD/build/console
build_support/setup.sh tests/interop/console/packages.txt
if [ ! -e "$tools/complete" ]; then
  python3 -m venv "$tools"
  "$tools/bin/pip" install -q --disable-pip-version-check playwright==1.66.1
  touch "$tools/complete"
fi
[ $# -gt 0 ] || set -- page_views views record_views schema_views connector_views mirror_views sql_views company_views path_views
PYTHONPATH=tests/support:tests/interop/console${PYTHONPATH:+:$PYTHONPATH} exec "$tools/bin/python" -B -m unittest "$@"
