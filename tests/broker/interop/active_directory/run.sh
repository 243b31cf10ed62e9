#!/usr/bin/env bash
# Logins and groups against Samba as a domain controller. Its ports are fixed, so all runs in a network namespace with only loopback.
# Arguments select tests, as for unittest. HIGHWATER names the binary.
set -euo pipefail
cd "$(dirname "$0")/../../../.."
if [ ! -x /usr/sbin/samba ] || ! command -v ldapmodify > /dev/null || ! unshare --net true 2> /dev/null; then
  echo "NOT RUN: Active Directory needs root, and Debian's samba-ad-dc, samba-ad-provision and ldap-utils"
  exit 0
fi
export HIGHWATER=${HIGHWATER:-$PWD/build/release/bin/highwater}
[ $# -gt 0 ] || set -- tests.broker.interop.active_directory.samba_logins
exec unshare --net sh -c 'ip link set lo up && exec python3 -B -m unittest "$@"' sh "$@"
