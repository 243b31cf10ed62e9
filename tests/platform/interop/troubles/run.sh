#!/usr/bin/env bash
# Whether `highwater status` and `highwater top` name the cause of eight troubles. HIGHWATER names the binary, and SEED chooses the culprits.
set -euo pipefail
cd "$(dirname "$0")/../../../.."
export HIGHWATER=${HIGHWATER:-$PWD/build/release/bin/highwater}
exec python3 -B -m tests.platform.interop.troubles.diagnosis -v "$@"
