#!/usr/bin/env bash
# The Debian package index through the REST proxy, read with Confluent's Python deserializer.
set -euo pipefail
cd "$(dirname "$0")/../../.."
python=$PWD/build/rest-interop
[ -n "${HIGHWATER:-}" ] || build_support/build.sh release highwater highwater-services
if python3 -m venv "$python" && "$python/bin/pip" install -q --disable-pip-version-check -r tests/rest/interop/requirements.txt; then
  "$python/bin/python" -m tests.rest.interop.package_index --binary "${HIGHWATER:-build/release/bin/highwater}"
else
  echo "NOT RUN: the package index over HTTP, because Confluent's client could not be installed"
fi
