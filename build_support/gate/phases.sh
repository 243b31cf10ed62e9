# shellcheck shell=bash
# Functions for the scripts of the gate. They expect the root of the tree as the working directory.

# phase TITLE COMMAND...: runs the command and prints its time. With HIGHWATER_PHASES, also appends that line to this file.
phase() {
  local title=$1 started=$SECONDS status=0
  shift
  "$@" || status=$?
  printf 'phase %-28s %5d s%s\n' "$title" $((SECONDS - started)) "$([ $status -eq 0 ] || echo '  FAILED')" |
    tee -a "${HIGHWATER_PHASES:-/dev/null}"
  return $status
}

# run_ctest PRESET NAME OPTION...: keeps the whole output of each test in build/PRESET/NAME.xml, for report_skips.
run_ctest() {
  local report=$PWD/build/$1/$2.xml tree=build/$1
  shift 2
  rm -f "$report"
  ctest --test-dir "$tree" --output-on-failure --no-tests=error --output-junit "$report" --test-output-size-passed 100000000 "$@"
}

report_skips() { python3 -B build_support/gate/skips.py "$@"; }

# in_background COMMAND...: starts it in a process group of its own, which ends with this shell. $background is its process id.
in_background() {
  set -m
  "$@" < /dev/null &
  background=$!
  set +m
  trap 'kill -- -$background 2> /dev/null || true' EXIT
}
