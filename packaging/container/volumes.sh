# shellcheck shell=bash disable=SC2154
# Chooses and checks the log directories, so that a node never starts empty beside its data.

declare -A mounts # by mount point: "anonymous", "read-only", "tmpfs" or "volume"
# Where this image and the others keep a node's data.
places=("$root"/{tmp/kafka-logs,var/lib/kafka/data,bitnami/kafka/data,var/lib/highwater/data,tmp/kraft-combined-logs})

read_mounts() {
  local source point options rest
  [ -r "$root/proc/self/mountinfo" ] || return 0
  while read -r _ _ _ source point options rest; do
    printf -v point '%b' "${point//\\/\\0}"
    case $point in / | /proc | /proc/* | /sys | /sys/* | /dev | /dev/*) continue ;; esac
    if [[ $options =~ ^ro(,|$) ]]; then
      mounts[$root$point]=read-only
    elif [[ $source =~ /[0-9a-f]{64}/(_data|volumes/[0-9a-f]{64})$ ]]; then
      mounts[$root$point]=anonymous # made by Docker, Podman or containerd for a VOLUME of the image, not by the user
    elif [[ " $rest" == *' - tmpfs '* ]]; then
      mounts[$root$point]=tmpfs
    else
      mounts[$root$point]=volume
    fi
  done < "$root/proc/self/mountinfo"
}

is_mount_point() { [ -n "${mounts[$1]:-}" ]; }

# mount_of PATH: sets $mount to the kind of mount that holds it, or to nothing.
mount_of() {
  local path=$1
  mount=''
  # A mount at /tmp is scratch space for a read-only container.
  while [[ $path == */* && $path != "$root/tmp" && -z $mount ]]; do
    mount=${mounts[$path]:-}
    path=${path%/*}
  done
}

is_on_named_volume() {
  mount_of "$1"
  [[ -n $mount && $mount != anonymous ]]
}

has_logs() {
  local logs=("$1"/*-+([0-9])/0*.log)
  [ ${#logs[@]} -gt 0 ]
}

has_data() { [ -e "$1/meta.properties" ] || has_logs "$1"; }

# read_stored DIRECTORY KEY_PATTERN: sets $stored to a value of its meta.properties, or to nothing.
read_stored() {
  local LC_ALL=C.UTF-8 line
  line=$(grep -sE "^$2=" "$1/meta.properties" | sed -E 's/\r$//; s/\\([=:#! ])/\1/g') || true
  printf -v stored %b "${line#*=}"
}

# Sets $directories to the log directories in $setting. Fails if only the node can tell them.
configured_directories() {
  local list=${setting[log.dirs]:-${setting[log.dir]:-}} directory
  directories=()
  IFS=, read -ra list <<< "$list,${setting[metadata.log.dir]:-}"
  for directory in "${list[@]}"; do
    directory=${directory##+( )}
    directory=${directory%%+( )}
    [[ $directory != *[\\\$\"\']* ]] || return 1
    if [ -n "$directory" ]; then directories+=("$(realpath -ms "$directory")"); fi
  done
}

fail_for_access() {
  local path=$1 directory=$2
  mount_of "$directory"
  [ "$mount" != read-only ] || fail "$directory is on a read-only volume: mount it without 'ro' or 'readOnly'"
  local owner fix
  owner=$(stat -c %u "$path")
  fix="run 'chown -R $(id -u)' on the volume"
  if [ "$mount" = tmpfs ]; then
    fix="mount the tmpfs with '--tmpfs PATH:uid=$(id -u)', or 'tmpfs: PATH:uid=$(id -u)' in Compose"
  elif [[ $owner != 0 && $owner != "$(id -u)" ]]; then fix="run the container as its owner (user: \"$owner\"), or $fix"; fi
  fail "user $(id -u) cannot write to $path, which belongs to user $owner: $fix"
}

check_access() {
  local path=$1
  while [ ! -e "$path" ]; do path=$(dirname "$path"); done
  mount_of "$1"
  [[ $mount != read-only && -w $path && -x $path ]] || fail_for_access "$path" "$1"
  [ "$path" = "$1" ] || return 0
  path=$(find "$1/" -maxdepth 2 -name lost+found -prune -o \( -path '*-[0-9]*' -o -name .lock \) ! -writable -print -quit 2> /dev/null) || true
  [ -z "$path" ] || fail_for_access "$path" "$1"
}

# Sets $filled to the known places that have data, and $strays to this node's data elsewhere on the mounts.
find_data() {
  local place file id=${setting[node.id]:-${setting[broker.id]:-1}}
  filled=() strays=()
  for place in "${places[@]}"; do
    if has_data "$place"; then filled+=("$place"); fi
  done
  [ ${#filled[@]} -eq 0 ] || return 0
  for place in "${places[@]}" "$root"/{bitnami,bitnami/kafka,var/lib/kafka,var/lib/highwater}; do
    if [[ -d $place && ! (-r $place && -x $place) ]]; then
      mount_of "$place"
      [ -z "$mount" ] || fail_for_access "$place" "$place"
    fi
  done
  # A restore needs empty directories, beside the backup and the data that was moved away.
  [ "${step:-}" != restore ] || return 0
  for place in "${!mounts[@]}"; do
    for file in "$place"/{,*/,*/*/}meta.propertie[s]; do
      read_stored "${file%/*}" '(node|broker)\.id'
      if [ "$stored" = "$id" ]; then strays+=("${file%/*}"); fi
    done
  done
}

# choose_directory DEFAULT EARLIER_DEFAULT VARIABLE: for a configuration that names none. EARLIER_DEFAULT is what earlier versions
# of this image used for it.
choose_directory() {
  local place chosen=$1
  find_data
  if has_data "$2"; then
    chosen=$2
    for place in "${filled[@]}"; do
      [ "$place" = "$2" ] || warn "using the data in $2, not that in $place: set $3 to choose"
    done
  elif [ ${#filled[@]} -gt 1 ]; then
    fail "both ${filled[0]} and ${filled[1]} have data: set $3 to the one to use"
  elif [ ${#filled[@]} -eq 1 ]; then
    chosen=${filled[0]}
  elif [ ${#strays[@]} -gt 0 ]; then
    fail "${strays[0]} has this node's data: set $3 to it, or remove it to start empty"
  else
    for place in "$2" "$1" "${places[@]}"; do
      if is_on_named_volume "$place"; then chosen=$place && break; fi
    done
  fi
  put log.dirs "$chosen"
}

refuse_empty_beside_data() {
  local directory
  for directory in "${directories[@]}"; do
    if has_data "$directory"; then return; fi
  done
  find_data
  for directory in "${filled[@]}" "${strays[@]}"; do
    fail "$1 names ${directories[0]}, which is empty, but $directory has data: set $1 to that, or remove it to start empty"
  done
}

# settle_directories DEFAULT EARLIER_DEFAULT VARIABLE
settle_directories() {
  local directory usable=0 is_given=${setting[log.dirs]:-${setting[log.dir]:-}}
  [ -n "$is_given" ] || choose_directory "$@"
  configured_directories || return 0
  # The image has these for new volumes, but `restore` and Apache Kafka allow none inside a log directory.
  for directory in "${directories[@]}"; do
    case $directory in "$root"/@(var/lib/highwater|var/lib/kafka|bitnami/kafka)) rmdir "$directory"/data{,-services} 2> /dev/null || true ;; esac
  done
  # With several disks, the node decides whether it can do without one.
  for directory in "${directories[@]}"; do
    if (check_access "$directory"); then usable=1; fi
  done
  [ $usable = 1 ] || exit 78
  [ -z "$is_given" ] || refuse_empty_beside_data "$3"
  for directory in "${directories[@]}"; do
    is_on_named_volume "$directory" || warn_of_loss "$directory" "its data" "$3"
  done
}

# warn_of_loss DIRECTORY CONTENT [VARIABLE]. A new volume is writable only where the image has a directory.
warn_of_loss() {
  local remedy="mount one at $root/var/lib/highwater, and set ${3:-} to $root/var/lib/highwater/data"
  if [[ " ${places[*]} " == *" $1 "* ]]; then remedy='mount one there'; fi
  case $1 in "$root"/var/lib/highwater?(/*)) remedy="mount one at $root/var/lib/highwater" ;; esac
  # The node's volume must stay where it is.
  if [[ $1 == *-services && " ${places[*]} " == *" ${1%-services} "* ]]; then remedy='mount a separate one there'; fi
  warn "$1 is not on a named volume, so $2 can be lost with the container: $remedy"
}
