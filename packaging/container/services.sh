# shellcheck shell=bash disable=SC2154,SC2034
# A service from the variables of the Confluent image that it replaces.

declare -A prefixes=([registry]=SCHEMA_REGISTRY_ [rest]=KAFKA_REST_ [connect]=CONNECT_ [sql-server]=KSQL_ [console]=CONTROL_CENTER_)
declare -A ports=([registry]=8081 [rest]=8082 [connect]=8083 [sql-server]=8088 [console]=9021 [mirror-maker]=0)
services=(registry rest connect sql-server console)
node_variables='^KAFKA_(CFG_.*|PROCESS_ROLES|NODE_ID|BROKER_ID|(ADVERTISED_)?LISTENERS|CONTROLLER_QUORUM_.*)$'
rest_proxy_variables='^KAFKA_REST_(BOOTSTRAP_SERVERS|LISTENERS|HOST_NAME)$'

cluster_variable() {
  cluster=${prefixes[$1]}BOOTSTRAP_SERVERS
  if [ "$1" = registry ]; then cluster=SCHEMA_REGISTRY_KAFKASTORE_BOOTSTRAP_SERVERS; fi
}

# A REST proxy runs beside a node whose variables include its own, as in confluentinc/confluent-local.
has_rest_proxy() {
  local found
  find_variable "$rest_proxy_variables"
}

configure_rest_proxy() {
  find_variable "$rest_proxy_variables"
  warn "because of $found, a REST proxy runs beside the node"
  properties='' setting=()
  if ! find_variable '^KAFKA_REST_BOOTSTRAP_SERVERS$'; then put bootstrap.servers "$1"; fi
  configure_service rest
}

# Sets $role to node or a service. The variables of a service alone never start a broker.
choose_role() {
  local service chosen='' is_node=''
  role=node
  if is_bitnami; then read_bitnami_files; fi
  if find_variable '^KAFKA_(CFG_)?PROCESS_ROLES$' || [[ -e $root/mnt/shared/config/server.properties || -e $bitnami_mounted/server.properties ]]; then
    is_node=yes
  fi
  for service in "${services[@]}"; do
    if [ "$service" = rest ] && { [ -n "$is_node" ] || find_variable "$node_variables"; }; then continue; fi
    cluster_variable "$service"
    find_variable "^($cluster|${prefixes[$service]}KAFKA_BROKERS)$" || continue
    if [ -n "$is_node" ]; then
      [[ $step == --@(ensure|launch) ]] || warn "$found has no effect on a node: the command '$service' runs that service"
    else
      [ -z "$chosen" ] || fail "$chosen and $found select two services: give one as the command, such as '$service'"
      chosen=$found role=$service
    fi
  done
  if [[ -n $is_node || -n $chosen ]] || find_variable "$node_variables"; then return; fi
  for service in "${services[@]}"; do
    find_variable "^${prefixes[$service]}" || continue
    cluster_variable "$service"
    fail "$found is for the service '$service', which also needs $cluster"
  done
}

console_key() {
  case $key in
    connect.cluster | connect.*.cluster) key=connect.url ;;
    ksql.*advertised.url) ;;
    ksql.*.url) key=ksql.url ;;
    rest.listeners | rest.ssl.* | rest.authentication.*) key=${key#rest.} && key=${key/#ssl./listeners.https.ssl.} ;;
    streams.@(security.protocol|sasl.*|ssl.*)) key=${key#streams.} ;;
  esac
  if [[ $key == @(connect|ksql|schema.registry).url && -n ${variables[$name]} && ${variables[$name]} != *@(://|\$\{)* ]]; then
    variables[$name]=http://${variables[$name]//,*( )/,http://}
  fi
  # Control Center has a variable for each Connect cluster.
  if [[ $name == CONTROL_CENTER_CONNECT_*_CLUSTER && -n ${variables[$name]} ]]; then
    connect_urls+=${connect_urls:+,}${variables[$name]}
    variables[$name]=$connect_urls
  fi
}

put_service_variables() {
  local name option connect_urls='' prefix=${prefixes[$1]} is_bitnami_registry=${variables[SCHEMA_REGISTRY_KAFKA_BROKERS]:-}
  for name in "${names[@]}"; do
    is_for_the_jvm "$name" "$prefix" && continue
    [[ $name == "$prefix"* ]] || continue
    key_of "${name#"$prefix"}"
    if [ "$1" = console ]; then console_key; fi
    if [[ $1 == registry && -n $is_bitnami_registry ]]; then bitnami_registry_key; fi
    case $1:$key in
      *: | connect:rest.port) ;;
      *:?(c)ub.kafka.*) warn "$name has no effect: the service waits for the cluster by itself" ;;
      console:kafka.*) warn "$name has no effect: log in with ${prefix}STREAMS_*, and add clusters with ${prefix}HIGHWATER_CONSOLE_CLUSTERS" ;;
      *) put "$key" "${variables[$name]}" ;;
    esac
  done
  if [[ $1 == registry && -n $is_bitnami_registry ]]; then put_bitnami_registry; fi
  if [ "$1" = sql-server ]; then
    # ksqlDB lets system properties override its file.
    read -ra options <<< "${variables[KSQL_OPTS]:-}"
    for option in "${options[@]}"; do
      if [[ $option =~ ^-D(ksql\.[^=]*|bootstrap\.servers|listeners)=(.*) ]]; then put_text "${BASH_REMATCH[1]}" "${BASH_REMATCH[2]}"; fi
    done
  fi
}

# Other containers must be able to reach the service, and its instances each other.
put_service_defaults() {
  local port=${setting[port]:-${ports[$1]}}
  if [ "$1" = connect ]; then port=${variables[CONNECT_REST_PORT]:-$port}; fi
  put_default listeners "http://0.0.0.0:$port"
  if [ "$1" = sql-server ]; then put_default ksql.streams.state.dir "$root/tmp/kafka-streams"; fi
}

# configure_service SERVICE [FILE]
configure_service() {
  local file=${2:-}
  config_path "$1"
  if [[ -z $file && $config != "$generated/$1.properties" ]]; then put_file "$generated/$1.properties"; fi
  [ -z "$file" ] || put_file "$file"
  put_service_variables "$1"
  [ -n "$file" ] || put_service_defaults "$1"
  write_config
  note_listeners "$1" "$config"
  if [ "$1" = connect ]; then check_connector_directories; fi
}

# A sink's offsets outlive the container, so it would not write its files again.
check_connector_directories() {
  local directory list
  IFS=', ' read -ra list <<< "${setting[highwater.file.allowed.paths]:-}"
  for directory in "${list[@]}"; do
    [[ $directory == /* && (! -e $directory || -w $directory) ]] || continue
    is_on_named_volume "$directory" || warn_of_loss "$directory" "the files that connectors write" CONNECT_HIGHWATER_FILE_ALLOWED_PATHS
  done
}

# A service retries in silence if its broker advertises an address that is wrong here. This looks once, when the cluster first answers.
explain_wrong_address() {
  local prefix='' servers report status wrong
  config_path "$1"
  put_file "$config"
  if [ "$1" = registry ]; then prefix=kafkastore.; fi
  servers=${setting[${prefix}bootstrap.servers]:-}
  servers=${servers//PLAINTEXT:\/\//}
  # `status` does not have the service's credentials.
  [[ -n $servers && $servers != *@(://|\$\{)* && ${setting[${prefix}security.protocol]:-PLAINTEXT} == PLAINTEXT ]] || return 0
  while [ $SECONDS -lt 120 ] && kill -0 $$ 2> /dev/null; do
    status=0
    report=$(timeout 30 highwater status --bootstrap-server "$servers" --json 2>&1) || status=$?
    [ $status = 1 ] || break
    sleep 2
  done
  [[ ${report:-} =~ [0-9]+\ at\ [^\ ]+\ \([^\)]*answers\ there\) ]] || return 0
  wrong=${BASH_REMATCH[0]}
  cluster_variable "$1"
  warn "this service cannot reach broker $wrong, the address that $servers advertises: set $cluster to a listener that advertises the \
broker's container, such as ${servers%%:*}:29092 with KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://${servers%%:*}:29092,PLAINTEXT_HOST://localhost:9092 on the broker"
}

launch_service() {
  config_path "$1"
  log_level "${prefixes[$1]}"
  exec highwater "$1" "$config" --log-level "$level"
}

# run_service SERVICE ARGUMENT...: the variables override a file among the arguments, and --override overrides both.
run_service() {
  local service=$1 word file='' others=()
  shift
  for word in "$@"; do
    if [[ -z $file && -f $word ]]; then file=$word; else others+=("$word"); fi
  done
  if find_variable "^${prefixes[$service]}" || [[ -z $file && -w $generated ]]; then
    configure_service "$service" "$file"
    [[ $* == *--override* ]] || explain_wrong_address "$service" > /dev/null &
    set -- "$config" "${others[@]}"
    log_level "${prefixes[$service]}"
    [[ $level == info || $* == *--log-level* ]] || set -- "$@" --log-level "$level"
  fi
  note_listeners "$service" "$@"
  exec highwater "$service" "$@"
}

note_service_script() {
  case ${1##*/} in
    schema-registry-start) note_listeners registry "${@:2}" ;;
    kafka-rest-start) note_listeners rest "${@:2}" ;;
    connect-distributed?(.sh) | connect-standalone?(.sh)) note_listeners connect "${@:2}" ;;
    ?(connect-)mirror-maker?(.sh)) note_listeners mirror-maker "${@:2}" ;;
    ksql-server-start) note_listeners sql-server "${@:2}" ;;
  esac
}
