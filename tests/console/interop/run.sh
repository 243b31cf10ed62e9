#!/usr/bin/env bash
# Drives the console in Debian's Chromium. HIGHWATER names the binary.
# Arguments select tests, as for unittest (tests.console.interop.sql_views.SqlViews).
# With HIGHWATER_CONSOLE_SERVERS=apache, the brokers and the Connect worker are those of Apache Kafka.
# Without arguments or that variable, all tests run against both.
set -euo pipefail
cd "$(dirname "$0")/../../.."
tools=$PWD/build/console
build_support/setup.sh tests/console/interop/packages.txt
if [ ! -e "$tools/complete" ]; then
  python3 -m venv "$tools"
  "$tools/bin/pip" install -q --disable-pip-version-check playwright==1.66.1
  touch "$tools/complete"
fi
[ $# -eq 0 ] || exec "$tools/bin/python" -B -m unittest "$@"
status=0
for servers in ${HIGHWATER_CONSOLE_SERVERS:-highwater apache}; do
  HIGHWATER_CONSOLE_SERVERS=$servers "$tools/bin/python" -B -m unittest tests/console/interop/*views.py || status=1
done
exit $status
