#!/usr/bin/env bash
# Whether each right that packaging/access gives a service is needed, and named while it is missing. HIGHWATER names the binary.
set -euo pipefail
cd "$(dirname "$0")/../../../.."
export HIGHWATER=${HIGHWATER:-$PWD/build/release/bin/highwater}
exec python3 -B -m tests.platform.interop.rights.least_rights "$@"
