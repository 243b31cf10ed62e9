#!/usr/bin/env bash
# Wall-clock limits for start-up, and for what other clients notice of idle connections, huge requests and floods.
# `make test` applies these limits to CPU time, and counts the wake-ups of an idle node; this needs a quiet machine.
set -euo pipefail
cd "$(dirname "$0")/../.."
build_support/build.sh release highwater flood
export HIGHWATER=build/release/bin/highwater HIGHWATER_WALL_CLOCK=1
status=0
python3 -m tests.broker.blackbox.limits.resource_usage_test || status=1
python3 -m tests.broker.blackbox.limits.many_connections_test || status=1
python3 -m tests.platform.blackbox.readme_test || status=1
python3 -m tests.broker.hostile.hostile_test || status=1
python3 -m tests.broker.hostile.long_requests_test || status=1
python3 -m tests.broker.hostile.flood_test $HIGHWATER build/release/bin/flood --strict || status=1
exit $status
