#!/usr/bin/env bash
# run.sh [PART...]: the parts of `make test-hosts`, which tests/README.md describes. It continues after a failure.
set -uo pipefail
cd "$(dirname "$0")/../../.." || exit
status=0
hosts=tests.broker.hosts
run() { python3 -B -m "$@" || status=1; }

[ $# -gt 0 ] || set -- contract disks failures names index old-kernel
for part in "$@"; do
  case $part in
    contract)
      "${HIGHWATER_BUILD:-build/release}/bin/common_test" --module=common/io/contract || status=1
      run $hosts.disks_test Contract ;;
    disks) run $hosts.disks_test Disks ;;
    failures)
      run $hosts.false_sync
      run $hosts.device_failures --failures "${FAILURES:-200}" --seed "${SEED:-0}" ;;
    names) run tests.broker.blackbox.operations.host_names_test ;;
    index) run $hosts.index_test ;;
    old-kernel)
      run tests.harness.user_mode_linux sh -ec "
        /usr/bin/python3 -B -m $hosts.false_sync
        /usr/bin/python3 -B -m $hosts.device_failures --failures ${FAILURES:-24} --seed ${SEED:-0}
        /usr/bin/python3 -B -m $hosts.disks_test -k contract -k hung" ;;
    *)
      echo "Unknown part $part. Choose from contract, disks, failures, names, index and old-kernel." >&2
      exit 2 ;;
  esac
done
exit $status
