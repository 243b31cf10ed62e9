#!/usr/bin/env bash
# The services with Debian's slapd, at full size and with default times. Arguments select tests, as for unittest. HIGHWATER names the binary.
set -euo pipefail
cd "$(dirname "$0")/../../../.."
export HIGHWATER=${HIGHWATER:-$PWD/build/release/bin/highwater}
[ $# -gt 0 ] || set -- tests.platform.interop.ldap.{teams_by_groups.TeamsByGroups,default_times.DefaultTimes,two_teams.TwoTeams,earlier_owners.EarlierOwners}
exec python3 -B -m unittest -v "$@"
