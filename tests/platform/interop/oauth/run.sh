#!/usr/bin/env bash
# Clusters with only OAuth: five minutes with tokens of 20 s, and the recipe for Keycloak. Arguments select tests, as for unittest.
set -euo pipefail
cd "$(dirname "$0")/../../../.."
[ $# -gt 0 ] || set -- tests.platform.interop.oauth.{short_tokens,keycloak}
exec tests/console/interop/run.sh "$@"
