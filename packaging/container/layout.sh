#!/usr/bin/env bash
# layout.sh [ROOT]: creates the directories and scripts of Apache's, Confluent's and Bitnami's images, which compose files and
# Testcontainers use in volumes, commands and health checks. The Dockerfile sets their owners.
set -euo pipefail
here=$(dirname "$(realpath "$0")")
entry=$(printf %q "${here%/*}/container-entrypoint.sh")
root=${1:-}

link() {
  mkdir -p "$root${2%/*}/"
  ln -sfn "$1" "$root$2"
}

# script PATH LINE...
script() {
  mkdir -p "$root${1%/*}/"
  printf '%s\n' '#!/bin/bash' "${@:2}" > "$root$1"
  chmod 755 "$root$1"
}

# A new volume gets the owner of the directory that it covers, so each that we suggest must exist.
mkdir -p "$root"/{var/lib/highwater,var/lib/kafka,bitnami/kafka}/data{,-services}
mkdir -p "$root"/{bitnami/kafka/config,mnt/shared/config,etc/kafka/secrets,home/appuser,usr/bin,opt/kafka/config}
# Writable for any user that the container may run as.
for directory in /opt/bitnami/kafka/config /tmp/{kafka-logs,kraft-combined-logs}{,-services}; do
  mkdir -p "$root$directory"
  chmod 1777 "$root$directory"
done
chmod 777 "$root/opt/kafka/config"
install -m 666 -t "$root/opt/kafka/config" "$here"/samples/*.properties

# The working directory is that of Confluent's images. Apache's and Bitnami's is /, so paths that are relative to it work too.
for name in bin bitnami entrypoint.sh etc mnt opt run.sh tmp usr var; do link "$root/$name" /home/appuser/$name; done

for program in "$root"/opt/highwater/bin/*; do
  if [ -e "$program" ]; then link "$program" "/usr/bin/${program##*/}"; fi
done
for name in cub dub ub; do link "$here/cub" /usr/bin/$name; done
link "$root/opt/highwater/bin" /opt/kafka/bin
link "$root/opt/highwater/bin" /opt/bitnami/kafka/bin

generated=$root/opt/kafka/config
link "$generated/server.properties" /etc/kafka/kafka.properties
link "$generated/server.properties" /opt/bitnami/kafka/config/server.properties
link "$generated/registry.properties" /etc/schema-registry/schema-registry.properties
link "$generated/rest.properties" /etc/kafka-rest/kafka-rest.properties
link "$generated/connect.properties" /etc/kafka-connect/kafka-connect.properties
link "$generated/sql-server.properties" /etc/ksqldb-server/ksqldb-server.properties

# Apache's `launch` does all the work, so the scripts that are sourced before it are empty.
for name in /etc/kafka/docker/{run,launch} /opt/bitnami/scripts/{kafka,schema-registry}/run.sh /run.sh /usr/bin/docker/run; do
  script "$name" "exec $entry \"\$@\""
done
for name in /etc/kafka/docker/{configure,configureDefaults,bash-config} /etc/confluent/docker/configureDefaults; do script "$name"; done
for name in /opt/bitnami/scripts/{kafka,schema-registry}/entrypoint.sh /entrypoint.sh; do script "$name" 'exec "$@"'; done
script /opt/bitnami/scripts/kafka/setup.sh "exec $entry --configure"

# Users edit these, and append commands to them.
confluent=/etc/confluent/docker
script $confluent/bash-config 'set -e'
script $confluent/configure 'set -e' "$entry --configure"
script $confluent/ensure 'set -e' "$entry --ensure"
script $confluent/launch "exec $entry --launch"
script $confluent/healthcheck.sh "exec $entry --health"
# shellcheck disable=SC2016
script $confluent/run 'set -e' "trap 'exit 143' TERM" "trap 'exit 130' INT" 'for variable in "$@"; do export "$variable"; done' \
  "$root$confluent/configure" "$root$confluent/ensure" "exec $root$confluent/launch"
script /usr/bin/confluent-hub 'echo "confluent-hub $*: no effect, because Java plug-ins cannot be loaded; GET /connector-plugins lists the built-in connectors" >&2'
