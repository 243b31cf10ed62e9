#!/usr/bin/env bash
# Queries that an earlier release has started go on in this build. HIGHWATER_EARLIER names its `highwater`, with `highwater-services` beside it.
set -euo pipefail
if [ -z "${HIGHWATER_EARLIER:-}" ]; then
  echo "NOT RUN: the upgrades of SQL servers, which need HIGHWATER_EARLIER"
  exit 0
fi
earlier=$(dirname "$(realpath -e "$HIGHWATER_EARLIER")")
cd "$(dirname "$0")/../../../.."
source tests/harness/steps.sh
[ -n "${HIGHWATER:-}" ] || build_support/build.sh release highwater highwater-services
step python3 -m tests.sql.interop.upgrade_results "$earlier"
if compgen -G '/usr/lib/postgresql/*/bin/postgres' > /dev/null; then
  step python3 -m tests.sql.interop.upgrade "$earlier"
else
  echo "NOT RUN: the upgrades that are compared with PostgreSQL, which need Debian's postgresql"
fi
report_steps
