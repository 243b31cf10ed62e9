#compdef highwater schema-registry-start ksql ksql-server-start -P kafka-* connect-distributed* connect-standalone* connect-internal-topics* connect-mirror-maker*
# What is offered is read from the --help of the program itself.

# Lines `name:meaning` of what --help of these words offers: options, or commands when the first word is `commands`.
_highwater_offers() {
  local kind=$1
  shift
  "$@" --help 2>&1 | awk -v kind=$kind '
    function tell(name, meaning) {
      gsub(/:/, "\\:", name)
      if ((name ~ /^-/) == (kind == "options")) print name ":" meaning
    }
    /^Option / { column = index($0, "Description"); next }
    column && /^--[a-z]/ { tell($1, substr($0, column)); next }
    column { next }
    /^[A-Z].*:$/ { values = /^Positionals:$/; next }
    /^ *\{[^}]+\} \.\.\.$/ { gsub(/[{} .]/, ""); split($0, list, ","); for (i in list) commands[list[i]] = 1; next }
    /^      / && name != "" { if (name ~ /^-/ || name in commands) tell(name, substr($0, 7)); name = ""; next }
    /^  [-a-z][^ ]*$/ { name = $1; sub(/\/-[A-Za-z]$/, "", name); next }
    /^  [-a-z]/ && !values { word = $1; sub(/^-[A-Za-z],/, "", word); rest = $0; sub(/^  [^ ]+( [^ ]+)*   */, "", rest); tell(word, rest) }'
}

_highwater_topics() {
  local program=highwater at
  local -a cluster
  for ((at = 2; at < CURRENT; ++at)); do
    [[ $words[at] == (-b|--bootstrap-server) ]] && cluster=(--bootstrap-server $words[at+1])
    [[ $words[at] == --profile ]] && cluster=(--profile $words[at+1])
  done
  [[ $words[1] == */* ]] && program=${words[1]:h}/highwater
  local -a topics=(${(f)"$(timeout 1 $program topics --list $cluster 2> /dev/null | grep -xE '[A-Za-z0-9._-]+')"})
  compadd -a topics
}

_highwater() {
  local -a call=($words[1]) offers
  local word
  for word in $words[2,CURRENT-1]; do
    [[ $word == [a-z]* ]] && _highwater_offers commands $call | grep -q "^$word:" && call+=($word)
  done
  if [[ $words[CURRENT] == -* ]]; then
    offers=(${(f)"$(_highwater_offers options $call)"})
    _describe option offers
  elif [[ $words[CURRENT-1] == --topic || "$call[2,-1]" == (topic (show|describe|alter|delete)|consume|produce) && $words[CURRENT-1] == $call[-1] ]]; then
    _highwater_topics
  elif [[ $words[CURRENT-1] != -* ]]; then
    offers=(${(f)"$(_highwater_offers commands $call)"})
    (($#offers)) && _describe command offers || _files
  else
    _files
  fi
}

_highwater "$@"
