#!/usr/bin/env bash
# Drives the console in Debian's Chromium. HIGHWATER names the binary.
# Arguments select tests, as for unittest (tests.console.interop.sql_views.SqlViews).
set -euo pipefail
cd "$(dirname "$0")/../../.."
tools=$PWD/build/console
build_support/setup.sh tests/console/interop/packages.txt
if [ ! -e "$tools/complete" ]; then
  python3 -m venv "$tools"
  "$tools/bin/pip" install -q --disable-pip-version-check playwright==1.66.1
  touch "$tools/complete"
fi
[ $# -gt 0 ] || set -- tests.console.interop.{page_views,views,record_views,activity_views,lag_views,schema_views,connector_views,connect_cluster_views,mirror_views,sql_views,ldap_views,path_views}
exec "$tools/bin/python" -B -m unittest "$@"
