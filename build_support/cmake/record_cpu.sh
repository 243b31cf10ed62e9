#!/usr/bin/env bash
# record_cpu.sh COMMAND...: runs a compiler or linker. Under build.sh, appends `COMPONENT USER_SECONDS SYSTEM_SECONDS FILE` to a log.
[ -n "${HIGHWATER_CPU_LOG:-}" ] || exec "$@"
[[ $* =~ \ -o\ ([^ ]+) ]]
output=${BASH_REMATCH[1]#src/}
case $output in
  CMakeFiles/precompiled_*) component=headers ;;
  *_test.dir/*) component=tests ;;
  */CMakeFiles/*) component=${output%%/*} ;;
  objects/*) component=module ;;
  *) component=linking ;;
esac
TIMEFORMAT="$component %U %S ${output##*/}"
{ time "$@" 2>&3; } 3>&2 2>> "$HIGHWATER_CPU_LOG"
