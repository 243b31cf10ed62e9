#!/usr/bin/env bash
# build.sh PRESET TARGET...: configures when needed, builds, shows how far it is, prints the time; compiler errors on failure.
set -euo pipefail
cd "$(dirname "$0")/.."
preset=$1
shift
mkdir -p build
log=build/$preset.log
# Two builds in one tree would overwrite each other's files. `make run` builds in the background, and so does the gate.
exec 9> "build/$preset.lock"
flock -n 9 || { echo "waiting for another build of $preset"; flock 9; }
started=$SECONDS
# The tree `quick` has no preset: quick_edit.py writes its build.ninja.
if [ "$preset" != quick ] && [ CMakePresets.json -nt "build/$preset/build.ninja" ]; then
  # Debian's compilers have the version in their names. Other systems' have not.
  compilers=()
  command -v clang++-19 > /dev/null || compilers=(-DCMAKE_CXX_COMPILER=clang++ -DCMAKE_C_COMPILER=clang)
  cmake --preset "$preset" "${compilers[@]}" > "$log" 2>&1 || { cat "$log"; exit 1; }
fi
python3 -B build_support/stale_outputs.py "build/$preset"

# Reads ninja's lines `[done/all] step`. A terminal gets one line that changes, anything else a line every ten seconds.
show_progress() {
  local line done="" said=$SECONDS pause=10 status
  [ -t 1 ] && pause=1
  while true; do
    status=0
    IFS= read -r -t 1 line || status=$?
    [ "$status" -eq 0 ] || [ "$status" -gt 128 ] || break # neither a line nor a second without one: ninja has ended
    [[ $line =~ ^\[([0-9]+)/([0-9]+)\] ]] && done="${BASH_REMATCH[1]} of ${BASH_REMATCH[2]} steps"
    if [ -n "$done" ] && [ $((SECONDS - said)) -ge "$pause" ]; then
      said=$SECONDS
      if [ -t 1 ]; then printf '\r\033[K'; fi
      printf 'building %s: %s, %s s' "$preset" "$done" $((SECONDS - started))
      if [ ! -t 1 ]; then printf '\n'; fi
    fi
  done
  if [ -t 1 ]; then printf '\r\033[K'; fi
}

jobs=${JOBS:-$(nproc)}
# Huge pages save the compiler most of its page faults, and jemalloc another 5 % of its time.
export GLIBC_TUNABLES=glibc.malloc.hugetlb=1 MALLOC_CONF=thp:always,metadata_thp:always,dirty_decay_ms:-1
jemalloc=$(pkg-config --variable=libdir jemalloc)/libjemalloc.so.2 || true
if [ -f "$jemalloc" ]; then export LD_PRELOAD=$jemalloc; fi
export NINJA_STATUS="[%f/%t] "
export HIGHWATER_CPU_LOG=$PWD/build/$preset/cpu_seconds.txt # cmake/record_cpu.sh
: > "$HIGHWATER_CPU_LOG"
if ! ninja -C "build/$preset" -j "$jobs" "$@" 2>&1 | tee "$log" | show_progress; then
  grep -E -A 12 'error:|FAILED:|undefined reference|undefined symbol' "$log" | head -80
  cp "$log" "build/$preset.failed.log" # a build that waits for the lock overwrites $log
  echo "The $preset build failed; the whole output is in build/$preset.failed.log." >&2
  exit 1
fi
tr , . < "$HIGHWATER_CPU_LOG" | LC_ALL=C awk '{ seconds[$1] += $2 + $3 } END { for (name in seconds) printf "%.0f %s\n", seconds[name], name }' |
  sort -rn | awk '$1 > 0 { total += $1; list = list ", " $2 " " $1 } END { if (total) print "CPU seconds: " total " in all" list }'
targets=$*
[ $# -le 6 ] || targets="$# targets"
echo "built $preset ($targets) in $((SECONDS - started)) s"
