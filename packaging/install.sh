#!/usr/bin/env bash
# install.sh BUILD PREFIX [DESTDIR]: puts the built program and what belongs to it below DESTDIR/PREFIX, and a list of the files
# into PREFIX/share/highwater/installed, by which `make uninstall` finds them. A configuration that is there stays as it is.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
build=$1
prefix=${2%/}
destination=${3:-}
etc=$prefix/etc
[ "$prefix" = /usr ] && etc=/etc
share=$prefix/share
list=$destination$share/highwater/installed

if [ ! -x "$build/bin/highwater" ]; then
  echo "There is no $build/bin/highwater yet: run 'make build' first, as yourself." >&2
  exit 1
fi
install -d "$(dirname "$list")"
: > "$list"

# put MODE SOURCE TARGET, the target without DESTDIR
put() {
  install -D -m "$1" "$2" "$destination$3"
  echo "$3" >> "$list"
}
# link NAME TARGET
link() {
  mkdir -p "$(dirname "$destination$2")"
  ln -sfn "$1" "$destination$2"
  echo "$2" >> "$list"
}
# fill SOURCE TARGET: with the places of this installation
fill() {
  sed -e "s|@bin@|$prefix/bin|g" -e "s|@etc@|$etc|g" "$1" > "$work/filled"
  put 644 "$work/filled" "$2"
}

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

put 755 "$build/bin/highwater" "$prefix/bin/highwater"
completion=$share/bash-completion/completions
put 644 "$here/completion.bash" "$completion/highwater"
put 644 "$here/completion.zsh" "$share/zsh/site-functions/_highwater"
for tool in "$build"/bin/kafka-*; do
  link highwater "$prefix/bin/${tool##*/}"
  link highwater "$completion/${tool##*/}"
done

python3 "$here/man_pages.py" "$build/bin" "$work/man"
for page in "$work"/man/*; do
  if [ -L "$page" ]; then
    link "$(readlink "$page")" "$share/man/man1/${page##*/}"
  else
    put 644 "$page" "$share/man/man1/${page##*/}"
  fi
done

# The client library, where it was built too.
if [ -e "$build/lib/libhighwater_client.so" ]; then
  DESTDIR=$destination cmake --install "$build" --component client --prefix "$prefix" > /dev/null
  (cat "$build/install_manifest_client.txt" && echo) >> "$list"
fi

fill "$here/highwater.service" "$prefix/lib/systemd/system/highwater.service"
put 644 "$here/highwater.sysusers" "$prefix/lib/sysusers.d/highwater.conf"
for document in README.md docs/{authentication,authorization,client,compatibility,configuration,installation,operations,performance,security,takeover,tools}.md; do
  put 644 "$here/../$document" "$share/doc/highwater/${document##*/}"
done
if [ -e "$destination$etc/highwater/server.properties" ]; then
  echo "$etc/highwater/server.properties stays as it is."
else
  install -D -m 644 "$here/server.properties" "$destination$etc/highwater/server.properties"
fi
