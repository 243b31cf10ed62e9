# shellcheck shell=bash disable=SC2154,SC2034
# The variables and mounts of bitnami/kafka and bitnami/schema-registry.

bitnami_config=$root/opt/bitnami/kafka/config
bitnami_mounted=${KAFKA_MOUNTED_CONF_DIR:-$root/bitnami/kafka/config}
bitnami_variables='^(KAFKA_(CFG_|KRAFT_CLUSTER_ID|ENABLE_KRAFT)|ALLOW_PLAINTEXT_LISTENER)'
# The variables without KAFKA_CFG_ that have a meaning. Each may also come from the file in NAME_FILE.
bitnami_own='KAFKA_((KRAFT_)?CLUSTER_ID|INITIAL_CONTROLLERS|SKIP_KRAFT_STORAGE_INIT|CLIENT_(USERS|PASSWORDS|LISTENER_NAME|SASL_MECHANISM)'
bitnami_own+='|(INTER_BROKER|CONTROLLER)_(USER|PASSWORD)|CERTIFICATE_PASSWORD|TLS_(TYPE|TRUSTSTORE_FILE|.*CLIENT_AUTH)|MOUNTED_CONF_DIR'
bitnami_own+='|(NODE_ID|BROKER_ID|CONTROLLER_QUORUM_VOTERS)_COMMAND|ENABLE_KRAFT|KRAFT_BOOTSTRAP_SCRAM_USERS|CFG_SASL_ENABLED_MECHANISMS)'

is_bitnami() {
  local found
  [[ -n ${variables[KAFKA_CFG_PROCESS_ROLES]:-} || -e $bitnami_mounted/server.properties ]] && return
  [ -z "${variables[KAFKA_PROCESS_ROLES]:-}" ] && find_variable "$bitnami_variables"
}

read_bitnami_files() {
  local name
  for name in "${names[@]}"; do
    [[ $name =~ ^${bitnami_own}_FILE$ && -n ${variables[$name]} ]] || continue
    require_file "$name" "${variables[$name]}"
    [ -n "${variables[${name%_FILE}]+set}" ] || names+=("${name%_FILE}")
    variables[${name%_FILE}]=$(tr -d '\r' < "${variables[$name]}")
    [[ $name != *PASSWORD* || $name == *CERTIFICATE* || -n ${variables[${name%_FILE}]} ]] || fail "the file in $name is empty"
  done
}

put_bitnami_variables() {
  local name value
  for name in "${names[@]}"; do
    is_for_the_jvm "$name" KAFKA_ && continue
    if [[ $name == KAFKA_CFG_* && $name != *_MECHANISMS_FILE ]]; then
      key_of "${name#KAFKA_CFG_}"
      key=${key/sasl.ssl/sasl_ssl}
      put "${key/sasl.plaintext/sasl_plaintext}" "${variables[$name]}"
    elif [[ $name =~ ^KAFKA_(HIGHWATER_.*|(NODE|BROKER)_ID|(ADVERTISED_)?LISTENERS|LISTENER_SECURITY_PROTOCOL_MAP|INTER_BROKER_LISTENER_NAME)$ &&
      -z ${variables[KAFKA_CFG_${name#KAFKA_}]:-} && ! ($name == *_ID && -n ${variables[KAFKA_CFG_NODE_ID]:-}) ]]; then
      key_of "${name#KAFKA_}" # the names of its older versions
      put "$key" "${variables[$name]}"
    elif [[ $name == KAFKA_!(REST_*) && ! $name =~ ^$bitnami_own(_FILE)?$ ]]; then
      warn "$name has no effect among the variables of Bitnami's image, whose keys begin with KAFKA_CFG_"
    fi
  done
  for name in KAFKA_{NODE_ID,BROKER_ID,CONTROLLER_QUORUM_VOTERS}_COMMAND; do
    [ -n "${variables[$name]:-}" ] || continue
    value=$(bash -c "${variables[$name]}") || fail "the command in $name failed"
    key_of "${name:6:-8}"
    put "$key" "$value"
  done
}

# Sets $protocols to NAME:PROTOCOL for each listener that this node serves or connects to.
read_protocols() {
  local listener name list=${setting[listeners]:-},${setting[controller.listener.names]:-}
  local map=,${setting[listener.security.protocol.map]:-}
  protocols=()
  for listener in ${list//,/ }; do
    name=${listener%%:*}
    if [[ ${map// /} =~ ,$name:([A-Z_]+) ]]; then protocols+=("$name:${BASH_REMATCH[1]}"); else protocols+=("$name:$name"); fi
  done
}

put_text_default() { [ -n "${setting[$1]+set}" ] || put_text "$1" "$2"; }

put_bitnami_tls() {
  local type=${variables[KAFKA_TLS_TYPE]:-JKS} certs=$bitnami_config/certs password=${variables[KAFKA_CERTIFICATE_PASSWORD]:-} file
  type=${type^^}
  [[ $type == @(JKS|PEM) ]] || fail "KAFKA_TLS_TYPE must be JKS or PEM"
  local trusted=${variables[KAFKA_TLS_TRUSTSTORE_FILE]:-$certs/kafka.truststore.${type,,}}
  put_default ssl.client.auth "${variables[KAFKA_TLS_CLIENT_AUTH]:-required}"
  put_default ssl.keystore.type "$type"
  put_default ssl.truststore.type "$type"
  if [ -z "${setting[ssl.truststore.location]:-}${setting[ssl.truststore.certificates]:-}" ]; then
    require_file "KAFKA_TLS_TYPE=$type" "$trusted"
    put ssl.truststore.location "$trusted"
  fi
  [ -z "$password" ] || put_text_default ssl.key.password "$password"
  if [[ $type == JKS && -n $password ]]; then
    put_text_default ssl.keystore.password "$password"
    put_text_default ssl.truststore.password "$password"
  fi
  [ -z "${setting[ssl.keystore.location]:-}${setting[ssl.keystore.key]:-}" ] || return 0
  if [ "$type" = JKS ]; then
    require_file KAFKA_TLS_TYPE=JKS "$certs/kafka.keystore.jks"
    put ssl.keystore.location "$certs/kafka.keystore.jks"
  else
    for file in "$certs"/kafka.keystore.{key,pem}; do require_file KAFKA_TLS_TYPE=PEM "$file"; done
    put ssl.keystore.key "$(tr -d '\r' < "$certs/kafka.keystore.key")"
    put ssl.keystore.certificate.chain "$(tr -d '\r' < "$certs/kafka.keystore.pem")"
  fi
}

# Bitnami's image has a public default for every password.
require_password() {
  [ -n "${variables[$1]:-}" ] || fail "SASL needs a password in $1: unlike Bitnami's image, this one has no default"
}

# client_accounts USERS_VARIABLE PASSWORDS_VARIABLE: sets $users and $passwords, which are empty without both variables.
client_accounts() {
  users=() passwords=()
  [ -n "${variables[$1]:-}${variables[$2]:-}" ] || return 0
  require_password "$2"
  IFS=',; ' read -ra users <<< "${variables[$1]:-user}"
  IFS=',; ' read -ra passwords <<< "${variables[$2]}"
  [ ${#users[@]} -eq ${#passwords[@]} ] || fail "$2 must have one password for each user in $1"
}

# node_account INTER_BROKER|CONTROLLER: sets $user and $password.
node_account() {
  require_password "KAFKA_$1_PASSWORD"
  user=user
  if [ "$1" = CONTROLLER ]; then user=controller_user; fi
  user=${variables[KAFKA_$1_USER]:-$user}
  password=${variables[KAFKA_$1_PASSWORD]}
}

jaas_option() {
  local value=${2//\\/\\\\}
  printf ' %s="%s"' "$1" "${value//\"/\\\"}"
}

# jaas_login MECHANISM [USER PASSWORD]
jaas_login() {
  local module=plain.PlainLoginModule
  if [[ $1 == SCRAM* ]]; then module=scram.ScramLoginModule; fi
  printf 'org.apache.kafka.common.security.%s required' $module
  if [ $# -gt 1 ]; then jaas_option username "$2" && jaas_option password "$3"; fi
}

# Whether the logins are in a file instead of the variables.
has_jaas_file() {
  [ -f "$bitnami_config/kafka_jaas.conf" ] ||
    [[ -z ${variables[KAFKA_CLIENT_USERS]:-} && ${variables[KAFKA_OPTS]:-} =~ login\.config=+([^ ]+) && -f ${BASH_REMATCH[1]} ]]
}

put_bitnami_sasl() {
  local prefix=listener.name.${1,,} mechanisms mechanism jaas i account='' user password
  put_default sasl.enabled.mechanisms PLAIN,SCRAM-SHA-256,SCRAM-SHA-512
  if [[ ,${setting[controller.listener.names]:-}, == *,$1,* ]]; then
    account=CONTROLLER
    [ -n "${setting[sasl.mechanism.controller.protocol]:-}" ] || fail "listener $1 needs KAFKA_CFG_SASL_MECHANISM_CONTROLLER_PROTOCOL"
    put_default "$prefix.sasl.enabled.mechanisms" "${setting[sasl.mechanism.controller.protocol]}"
  elif [ "$1" = "${setting[inter.broker.listener.name]:-${setting[security.inter.broker.protocol]:-INTERNAL}}" ]; then
    account=INTER_BROKER
  fi
  ! has_jaas_file || return 0
  mechanisms=${setting[$prefix.sasl.enabled.mechanisms]:-${setting[sasl.enabled.mechanisms]}}
  for mechanism in ${mechanisms//,/ }; do
    [[ $mechanism == @(PLAIN|SCRAM*) && -z ${setting[$prefix.${mechanism,,}.sasl.jaas.config]:-} ]] || continue
    [ "$account" = CONTROLLER ] || client_accounts KAFKA_CLIENT_USERS KAFKA_CLIENT_PASSWORDS
    if [ -n "$account" ]; then
      node_account $account
      jaas=$(jaas_login "$mechanism" "$user" "$password")
    else
      require_password KAFKA_CLIENT_PASSWORDS
      jaas=$(jaas_login "$mechanism")
    fi
    if [ "$mechanism" = PLAIN ]; then
      [ "$account" = CONTROLLER ] || for i in "${!users[@]}"; do jaas+=$(jaas_option "user_${users[i]}" "${passwords[i]}"); done
      [ -z "$account" ] || jaas+=$(jaas_option "user_$user" "$password")
    fi
    put_text "$prefix.${mechanism,,}.sasl.jaas.config" "$jaas;"
  done
}

# producer.properties and consumer.properties, for the tools in the container.
write_bitnami_clients() {
  local key file mechanism client=${variables[KAFKA_CLIENT_LISTENER_NAME]:-CLIENT} protocol=''
  [[ " ${protocols[*]} " =~ \ $client:([A-Z_]+) ]] && protocol=${BASH_REMATCH[1]}
  properties=''
  [ -z "$protocol" ] || put security.protocol "$protocol"
  for key in "${!setting[@]}"; do
    if [[ $key == ssl.@(key|keystore|truststore).* ]]; then put "$key" "${setting[$key]}"; fi
  done
  if [[ $protocol == SASL_* ]]; then
    for mechanism in SCRAM-SHA-512 SCRAM-SHA-256 PLAIN; do
      [[ ${setting[sasl.enabled.mechanisms]} != *$mechanism* ]] || break
    done
    mechanism=${variables[KAFKA_CLIENT_SASL_MECHANISM]:-$mechanism}
    put sasl.mechanism "$mechanism"
    if [ -n "${variables[KAFKA_CLIENT_PASSWORDS]:-}" ]; then
      client_accounts KAFKA_CLIENT_USERS KAFKA_CLIENT_PASSWORDS
      put_text sasl.jaas.config "$(jaas_login "$mechanism" "${users[0]}" "${passwords[0]}");"
    fi
  fi
  umask 077
  for file in "$bitnami_config"/{producer,consumer}.properties; do
    if [[ -w $bitnami_config && ! -L $file ]] && ! is_mount_point "$file" && ! is_mount_point "$bitnami_config"; then
      printf '%s' "$properties" > "$file"
    fi
  done
}

# put_bitnami_settings MOUNTED_FILE
put_bitnami_settings() {
  local entry name
  link_files "$bitnami_mounted" "$bitnami_config"
  if [ "$1" = "$bitnami_mounted/server.properties" ]; then
    for name in "${names[@]}"; do
      if [[ $name == KAFKA_CFG_* ]]; then warn "$name has no effect, because $1 is mounted"; fi
    done
    return
  fi
  put_bitnami_variables
  put_small_cluster_defaults
  read_protocols
  for entry in "${protocols[@]}"; do
    name=${entry%:*}
    if [[ $entry == *:?(SASL_)SSL ]]; then
      put_bitnami_tls
      local client_auth=${variables[KAFKA_TLS_${name^^}_CLIENT_AUTH]:-}
      [ -z "$client_auth" ] || put_default "listener.name.${name,,}.ssl.client.auth" "$client_auth"
    fi
    if [[ $entry == *:SASL_* ]]; then put_bitnami_sasl "$name"; fi
  done
  (write_bitnami_clients)
}

add_scram_users() {
  local mechanism i account user password
  local -A accounts
  for mechanism in SCRAM-SHA-256 SCRAM-SHA-512; do
    accounts=()
    if [[ ${setting[sasl.enabled.mechanisms]:-} == *$mechanism* ]] && { [ -n "${variables[KAFKA_CLIENT_PASSWORDS]:-}" ] || ! has_jaas_file; }; then
      client_accounts KAFKA_CLIENT_USERS KAFKA_CLIENT_PASSWORDS
      for i in "${!users[@]}"; do accounts[${users[i]}]=${passwords[i]}; done
    fi
    for account in INTER_BROKER CONTROLLER; do
      key_of "SASL_MECHANISM_${account}_PROTOCOL"
      [ "${setting[$key]:-}" = $mechanism ] || continue
      node_account $account
      [[ $user$password != *,* ]] || fail "with $mechanism, KAFKA_${account}_USER and KAFKA_${account}_PASSWORD cannot have a comma"
      accounts[$user]=$password
    done
    # `format` removes one pair of quotes, which must not be the password's own.
    for user in "${!accounts[@]}"; do format_options+=(--add-scram "$mechanism=[name=$user,password=\"${accounts[$user]}\"]"); done
  done
}

run_first_start_scripts() {
  local script scripts=("$root"/docker-entrypoint-initdb.d/*.sh) marker=$root/bitnami/kafka/.user_scripts_initialized
  [[ ${#scripts[@]} -gt 0 && ! -e $marker ]] || return 0
  for script in "${scripts[@]}"; do
    if [ -x "$script" ]; then "$script"; else bash "$script"; fi || fail "$script failed"
  done
  mkdir -p "${marker%/*}"
  touch "$marker"
}

prepare_bitnami_launch() {
  if [ -f "$bitnami_config/kafka_jaas.conf" ]; then
    export KAFKA_OPTS="-Djava.security.auth.login.config=$bitnami_config/kafka_jaas.conf ${KAFKA_OPTS:-}"
  fi
  read_protocols
  if [[ -z $stored_id && (${variables[KAFKA_KRAFT_BOOTSTRAP_SCRAM_USERS]:-} =~ ^(yes|true|1)$ ||
    (${protocols[*]} == *:SASL_* && ! -e $bitnami_mounted/server.properties)) ]]; then
    add_scram_users
  fi
  run_first_start_scripts
}

# Renames the registry's keys that came from Bitnami's variables.
bitnami_registry_key() {
  case $key in
    kafka.brokers) key=kafkastore.bootstrap.servers ;;
    kafka.sasl.users | kafka.sasl.passwords) key='' ;;
    kafka.sasl.mechanism) key=kafkastore.sasl.mechanism ;;
    kafka.@(key|keystore|truststore).password) key=kafkastore.ssl.${key#kafka.} ;;
    ssl.endpoint.identification.algorithm) key=kafkastore.$key ;;
    client.authentication) key=ssl.$key ;;
    avro.compatibily.level | avro.compatibility.level) key=schema.compatibility.level ;;
    advertised.hostname) key=host.name ;;
  esac
}

put_bitnami_registry() {
  local store certs=$root/opt/bitnami/schema-registry/certs brokers=${setting[kafkastore.bootstrap.servers]}
  if [[ $brokers == *://* ]]; then put_default kafkastore.security.protocol "${brokers%%://*}"; fi
  if [[ $brokers == SASL_* ]]; then
    put_default kafkastore.sasl.mechanism PLAIN
    if [[ -z ${setting[kafkastore.sasl.jaas.config]:-} && ${setting[kafkastore.sasl.mechanism]} == @(PLAIN|SCRAM*) ]]; then
      require_password SCHEMA_REGISTRY_KAFKA_SASL_PASSWORDS
      client_accounts SCHEMA_REGISTRY_KAFKA_SASL_{USERS,PASSWORDS}
      put_text kafkastore.sasl.jaas.config "$(jaas_login "${setting[kafkastore.sasl.mechanism]}" "${users[0]}" "${passwords[0]}");"
    fi
  fi
  for store in keystore truststore; do
    [ ! -f "$certs/schema-registry.$store.jks" ] || put_default "kafkastore.ssl.$store.location" "$certs/schema-registry.$store.jks"
    [[ ! -f $certs/ssl.$store.jks || ${setting[listeners]:-} != *https* ]] || put_default "ssl.$store.location" "$certs/ssl.$store.jks"
  done
}
