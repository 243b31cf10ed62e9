#!/usr/bin/env bash
# enter.sh ROOT COMMAND...: runs the command with ROOT as its root directory, and with this machine's /tmp, /dev, /proc and /sys. The
# working directory stays if ROOT has it.
set -euo pipefail
# shellcheck disable=SC2016
exec unshare --mount bash -ec '
  root=$1
  shift
  mount --bind "$root" "$root"
  for path in /tmp /dev /proc /sys; do mount --rbind "$path" "$root$path"; done
  directory=$PWD
  [ -d "$root$directory" ] || directory=/
  exec chroot "$root" env -C "$directory" PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin "$@"' enter "$@"
