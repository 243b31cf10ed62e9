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

if [ -x "$build/bin/highwater-services" ]; then
  put 755 "$build/bin/highwater-services" "$prefix/bin/highwater-services"
  for script in "$build"/bin/{schema-registry-start,connect-*,ksql*}; do
    link highwater "$prefix/bin/${script##*/}"
    link highwater "$completion/${script##*/}"
  done
  for service in "console:web console" "registry:Schema Registry" "rest:REST proxy" "connect:Connect worker" "sql-server:SQL server" \
    "mirror-maker:MirrorMaker 2"; do
    sed -e "s|@subcommand@|${service%:*}|g" -e "s|@title@|${service#*:}|" "$here/highwater-service.service.in" > "$work/unit"
    fill "$work/unit" "$prefix/lib/systemd/system/highwater-${service%:*}.service"
  done
else
  echo "There is no $build/bin/highwater-services, so the services are not installed; 'make build' builds it."
fi

python3 "$here/man_pages.py" "$build/bin" "$work/man"
for page in "$work"/man/*; do
  if [ -L "$page" ]; then
    link "$(readlink "$page")" "$share/man/man1/${page##*/}"
  else
    put 644 "$page" "$share/man/man1/${page##*/}"
  fi
done

# The libraries that were built. Each has a CMake component of its name.
for component in client serde streams; do
  [ -e "$build/lib/libhighwater_$component.so" ] || continue
  DESTDIR=$destination cmake --install "$build" --component "$component" --prefix "$prefix" > /dev/null
  (cat "$build/install_manifest_$component.txt" && echo) >> "$list"
done

fill "$here/highwater.service" "$prefix/lib/systemd/system/highwater.service"
put 644 "$here/highwater.sysusers" "$prefix/lib/sysusers.d/highwater.conf"
python3 -B "$here/manual.py" "$work/manual"
find "$work/manual" -type f -printf '%P\n' | sort | while read -r document; do
  put 644 "$work/manual/$document" "$share/doc/highwater/$document"
done
find "$here" -path "$here/monitoring/*" -type f ! -name '*.py' ! -name '*.pyc' ! -name '*_test.yml' ! -name 'requirements.txt' | while read -r file; do
  put 644 "$file" "$share/highwater/${file#"$here"/}"
done
for file in "$here"/access/*.yaml; do
  put 644 "$file" "$share/highwater/access/${file##*/}"
done
for sample in "$here"/*.properties; do
  config=$etc/highwater/${sample##*/}
  if [ -e "$destination$config" ]; then
    echo "Keeping the existing $config."
  else
    install -D -m 644 "$sample" "$destination$config"
  fi
done
