#!/usr/bin/env bash
# base_image.sh PACKAGE...: prints the path of a tar file of a minimal Debian 13 with these packages, for `docker import`. It is made once,
# in the folder BASES (default: build/container).
set -euo pipefail
folder=${BASES:-$(cd "$(dirname "$0")/../../.." && pwd)/build/container}
packages=$(printf '%s\n' "$@" | sort | paste -sd,)
archive=$folder/debian-13-$(cksum <<< "$packages" | cut -d' ' -f1).tar
mkdir -p "$folder"
exec 9> "$archive.lock"
flock 9
if [ ! -e "$archive" ]; then
  root=$(mktemp -d "$folder/root.XXXXXX")
  trap 'rm -rf --one-file-system "$root"' EXIT
  chmod 755 "$root"
  PATH=$PATH:/usr/sbin unshare --mount debootstrap --variant=minbase "--include=$packages" trixie "$root" > "$archive.log" 2>&1 ||
    { tail "$archive.log" >&2; exit 1; }
  # Without sources, a Dockerfile's apt-get needs no network, and succeeds for these packages only.
  : > "$root/etc/apt/sources.list"
  # Debian's slim image lacks these too.
  rm -rf "$root"/var/cache/apt/archives/*.deb "$root"/var/lib/apt/lists/* "$root"/usr/share/{info,locale,man}/*
  find "$root/usr/share/doc" -type f ! -name copyright -delete
  tar -C "$root" --numeric-owner -cf "$archive.new" .
  mv "$archive.new" "$archive"
fi
echo "$archive"
