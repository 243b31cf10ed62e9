# shellcheck shell=bash disable=SC2154,SC2034
# A broker or controller from the variables and mounts of apache/kafka and confluentinc/cp-kafka.

default_cluster_id=5L6g3nShT-eMCtK--X86sw # that of Apache's image
format_options=()
is_default_node=''

# secret VARIABLE KEY: sets a location to the file that the variable names, or a password to its content.
secret() {
  [ -n "${variables[$1]:-}" ] || return 0
  local value=$root/etc/kafka/secrets/${variables[$1]}
  require_file "$1" "$value"
  if [[ $2 == *.password ]]; then
    value=$(tr -d '\r' < "$value")
    value=${value#$'\xef\xbb\xbf'}
  fi
  put_text "$2" "$value"
}

# link_files FROM TO: the other images copy mounted files. With links, a renewed certificate is seen.
link_files() {
  local file
  for file in "$1"/!(server.properties); do
    [ ! -e "$2/${file##*/}" ] || cmp -s "$2/${file##*/}" "$parts/samples/${file##*/}" || continue
    ln -sfn "$file" "$2" || warn "$file is not available in $2"
  done
}

put_apache_settings() {
  local name
  for name in "${names[@]}"; do
    is_for_the_jvm "$name" KAFKA_ && continue
    case $name in
      KAFKA_SSL_*_FILENAME | KAFKA_SSL_*_CREDENTIALS | KAFKA_REST_*) ;;
      KAFKA_CFG_* | KAFKA_KRAFT_CLUSTER_ID) warn "$name has no effect: KAFKA_PROCESS_ROLES selects the variables of Apache's image" ;;
      KAFKA_INITIAL_CONTROLLERS)
        [ -z "${variables[KAFKA_CONTROLLER_QUORUM_VOTERS]:-}" ] || warn "$name has no effect beside KAFKA_CONTROLLER_QUORUM_VOTERS"
        ;;
      KAFKA_CLUSTER_ID) warn "$name has no effect: set CLUSTER_ID" ;;
      KAFKA_*)
        [[ $name == KAFKA_@(?(ADVERTISED_)LISTENERS|PROCESS_ROLES) && -z ${variables[$name]} ]] && continue
        # Testcontainers for .NET ends the list with a comma.
        if [ "$name" = KAFKA_ADVERTISED_LISTENERS ]; then variables[$name]=${variables[$name]%,}; fi
        key_of "${name#KAFKA_}"
        put "$key" "${variables[$name]}"
        ;;
    esac
  done
  if [[ -n ${variables[KAFKA_ADVERTISED_LISTENERS]:-} && -z ${variables[KAFKA_LISTENERS]:-} ]]; then
    listen_as_advertised "${variables[KAFKA_ADVERTISED_LISTENERS]}"
  fi
  secret KAFKA_SSL_KEYSTORE_FILENAME ssl.keystore.location
  secret KAFKA_SSL_KEYSTORE_CREDENTIALS ssl.keystore.password
  secret KAFKA_SSL_KEY_CREDENTIALS ssl.key.password
  secret KAFKA_SSL_TRUSTSTORE_FILENAME ssl.truststore.location
  secret KAFKA_SSL_TRUSTSTORE_CREDENTIALS ssl.truststore.password
}

listen_as_advertised() {
  local listener port
  put listeners "$(sed -E 's|://[^,]*:|://0.0.0.0:|g' <<< "$1")"
  for listener in ${1//,/ }; do
    port=${listener##*:}
    [[ $listener == *://@(localhost|host.docker.internal|+([0-9.])):* && $port != 9092 ]] || continue
    warn "the node listens on port $port in the container, because it advertises $listener: publish it as $port:$port, not $port:9092"
  done
}

# Internal topics need three brokers by default. A cluster with fewer controllers may have fewer.
put_small_cluster_defaults() {
  local key controllers
  local list=${setting[controller.quorum.voters]:-${setting[controller.quorum.bootstrap.servers]:-localhost}}
  read -ra controllers <<< "${list//,/ }"
  [ ${#controllers[@]} -lt 3 ] || return 0
  for key in offsets.topic transaction.state.log share.coordinator.state.topic; do
    put_default "$key.replication.factor" 1
  done
  for key in transaction.state.log share.coordinator.state.topic; do put_default "$key.min.isr" 1; done
}

# Completes the settings to a cluster of one node.
put_default_node() {
  local id=${setting[node.id]:-${setting[broker.id]:-1}} name=${setting[controller.listener.names]:-CONTROLLER} port=9093
  put_default process.roles broker,controller
  put_default node.id "$id"
  put_default controller.listener.names "$name"
  [ -n "${setting[listeners]+set}" ] || listen_as_advertised "${setting[advertised.listeners]:-PLAINTEXT://:9092}"
  local listeners=${setting[listeners]} own="(^|,) *$name://[^,]*:([0-9]+)" voter="(^|,) *$id@[^,]*:([0-9]+)"
  if [[ $listeners =~ $own ]]; then
    port=${BASH_REMATCH[2]}
  elif [[ ${setting[controller.quorum.voters]:-} =~ $voter ]]; then
    put listeners "$listeners,$name://:${BASH_REMATCH[2]}"
  else
    while [[ $listeners, == *:$port,* ]]; do port=$((port + 1)); done
    put listeners "$listeners,$name://localhost:$port"
  fi
  [ -n "${setting[controller.quorum.bootstrap.servers]:-}" ] || put_default controller.quorum.voters "$id@localhost:$port"
  if [ "$listeners" = PLAINTEXT://0.0.0.0:9092 ]; then put_default advertised.listeners PLAINTEXT://localhost:9092; fi
  local map=${setting[listener.security.protocol.map]:-PLAINTEXT:PLAINTEXT,PLAINTEXT_HOST:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT,SASL_SSL:SASL_SSL}
  [[ ,${map// /} == *,$name:* ]] || map+=,$name:PLAINTEXT
  put listener.security.protocol.map "$map"
  put_small_cluster_defaults
}

# That of the listener between brokers, or else of the first.
own_address() {
  local list=${setting[advertised.listeners]:-${setting[listeners]:-}} pattern="${setting[inter.broker.listener.name]:-}://([^,]*)"
  if [[ $list =~ $pattern ]]; then echo "${BASH_REMATCH[1]/#:/localhost:}"; else echo localhost:9092; fi
}

configure_node() {
  local file mounted='' place=$root/var/lib/kafka/data earlier=$root/tmp/kafka-logs variable=KAFKA_LOG_DIRS
  config_path server
  if [ "$config" != "$generated/server.properties" ]; then mounted=$generated/server.properties; fi
  for file in "$root/mnt/shared/config" "$bitnami_mounted"; do
    if [ -e "$file/server.properties" ]; then mounted=$file/server.properties; fi
  done
  [ -z "$mounted" ] || put_file "$mounted"
  link_files "$root/mnt/shared/config" "$generated"
  if is_bitnami; then
    put_bitnami_settings "$mounted"
    place=$root/bitnami/kafka/data earlier=$place variable=KAFKA_CFG_LOG_DIRS
  else
    put_apache_settings
  fi
  if [ -z "${setting[process.roles]:-}" ]; then
    if [ -n "${setting[zookeeper.connect]:-}" ]; then
      find_variable '^KAFKA_.*ZOOKEEPER_CONNECT$' || found=zookeeper.connect
      fail "$found cannot be honoured, because there is no ZooKeeper: remove it for a new cluster, or migrate to KRaft first"
    fi
    if [ -z "$mounted" ]; then
      is_default_node=yes
      given_keys=("${!setting[@]}")
      put_default_node
      if ! is_bitnami; then place=$root/var/lib/highwater/data earlier=$place; fi
    fi
  elif [[ -z $mounted${setting[controller.listener.names]:-} && ${setting[process.roles]} == *,* ]]; then
    put_default_node # only confluentinc/confluent-local starts like this, because it has these defaults
  fi
  settle_directories "$place" "$earlier" $variable
  write_config
  if has_rest_proxy; then
    (configure_rest_proxy "$(own_address)")
  elif find_variable ^KAFKA_REST_; then
    warn "$found has no effect without KAFKA_REST_BOOTSTRAP_SERVERS"
  fi
  rm -f "$service_listeners"
}

# Whether `highwater dev` can be the node: no variable changes how it is reached, and its data does not expect a static quorum.
# Its settings are arguments, which every user of the host can see, so none may be a secret.
is_development_node() {
  local key pattern='listener|controller|^(node|broker)\.id$|log\.dir|sasl|ssl|security|authorizer|password|provider|secret|token|^confluent'
  local name cause=''
  [ -n "$is_default_node" ] && ! has_rest_proxy || return 1
  if has_data "${setting[log.dirs]}" && ! grep -qsE '"data_version" *: *1' "${setting[log.dirs]}/__cluster_metadata-0/quorum-state"; then
    cause="the static quorum in ${setting[log.dirs]}"
  fi
  if is_bitnami && find_variable "$bitnami_variables"; then cause=$found; fi
  if [ -n "${variables[CLUSTER_ID]:-}" ]; then cause=CLUSTER_ID; fi
  for name in "${names[@]}"; do
    key_of "${name#KAFKA_}"
    [[ $name == KAFKA_* && " ${given_keys[*]} " == *" $key "* ]] || continue
    if [[ $key =~ $pattern || ${setting[$key]} == *\\* ]]; then cause=$name && break; fi
  done
  for key in "${given_keys[@]}"; do
    if [[ $key =~ $pattern ]]; then cause=${cause:-$key}; fi
  done
  [ -n "$cause" ] || return 0
  warn "because of $cause, the node runs without the console and the other services: start them in containers of their own"
  return 1
}

launch_development_node() {
  local key overrides=()
  for key in "${given_keys[@]}"; do overrides+=(--override "$key=${setting[$key]}"); done
  rm "$config"
  # They cannot be inside the log directory, where Apache Kafka allows only partitions.
  local files=${setting[log.dirs]}-services
  if is_on_named_volume "${setting[log.dirs]}" && [ "$mount" != tmpfs ] && ! is_on_named_volume "$files"; then
    warn_of_loss "$files" "the files that connectors write"
  fi
  log_level KAFKA_
  exec highwater dev --data "${setting[log.dirs]}" --listen 0.0.0.0 --log-level "$level" "${overrides[@]}"
}

# Reads the configuration again, because a script may have changed it. Sets $stored_id to the cluster id of its directories.
load_node() {
  local directory
  config_path server
  properties='' setting=() stored_id=''
  put_file "$config"
  configured_directories || directories=()
  for directory in "${directories[@]}"; do
    read_stored "$directory" 'cluster\.id'
    stored_id=${stored_id:-$stored}
  done
}

# Sets $id_variable to the variable that names the cluster, and $given_id to its value.
read_cluster_id() {
  id_variable=CLUSTER_ID
  if is_bitnami && find_variable '^KAFKA_(KRAFT_)?CLUSTER_ID$'; then id_variable=$found; fi
  given_id=${variables[$id_variable]:-}
  given_id=${given_id%%+([[:space:]])} # such as the line break in a Secret
}

check_cluster_id() {
  read_cluster_id
  [[ -n $stored_id && -n $given_id && ${stored_id%%+([[:space:]])} != "$given_id" ]] || return 0
  local problem="$id_variable is $given_id, but ${directories[0]} belongs to the cluster $stored_id"
  is_bitnami || fail "$problem: correct the variable, or mount the right volume"
  warn "$problem, which is used"
}

is_own_host() {
  local address
  [[ $1 == "$HOSTNAME" || $1 == localhost ]] && return
  address=$(getent hosts "$1") || return 1
  [[ " 127.0.0.1 ::1 $(hostname -I) " == *" ${address%% *} "* ]]
}

names_only_itself() {
  local servers=${setting[controller.quorum.bootstrap.servers]:-}
  [[ -z $servers ]] || { [[ $servers != *,* && ${setting[listeners]:-}, == *:${servers##*:},* ]] && is_own_host "${servers%:*}"; }
}

is_only_voter() {
  local voters=${setting[controller.quorum.voters]:-${variables[KAFKA_INITIAL_CONTROLLERS]:-}}
  [[ ${setting[process.roles]:-} == *controller* && $voters != *,* ]] && { [ -n "$voters" ] || names_only_itself; }
}

# With a new metadata log, the only voter would found an empty cluster and set its partitions aside.
check_metadata_log() {
  [ ${#directories[@]} -gt 0 ] || return 0
  local directory home=${directories[0]} variable=KAFKA_METADATA_LOG_DIR
  if [ -n "${setting[metadata.log.dir]:-}" ]; then home=${directories[-1]}; fi
  if is_bitnami; then variable=KAFKA_CFG_METADATA_LOG_DIR; fi
  # With a checkpoint, the node itself notices a lost log.
  [[ ! -e $home/__cluster_metadata-0 && ! -e $home/highwater-voter-checkpoint ]] || return 0
  for directory in "${directories[@]}"; do
    [ ! -e "$directory/__cluster_metadata-0" ] || fail "the metadata log is in $directory, not in $home: set $variable to $directory"
  done
  is_only_voter || return 0
  for directory in "${directories[@]}"; do
    read_stored "$directory" version
    if [ "$stored" != 0 ] && has_logs "$directory"; then # the node explains version 0, which is ZooKeeper's
      fail "$directory has partitions, but $home has no metadata log: mount its volume or correct $variable, or remove them to start empty"
    fi
  done
}

# Without static voters, a new controller must be told whether it founds a quorum or joins one.
add_quorum_options() {
  [[ -z ${setting[controller.quorum.voters]:-} && ${setting[process.roles]:-} == *controller* ]] || return 0
  local servers=${setting[controller.quorum.bootstrap.servers]:-} prefix=KAFKA_ without_directory='@[^:,]*:[0-9]+ *(,|$)'
  if is_bitnami; then prefix=KAFKA_CFG_; fi
  local remedy="${prefix}CONTROLLER_QUORUM_VOTERS=ID@HOST:PORT,ID@HOST:PORT,... on every node, in place of"
  if [ -n "${variables[KAFKA_INITIAL_CONTROLLERS]:-}" ]; then
    if [[ -z $stored_id && ${variables[KAFKA_INITIAL_CONTROLLERS]} =~ $without_directory ]] && should_format; then
      fail "each entry of KAFKA_INITIAL_CONTROLLERS is ID@HOST:PORT:DIRECTORY_ID: add to each its own id from 'kafka-storage random-uuid', \
or set $remedy it and ${prefix}CONTROLLER_QUORUM_BOOTSTRAP_SERVERS"
    fi
    format_options+=(--initial-controllers "${variables[KAFKA_INITIAL_CONTROLLERS]}")
  elif names_only_itself; then
    format_options+=(--standalone)
  else
    [ -n "$stored_id" ] || warn "this controller joins the quorum at $servers: for a new cluster, start with empty volumes and \
$remedy ${prefix}CONTROLLER_QUORUM_BOOTSTRAP_SERVERS"
    format_options+=(--no-initial-controllers)
  fi
}

# As in confluentinc/confluent-local. The container ends with either process.
run_with_rest_proxy() {
  local node proxy status=0
  "$@" &
  node=$!
  (launch_service rest) &
  proxy=$!
  trap : TERM INT
  wait -n || status=$?
  trap '' TERM INT
  kill $proxy $node 2> /dev/null || true
  wait $proxy || true
  wait $node || exit
  # A signal interrupts `wait` with 128 and its number.
  case $status in 130 | 143) exit 0 ;; *) exit $status ;; esac
}

# `format` fails on a disk that a formatted node can do without.
should_format() {
  local directory
  [[ ! ${variables[KAFKA_SKIP_KRAFT_STORAGE_INIT]:-} =~ ^(yes|true|1)$ ]] || return 1
  [[ -n $stored_id && ${#directories[@]} -gt 1 ]] || return 0
  for directory in "${directories[@]}"; do
    (check_access "$directory" 2> /dev/null) || return 1
  done
}

launch_node() {
  load_node
  read_cluster_id
  add_quorum_options
  if is_bitnami; then prepare_bitnami_launch; fi
  if should_format; then
    highwater format --ignore-formatted --cluster-id="${stored_id:-${given_id:-$default_cluster_id}}" --config "$config" \
      "${format_options[@]}"
  fi
  log_level KAFKA_
  if has_rest_proxy; then run_with_rest_proxy highwater server "$config" --log-level "$level"; fi
  exec highwater server "$config" --log-level "$level"
}
