#!/usr/bin/env bash
# Wall-clock limits for start-up, and for what other clients notice of idle connections, huge requests and floods.
# `make test` applies these limits to CPU time; this needs a quiet machine.
set -euo pipefail
cd "$(dirname "$0")/.."
build_support/build.sh release highwater flood
export HIGHWATER=build/release/bin/highwater HIGHWATER_WALL_CLOCK=1
status=0
python3 tests/blackbox/measure_test.py || status=1
python3 tests/blackbox/many_connections_test.py || status=1
python3 tests/blackbox/readme_test.py || status=1
python3 tests/hostile/hostile_test.py || status=1
python3 tests/hostile/long_requests_test.py || status=1
python3 tests/hostile/flood_test.py $HIGHWATER build/release/bin/flood --strict || status=1
exit $status
