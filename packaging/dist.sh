#!/usr/bin/env bash
# dist.sh BUILD OUTPUT: makes the folder OUTPUT/highwater, which runs from anywhere and needs only glibc 2.28, and its archive
# OUTPUT/highwater-VERSION-linux-ARCH.tar.gz with a checksum. BUILD is a tree that was built on Debian.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
build=$(realpath "$1")
mkdir -p "$2"
output=$(realpath "$2")
version=$("$here/version.sh")
name=highwater-$version-linux-$(uname -m)
root=$output/highwater
programs=("$root/bin/highwater" "$root/bin/highwater-services")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

copy_product() {
  "$here/install.sh" "$build" /usr "$work/installed"
  local installed=$work/installed/usr
  mkdir -p "$root/share"
  mv "$installed/bin" "$root/bin"
  mv "$installed"/share/{man,bash-completion,zsh} "$installed/share/highwater/monitoring" "$root/share"
  mv "$installed/share/doc/highwater" "$root/docs"
  rm "$root"/docs/{README,CHANGELOG,SECURITY}.md
  python3 -B "$here/manual.py" --archive "$root"
  # Our functions keep their symbols, for crash reports. Those of libraries' templates and of type information are a quarter of a program.
  strip --strip-debug --wildcard --strip-symbol={'_Z'{N,NK,ZN,}St,'_ZN'{,K}9__gnu_cxx,_ZN3fmt,_ZN5boost,'_ZT[SIV]',GCC_except_table,.L}'*' "${programs[@]}"
  cp -rL "$here/helm" "$root/share"
  cp -rL /usr/share/zoneinfo "$root/share"
  rm -rf "$root"/share/zoneinfo/{posix,right,localtime}
}

# The samples are those of the package, without what needs its directories or systemd.
copy_configuration() {
  mkdir "$root/config"
  local sample
  for sample in "$here"/*.properties; do
    sed -e '/^#.*[cC]hange.*systemctl restart/d' -e 's/: systemctl enable --now [a-z-]*//' \
      -e 's|/usr/share/doc/highwater or in the source tree|docs|' -e 's|/etc/highwater/|config/|' \
      -e 's|The user highwater must own them\.|A relative path starts at the working directory.|' \
      -e 's|/var/lib/highwater-sql-server|the working directory|' \
      -e 's|=/var/lib/highwater/data|=data|' -e 's|=/var/lib/highwater-connect/|=connect/|' "$sample" > "$root/config/${sample##*/}"
  done
  ln -s connect.properties "$root/config/connect-distributed.properties"
  ln -s mirror-maker.properties "$root/config/connect-mirror-maker.properties"
}

# Prints the paths of all libraries that the product links or loads, except those of glibc.
needed_libraries() {
  local folder loaded
  folder=$(pkg-config --variable=libdir libcurl)
  loaded=("$folder/libcurl.so.4" "$folder/libgssapi_krb5.so.2" "$folder/$(patchelf --print-soname "$folder/libldap.so")")
  {
    printf '%s\n' "${loaded[@]}"
    ldd "$build/bin/highwater" "$build/bin/highwater-services" "${loaded[@]}" | awk '$2 == "=>" { print $3 }'
  } | grep -vE '/(ld-linux[^/]*|lib(c|m|dl|rt|pthread|resolv|util|anl)\.so\.[0-9]+)$' | sort -u
}

package_of() {
  local path found
  path=$(realpath "$1")
  # dpkg knows some files by their paths from before /lib became a link into /usr.
  found=$(dpkg-query -S "$path" 2> /dev/null || dpkg-query -S "${path#/usr}")
  echo "${found%%:*}"
}

copy_libraries() {
  local library legacy
  legacy=$(pkg-config --variable=modulesdir libcrypto)/legacy.so # decrypts older key stores
  install -D -m 644 "$legacy" "$root/lib/ossl-modules/legacy.so"
  package_of "$legacy" > "$work/packages"
  # The default login of MySQL 8 is one of these plug-ins.
  install -D -m 644 -t "$root/lib/libmariadb3/plugin" "$(pkg-config --variable=libdir libmariadb)"/libmariadb3/plugin/*.so
  needed_libraries > "$work/libraries"
  while read -r library; do
    install -m 644 "$library" "$root/lib/${library##*/}"
    package_of "$library" >> "$work/packages"
  done < "$work/libraries"
}

# Lets the programs run with glibc 2.28. They still use the system's glibc, with its name services and its security fixes. If the
# building system is too new for that, the archive needs that system's version.
support_old_glibc() {
  local start=libhighwater_start.so fallbacks=libhighwater_fallbacks.so folder files status=0
  folder=$(pkg-config --variable=libdir libcurl)
  local compile=("$(command -v clang-19 || command -v clang)" -O2 -Wall -Wextra -Werror -shared -fPIC)
  "${compile[@]}" -o "$root/lib/$fallbacks" "$here/glibc/fallbacks.c"
  "${compile[@]}" -o "$root/lib/$start" "$here/glibc/start.c"
  mapfile -t files < <(find "$root/lib" -type f)
  python3 -B "$here/glibc/retarget.py" "$folder" "$root/lib/$fallbacks" "${programs[@]}" "${files[@]}" || status=$?
  if [ $status -eq 3 ]; then
    if dpkg --compare-versions "$(getconf GNU_LIBC_VERSION | cut -d' ' -f2)" le 2.36; then
      echo "An archive from Debian 12 must run with glibc 2.28: add these functions to packaging/glibc/fallbacks.c." >&2
      exit 1
    fi
    rm "$root/lib/$start" "$root/lib/$fallbacks"
    return
  fi
  [ $status -eq 0 ]
  # The loader searches breadth-first, so the fallbacks come after libc. An old glibc has the moved functions in these libraries.
  patchelf --add-needed "$fallbacks" "$root/lib/$start"
  patchelf --add-needed "$start" --add-needed libpthread.so.0 --add-needed libdl.so.2 --add-needed librt.so.1 \
    --add-needed libresolv.so.2 "${programs[@]}"
}

set_search_paths() {
  local library
  # Unlike RUNPATH, RPATH holds for the libraries' own dependencies, and takes precedence over LD_LIBRARY_PATH.
  # shellcheck disable=SC2016
  patchelf --force-rpath --set-rpath '$ORIGIN/../lib' "${programs[@]}"
  for library in "$root"/lib/*.so*; do
    if [ -n "$(patchelf --print-rpath "$library")" ]; then patchelf --remove-rpath "$library"; fi
  done
}

copy_licenses() {
  local package
  mkdir "$root/licenses"
  # What is compiled into the programs, and the time zones.
  printf '%s\n' libboost-dev libcli11-dev nlohmann-json3-dev node-chart.js node-react node-react-dom node-scheduler tzdata >> "$work/packages"
  package_of /usr/include/boost/version.hpp >> "$work/packages"
  {
    echo "The Debian packages whose files this archive contains. 'apt-get source SOURCE=VERSION' gets their source code."
    echo "Where a license refers to /usr/share/common-licenses, see common-licenses here."
    printf '\npackage source version\n'
    sort -u "$work/packages" | while read -r package; do
      cp -L "/usr/share/doc/$package/copyright" "$root/licenses/$package.txt"
      dpkg-query -W -f '${Package} ${source:Package} ${source:Version}\n' "$package" | sort -u
    done
  } > "$root/licenses/README"
  cp -rL /usr/share/common-licenses "$root/licenses"
}

rm -rf "$root"
mkdir "$root"
copy_product
copy_configuration
copy_libraries
support_old_glibc
set_search_paths
copy_licenses
(cd "$root" && find . -type f -printf '%P\0' | sort -z | xargs -0 sha256sum) > "$work/SHA256SUMS"
mv "$work/SHA256SUMS" "$root"
chmod -R u=rwX,go=rX "$root"

rm -f "$output"/highwater-*.tar.gz "$output"/highwater-*.tar.gz.sha256
tar -C "$output" --sort=name --owner=0 --group=0 --numeric-owner --transform "s|^highwater|$name|SH" --hard-dereference \
  -czf "$output/$name.tar.gz" highwater
(cd "$output" && sha256sum "$name.tar.gz" > "$name.tar.gz.sha256")
glibc=$(find "$root/bin" "$root/lib" -type f -exec readelf -V {} + | grep -oP 'Name: GLIBC_\K[0-9.]+' | sort -Vu | tail -n 1)
echo "built $2/$name.tar.gz, for glibc $glibc or later"
