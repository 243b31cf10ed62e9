# Completion of highwater and of its names kafka-*. What is offered is read from the --help of the program itself.

# The commands that `--help` of these words offers, one a line.
_highwater_commands() {
  "$@" --help 2>&1 | awk '
    /^ *\{[^}]+\} \.\.\.$/ { gsub(/[{} .]/, ""); gsub(/,/, "\n"); print; exit }
    /^[A-Z].*:$/ { offers = !/^(Options|Positionals):$/; next }
    offers && /^  [a-z]/ { print $1 }'
}

_highwater_options() {
  "$@" --help 2>&1 | grep -oE '^ *(-[A-Za-z],)?--[A-Za-z][A-Za-z0-9.-]*' | grep -oE -e '--.*'
}

# Names of topics, from the server of this command line; one second is all the time there is. The names come from elsewhere, so
# only plain ones are taken.
_highwater_topics() {
  local program=$1 option=--profile server="" at
  for ((at = 1; at < COMP_CWORD; ++at)); do
    case ${COMP_WORDS[at]} in
      -b | --bootstrap-server) option=--bootstrap-server server=${COMP_WORDS[*]:at+1:3} ;;
      --profile) option=--profile server=${COMP_WORDS[at + 1]} ;;
    esac
  done
  server=${server// : /:}
  [[ $program == */* ]] && program=${program%/*}/highwater || program=highwater
  timeout 1 "$program" topics --list ${server:+"$option" "${server%% *}"} 2> /dev/null | grep -xE '[A-Za-z0-9._-]+'
}

_highwater() {
  local current=${COMP_WORDS[COMP_CWORD]} before=${COMP_WORDS[COMP_CWORD - 1]} word offers=""
  local -a call=("${COMP_WORDS[0]}")
  for word in "${COMP_WORDS[@]:1:COMP_CWORD-1}"; do
    [[ $word == [a-z]* ]] && _highwater_commands "${call[@]}" | grep -qxF -e "$word" && call+=("$word")
  done
  if [[ $current == -* ]]; then
    offers=$(_highwater_options "${call[@]}")
  elif [[ $before == --topic || " ${call[*]:1} " =~ ^\ (topic\ (show|describe|alter|delete)|consume|produce)\ $ && $before == "${call[-1]}" ]]; then
    offers=$(_highwater_topics "${call[0]}")
  elif [[ $before != -* ]]; then
    offers=$(_highwater_commands "${call[@]}")
  fi
  COMPREPLY=()
  while read -r word; do
    if [[ -n $word && $word == "$current"* ]]; then COMPREPLY+=("$word"); fi
  done <<< "$offers"
}

# Where nothing is offered, files are: configurations and the like.
# shellcheck disable=SC2046
complete -o default -F _highwater highwater schema-registry-start connect-{distributed,standalone,mirror-maker}{,.sh} ksql ksql-server-start \
  $(compgen -c kafka-)
