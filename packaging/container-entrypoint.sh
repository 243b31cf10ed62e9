#!/usr/bin/env bash
# Entry point of the container. Without arguments it starts the node or the service that the variables and mounts describe
# (docs/install/containers.md). Tests set HIGHWATER_CONTAINER_ROOT to relocate the paths.
# shellcheck source-path=SCRIPTDIR/container
set -euo pipefail
shopt -s extglob nullglob
# Process 1 ignores signals that it does not handle.
trap 'exit 143' TERM
trap 'exit 130' INT
root=${HIGHWATER_CONTAINER_ROOT:-}
parts=$(dirname "$(realpath "${BASH_SOURCE[0]}")")/container
source "$parts/settings.sh"
source "$parts/volumes.sh"
source "$parts/bitnami.sh"
source "$parts/node.sh"
source "$parts/services.sh"
source "$parts/health.sh"

# configure, ensure and launch are the steps of Confluent's images. Users' scripts run them as separate processes.
configure() {
  if [ "$role" = node ]; then configure_node; else configure_service "$role"; fi
}

ensure() {
  [ "$role" = node ] || return 0
  load_node
  check_cluster_id
  check_metadata_log
}

launch() {
  if [ "$role" = node ]; then launch_node; fi
  explain_wrong_address "$role" > /dev/null &
  launch_service "$role"
}

start() {
  local script
  # A script that is mounted over one of Confluent's takes its place, and may call the entry point again.
  for script in "$root"/etc/confluent/docker/{run,configure,ensure,launch}; do
    if is_mount_point "$script" && [ -z "${HIGHWATER_IN_SCRIPT:-}" ]; then HIGHWATER_IN_SCRIPT=1 exec "${script%/*}/run"; fi
  done
  configure
  if [ "$role" = node ] && is_development_node; then launch_development_node; fi
  ensure
  launch
}

run_with_node_configuration() {
  [[ " $* " != *" "@(-c*|--config*|--verify|-h|--help)" "* ]] || exec highwater "$@"
  step=$1
  configure_node
  exec highwater "$@" -c "$config"
}

# Paths that are relative to / also work in the working directory (container/layout.sh). This adds those of the user's mounts.
link_mounts() {
  local point name
  [[ $PWD == "$root/home/appuser" && -w . ]] && ! is_on_named_volume "$PWD" || return 0
  for point in "${!mounts[@]}"; do
    name=${point#"$root"/}
    name=${name%%/*}
    [[ -e $name || -L $name ]] || ln -s "$root/$name" "$name" || true
  done
}

# Unless it is told where its data is, `dev` keeps it on the image's volume, and serves the published ports.
run_development_node() {
  local options=()
  if [[ $PWD == "$root/home/appuser" && ! -e highwater-data && " $* " != *" --data"[\ =]* ]]; then
    [ $# -gt 1 ] || { step=start && role=node && start; }
    options=(--data "$root/var/lib/highwater/data")
    [[ " $* " == *" --listen"[\ =]* ]] || options+=(--listen 0.0.0.0)
  fi
  exec highwater "$@" "${options[@]}"
}

# NAME=VALUE arguments are variables, as for the run scripts of the other images.
while [[ ${1:-} =~ ^[A-Z][A-Z0-9_]*= ]]; do
  export "${1?}"
  shift
done
read_variables
read_mounts
[ "${1:-}" = --health ] || link_mounts

case ${1:-} in
  '' | --configure | --ensure | --launch)
    step=${1:-start}
    choose_role
    "${step#--}"
    ;;
  --health) check_health ;;
  console | registry | rest | connect | sql-server) run_service "$@" ;;
  dev) run_development_node "$@" ;;
  backup | restore | accept-loss) run_with_node_configuration "$@" ;;
  groups | init | -*) exec highwater "$@" ;; # not the programs of these names
  *)
    note_service_script "$@"
    if [[ $1 == */* ]] || type -P "$1" > /dev/null; then exec "$@"; fi
    exec highwater "$@"
    ;;
esac
