#!/bin/sh
# with_product.sh BIN COMMAND...: runs a black box against BIN/highwater, or against the programs of the component that is tested alone.
export HIGHWATER="${HIGHWATER_COMPONENT_BIN:-$1}/highwater"
shift
exec "$@"
