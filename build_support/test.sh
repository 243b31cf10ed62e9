#!/usr/bin/env bash
# test.sh [NAME]: builds the release tree and runs every unit test, the simulator's gate, the guards and the black boxes.
# With NAME (a module such as engine/log/storage, or a black box such as kcat), builds and runs that test alone.
set -euo pipefail
cd "$(dirname "$0")/.."
started=$SECONDS
jobs=${JOBS:-$(nproc)}
targets=(all flood)
selection=()

if [ -n "${1:-}" ]; then
  build_support/build.sh release generated
  known=$(ctest --test-dir build/release -N | sed -n 's/^ *Test *#[0-9]*: //p')
  name=${1%/}
  name=${name#src/}
  name=${name//\//_}
  # A module of the engine may be named without its group: engine/storage is engine/log/storage.
  if [[ $name == engine_* ]] && ! grep -qxF -e "$name" <<< "$known"; then
    name=$(grep -m 1 -x -e "engine_[a-z]*_${name#engine_}" <<< "$known" || echo "$name")
  fi
  grep -qxF -e "$name" <<< "$known" || name=blackbox_$name
  if ! grep -qxF -e "$name" <<< "$known"; then
    printf 'There is no test named %s. The tests are:\n%s\n' "$1" "$(sort <<< "$known" | xargs | fold -s -w 120)" >&2
    exit 2
  fi
  selection=(-R "^$name\$")
  labelled() { grep -q "Test *#" <<< "$(ctest --test-dir build/release -N "${selection[@]}" -L "$1")"; }
  if labelled blackbox; then
    targets=(blackbox_programs)
  elif labelled guard; then
    targets=(generated)
  else
    case $name in
      sim_seeds) targets=(highwater_sim) ;;
      sim_checkers) targets=(sim_test) ;;
      *_fuzz) targets=("$name") ;;
      *) targets=("${name}_test") ;;
    esac
  fi
fi

build_support/build.sh release "${targets[@]}"
status=0
# Black boxes spend most of their time waiting, so more tests run than there are cores.
ctest --test-dir build/release "${selection[@]}" -j $((jobs + 2)) --output-on-failure --no-tests=error || status=1
echo "make test took $((SECONDS - started)) s"
exit $status
