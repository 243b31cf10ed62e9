# shellcheck shell=bash disable=SC2154,SC2034
# The container's variables, and the properties file that is made of them.

declare -A variables # also those whose names the shell cannot hold, such as KAFKA_LISTENER_NAME_A_SCRAM-SHA-512_SASL_JAAS_CONFIG
declare -a names     # of the variables, sorted
declare -A setting   # the last value of each key in $properties, still in properties syntax
properties=''
generated=$root/opt/kafka/config

warn() { echo "highwater: $1" >&2; }

fail() {
  warn "$1"
  exit 78
}

read_variables() {
  local entry name
  while IFS= read -r -d '' entry; do
    name=${entry%%=*}
    # Kubernetes defines these for every service, also one whose name is kafka or connect.
    [[ $name =~ _SERVICE_(HOST$|PORT)|_PORT_[0-9]+_(TCP|UDP|SCTP) || $entry == *_PORT=@(tcp|udp|sctp)://* ]] && continue
    variables[$name]=${entry#*=}
    names+=("$name")
  done < <(env -0 | LC_ALL=C sort -z)
}

# find_variable PATTERN: sets $found to the first name that matches and has a value.
find_variable() {
  for found in "${names[@]}"; do
    [[ $found =~ $1 && -n ${variables[$found]} ]] && return
  done
  return 1
}

# key_of NAME: sets $key.
key_of() {
  key=${1//_/.}
  key=${key//.../-}
  key=${key//../_}
  key=${key,,}
}

# put KEY VALUE: the value is in properties syntax, as in the other images. A line break stays within the value.
put() {
  local value=$2 line_break=$'\n'
  value=${value%%+("$line_break")}
  value=${value//\\$line_break*([ $'\t'])/}
  value=${value//$line_break/\\n}
  setting[$1]=$value
  properties+=$1=$value$line_break
  if [[ $value == *\\ ]]; then properties+=$line_break; fi
}

# put_text KEY TEXT: a properties file is Latin-1, so UTF-8 needs escapes.
put_text() {
  local LC_ALL=C text=${2//\\/\\\\} run units
  while [[ $text =~ [^[:print:][:cntrl:]]+ ]]; do
    run=${BASH_REMATCH[0]}
    units=$(printf %s "$run" | iconv -f UTF-8 -t UTF-16BE 2> /dev/null | od -An -v -tx2 --endian=big | tr -d '\n') || break
    text=${text%%"$run"*}${units// /\\u}${text#*"$run"}
  done
  put "$1" "$text"
}

put_default() { [ -n "${setting[$1]+set}" ] || put "$1" "$2"; }

require_file() {
  [[ -f $2 && -r $2 ]] || fail "$1 needs $2, which cannot be read: mount it and let user $(id -u) read it"
}

# Appends a properties file as it is, and notes its values.
put_file() {
  local text line
  [[ -f $1 && -r $1 ]] || fail "$1 cannot be read: mount a file there and let user $(id -u) read it"
  [[ $(od -An -tx1 -N2 "$1") != @(' ff fe'|' fe ff') ]] || fail "$1 is UTF-16, not UTF-8: convert it with iconv -f UTF-16 -t UTF-8"
  text=$(< "$1")
  properties+=$text$'\n\n'
  local LC_ALL=C pattern='^[[:space:]]*([[:alnum:]._-]+)[[:space:]]*[=:]?[[:space:]]*(.*)$' joined=''
  text=${text#$'\xef\xbb\xbf'}
  while IFS= read -r line; do
    line=$joined${line##+([[:space:]])}
    joined=''
    if [[ $line == [^#!]*\\ ]]; then
      joined=${line%?}
    elif [[ $line =~ $pattern ]]; then
      setting[${BASH_REMATCH[1]}]=${BASH_REMATCH[2]%%+([[:space:]])}
    fi
  done <<< "${text//$'\r'/}"
}

# config_path NAME: sets $config. A file that is mounted in its place is input, and is never overwritten.
config_path() {
  config=$generated/$1.properties
  if is_mount_point "$config"; then config=$generated/$1-effective.properties; fi
}

write_config() {
  [[ -w $generated && (! -e $config || -w $config) ]] || fail "user $(id -u) cannot write to $generated: mount a tmpfs there"
  (umask 077 && printf '%s' "$properties" > "$config")
}

# Succeeds for a variable that is no configuration key, and warns unless it is honoured elsewhere.
is_for_the_jvm() {
  case $1 in
    KAFKA_OPTS | SCHEMA_REGISTRY_OPTS | KAFKAREST_OPTS | KSQL_OPTS | CONTROL_CENTER_OPTS)
      if [[ ${variables[$1]} == *-javaagent* ]]; then warn "the Java agent in $1 has no effect without a JVM"; fi
      ;;
    KAFKA_VERSION | "${2}LOG4J_ROOT_LOGLEVEL") ;;
    KAFKA*_OPTS | KAFKA*_JMX_* | KAFKA*LOG4J_* | "$2"*_OPTS | "$2"JMX_* | "$2"*LOG4J_* | JMX_PORT | EXTRA_ARGS | CLASSPATH)
      if [ -n "${variables[$1]}" ]; then warn "$1 has no effect without a JVM"; fi
      ;;
    CONFLUENT_*) warn "$1 has no effect" ;;
    *) return 1 ;;
  esac
}

# log_level PREFIX: sets $level.
log_level() {
  local name=${1}LOG4J_ROOT_LOGLEVEL
  level=${variables[$name]:-info}
  level=${level,,}
  case $level in
    off) level=fatal ;;
    all) level=trace ;;
    trace | debug | info | warn | error | fatal) ;;
    *) warn "$name has no effect: '$level' is not a log level" && level=info ;;
  esac
}
