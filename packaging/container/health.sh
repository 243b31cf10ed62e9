# shellcheck shell=bash disable=SC2154
# The image's health check. It runs in another process than the entry point, and does not get its arguments.

service_listeners=$generated/service-listeners.properties

# note_listeners SERVICE ARGUMENT...
note_listeners() {
  local word file='' overrides=''
  for word in "${@:2}"; do
    word=${word#--override=}
    if [[ $word == listeners=* ]]; then overrides=$word; elif [[ -z $file && -f $word ]]; then file=$word; fi
  done
  [ -w "$generated" ] || return 0
  printf '%s\n' "listeners=http://localhost:${ports[$1]}" "$(grep -ahE '^\s*listeners\s*[=:]' "${file:-/dev/null}")" "$overrides" \
    > "$service_listeners"
}

# find_listener KEY SCHEME_PATTERN: sets $host and $port to those of the first such listener. Returns 1 if there is none.
find_listener() {
  local pattern="$2://([^,]*):([0-9]+)"
  [[ ${setting[$1]:-} =~ $pattern ]] || return 1
  host=${BASH_REMATCH[1]} port=${BASH_REMATCH[2]}
  case $host in '' | 0.0.0.0 | '[::]' | ::) host=localhost ;; esac
}

connect() { exec 3<> "/dev/tcp/${host//[][]/}/$port" || exit 1; }

# A listener that requires a client certificate ends the connection, which shows only that the server runs.
is_ready_over_tls() {
  local status=0
  curl -fsk --http1.1 --noproxy '*' --max-time 4 -o /dev/null "https://$host:$port/readyz" || status=$?
  [[ $status == @(0|35|52|55|56) ]]
}

# Sets $commands to the command lines of the container's other processes, one per line. An init process repeats its first command.
# Sets $server_file to the configuration in a node's command line.
read_commands() {
  local file words word
  commands='' server_file=''
  for file in "$root"/proc/+([0-9])/cmdline; do
    { mapfile -d '' words < "$file"; } 2> /dev/null || continue
    [[ ${#words[@]} -gt 0 && ${words[0]} != *@(-init|tini|catatonit) && ${words[-1]} != *--health ]] || continue
    words[0]=${words[0]##*/}
    commands+="${words[*]//$'\n'/ }"$'\n'
    [[ ${words[*]} == @(highwater server|kafka-server-start?(.sh))\ * ]] || continue
    for word in "${words[@]:1}"; do
      [[ $word == /* ]] || word=${file%/*}/cwd/$word
      if [[ -z $server_file && -f $word && -r $word ]]; then server_file=$word; fi
    done
  done
}

# A command may wait before it starts a server, which dependent containers must not take for health.
is_for_a_server() {
  local verbs='dev|server|console|registry|rest|connect|sql-server|mirror-maker'
  local scripts='container-entrypoint\.sh|/docker/(run|launch)|(^| |/kafka|/schema-registry)/run\.sh|(kafka-server|kafka-rest|registry|ksql-server)-start'
  grep -qE "$scripts|connect-(distributed|standalone|mirror-maker)|highwater(-services)? ($verbs)( |;|$)" <<< "$commands" && return
  # What a script of the user does is known only from the variables.
  grep -qE '^(ba)?sh ' <<< "$commands" && find_variable "^KAFKA_(CFG_)?PROCESS_ROLES$|^($(IFS='|' && echo "${prefixes[*]}"))(KAFKASTORE_)?BOOTSTRAP_SERVERS$"
}

# For a container whose server, if it has one, was not configured by the entry point, or not yet. Returns only with
# $config set to the file of a node that is not at the default address.
check_without_configuration() {
  read_commands
  is_for_a_server || exit 0
  # The services of the default node listen a moment after it.
  if grep '^highwater-services dev .*=listen=0\.0\.0\.0 ' <<< "$commands" | grep -qvE 'free\.ports|:listeners='; then
    for service in "${services[@]}"; do : <> "/dev/tcp/localhost/${ports[$service]}" || exit 1; done
  fi
  if [ -n "$server_file" ]; then
    config=$server_file
    put_file "$config"
    if [[ $commands =~ --override[\ =]listeners=([^[:space:]]+) ]]; then overridden=${BASH_REMATCH[1]}; fi
    [[ ${overridden:-${setting[listeners]:-://:9092}}, == *://?(0.0.0.0|localhost|127.0.0.1|\[::\]):9092*( ),* ]] || return 0
  fi
  exec highwater topic list
}

check_health() {
  local key=highwater.http.listeners overridden='' host port
  config_path server
  if [ -e "$service_listeners" ]; then config=$service_listeners key=listeners; fi
  [ -e "$config" ] || check_without_configuration
  setting[listeners]=PLAINTEXT://:9092
  put_file "$config"
  [ -z "$overridden" ] || setting[listeners]=$overridden
  [[ ${setting[$key]:-} != http*:0 ]] || exit 0 # the system chose the port
  if find_listener $key http; then
    connect
    printf 'GET /readyz HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n' >&3
    [[ $(head -n 1 <&3) == *' 200 '* ]]
  elif [ $key = listeners ] && find_listener $key https; then
    is_ready_over_tls
  else
    find_listener listeners '' && connect
  fi
}
