#!/bin/sh
# with_product.sh BIN COMMAND...: runs a black box against BIN/highwater, or against the programs of the component that is tested alone.
# With HIGHWATER_DELAYS=1, the test and every process that it starts pause at random.
export HIGHWATER="${HIGHWATER_COMPONENT_BIN:-$1}/highwater"
shift
unset PYTHONDONTWRITEBYTECODE # or each black box would compile the harness again
[ -n "${HIGHWATER_DELAYS:-}" ] || exec "$@"
folder=$(mktemp -d) || exit
trap 'rm -r "$folder"' EXIT
chmod 755 "$folder" # database servers run as other users
clang-19 -O1 -shared -fPIC -Wall -Werror -o "$folder/random_delays.so" tests/harness/faults/random_delays.c || exit
LD_PRELOAD=$folder/random_delays.so "$@"
