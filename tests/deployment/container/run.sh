#!/usr/bin/env bash
# run.sh [NAME...]: runs this folder's NAME_test.py, or all of them, on a Docker engine of their own. engine.sh names further variables.
#   COMPOSE  a folder of compose files to run too (compose_files.py)
set -euo pipefail
cd "$(dirname "$0")/../../.."
here=tests/deployment/container
package=${here//\//.}

if [ "${1:-}" = --inside ]; then
  status=0
  python3 -B -m unittest -v "${@:2}" || status=1
  if [ -n "${COMPOSE:-}" ]; then
    python3 -B -m $package.compose_files "$COMPOSE" || status=1
  else
    echo "public compose files: NOT RUN, set COMPOSE"
  fi
  exit $status
fi

files=("$here"/*_test.py)
if [ $# -gt 0 ]; then mapfile -t files < <(printf "$here/%s_test.py\n" "$@"); fi
BEFORE="python3 -B -m $package.peers" exec $here/engine.sh $here/run.sh --inside "${files[@]}"
