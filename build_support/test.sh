#!/usr/bin/env bash
# test.sh [NAME]: builds the release tree and runs every unit test, the simulator's gate, the guards and the black boxes.
# With NAME (a module such as engine/log/storage, or a black box such as kcat), builds and runs that test alone.
set -euo pipefail
cd "$(dirname "$0")/.."
source build_support/gate/phases.sh
# Black boxes spend most of their time waiting, so more tests run than there are cores.
jobs=$((${JOBS:-$(nproc)} + 2))
status=0

test_one() {
  local known name targets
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
  labelled() { grep -q "Test *#" <<< "$(ctest --test-dir build/release -N -R "^$name\$" -L "$1")"; }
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
  build_support/build.sh release "${targets[@]}"
  run_ctest release one -R "^$name\$" || status=1
  report_skips build/release/one.xml || status=1
}

# The other tests are compiled in the time that the first ones leave idle.
test_all() {
  phase "product build (make test)" build_support/build.sh release highwater highwater-services
  in_background phase "test build (background)" nice build_support/build.sh release all blackbox_programs > build/test_build.log 2>&1
  phase "tests of the product alone" run_ctest release first -L product_only -j $jobs || status=1
  wait "$background" || { cat build/test_build.log; exit 1; }
  tail -n 2 build/test_build.log
  phase "other tests" run_ctest release second -LE 'product_only|link' -j $jobs || status=1
  report_skips build/release/{first,second}.xml || status=1
}

if [ -n "${1:-}" ]; then test_one "$1"; else test_all; fi
echo "make test $([ $status -eq 0 ] && echo passed || echo FAILED) in $SECONDS s"
exit $status
