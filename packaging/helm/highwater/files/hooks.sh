# shellcheck shell=bash source-path=SCRIPTDIR disable=SC2153
# hooks.sh before|after: the Jobs around an upgrade or a rollback, and after an installation with objects to apply.
# If the first one fails, Helm changes nothing. hooks.sh apply: the Job that applies the objects outside a hook.
source "${0%/*}/common.sh"
cluster=(--bootstrap-server "$BOOTSTRAP_SERVERS" --command-config "$chart/client.properties")

# Sets `brokers` to the JSON objects of the brokers that are registered or have replicas.
read_brokers() {
  local status
  # The exit status is 2 or 3 for a cluster that responds but is not healthy.
  status=$(highwater status "${cluster[@]}" --output json) || (($? == 2 || $? == 3)) || return 1
  mapfile -t brokers < <(grep -oE '\{"id":[0-9]+,[^}]*\}' <<< "$status")
  ((${#brokers[@]} > 0))
}

is_leaving() { (($(field id "$1") >= BROKERS)); }
is_down() { [ "$(field state "$1")" = down ]; }
has_replicas() { [ "$(field replicas "$1")" != 0 ]; }

wait_until() {
  local deadline=$((SECONDS + WAIT_SECONDS))
  until "$@"; do
    ((SECONDS < deadline)) || return 1
    sleep 1
  done
}

# read_stateful_set NAME: sets `replicas` and `checksum`. Fails if there is none, as at the first sync of Argo CD.
read_stateful_set() {
  local object
  if ! object=$(api "/apis/apps/v1/namespaces/$NAMESPACE/statefulsets/$1"); then
    [ "$(field reason "$object")" = NotFound ] || fail "cannot read the StatefulSet $1: $object"
    return 1
  fi
  replicas=$(field replicas "${object#*$'\n  "spec": {'}")
  checksum=$(field highwater/template-checksum "$object")
}

is_in_sync() { curl -fs --max-time 5 -o /dev/null "http://$1.$POD_DOMAIN:9404/readyz/in-sync"; }

# A network plug-in may refuse a new pod's connections for some seconds, so a failed request alone does not show that a node has failed.
has_failed() {
  local pod pattern='"type": "Ready",[^}]*"status": "True"'
  ! is_in_sync "$1" || return 1
  if ! pod=$(api "/api/v1/namespaces/$NAMESPACE/pods/$1"); then
    [ "$(field reason "$pod")" = NotFound ] || fail "cannot read the pod $1: $pod"
  fi
  [[ ! $pod =~ $pattern ]]
}

# can_restart NAME COUNT. Kubernetes restarts the last pod first, whatever the state of the others. If that pod is not
# in sync itself, the update may be the repair of a failed one.
can_restart() {
  local ordinal
  if has_failed "$1-$(($2 - 1))"; then return 0; fi
  for ((ordinal = 0; ordinal < $2 - 1; ordinal++)); do
    behind=$1-$ordinal
    is_in_sync "$behind" || return 1
  done
}

# check_restart NAME WANTED_REPLICAS WANTED_CHECKSUM
check_restart() {
  read_stateful_set "$1" && [ "$checksum" != "$3" ] || return 0
  wait_until can_restart "$1" $((replicas < $2 ? replicas : $2)) ||
    fail "$behind is not in sync, so restarting another pod could stop writes: repair it first, or upgrade with --no-hooks"
}

drain() {
  local broker ids=''
  read_stateful_set "$RELEASE-broker" && ((replicas > BROKERS)) || return 0
  wait_until read_brokers || fail "the cluster does not respond, so no broker can be drained; none was removed"
  for broker in "${brokers[@]}"; do
    if is_leaving "$broker" && { has_replicas "$broker" || ! is_down "$broker"; }; then ids+=${ids:+,}$(field id "$broker"); fi
  done
  [ -n "$ids" ] || return 0
  highwater balance "${cluster[@]}" --drain "$ids" --throttle "$DRAIN_THROTTLE" --execute || fail "the drain failed; no broker was removed"
  wait_until are_drained || fail "replicas remain on the brokers $ids; none was removed"
}

are_drained() {
  local broker
  read_brokers || return 1
  for broker in "${brokers[@]}"; do
    if is_leaving "$broker" && has_replicas "$broker"; then return 1; fi
  done
}

# A broker keeps the cordon of its drain, and would stay empty after a later scale-up.
uncordon() {
  local entity=(--entity-type brokers --entity-name "$1") configs
  configs=$(timeout 20 highwater configs "${cluster[@]}" --describe "${entity[@]}") || return 1
  [[ $configs != *cordoned.log.dirs=* ]] || timeout 20 highwater configs "${cluster[@]}" --alter "${entity[@]}" --delete-config cordoned.log.dirs
}

# Succeeds when the cluster has exactly the wanted brokers.
update_membership() {
  local broker id wanted=0
  pending="the cluster does not respond"
  read_brokers || return 1
  for broker in "${brokers[@]}"; do
    id=$(field id "$broker")
    if is_leaving "$broker"; then
      if has_replicas "$broker"; then fail "broker $id was removed with its replicas: raise brokers.replicas again, then lower it with hooks"; fi
      pending="broker $id has not stopped"
      is_down "$broker" && highwater cluster unregister "${cluster[@]}" --id "$id" || return 1
    else
      wanted=$((wanted + 1))
      pending="broker $id has not started"
      has_replicas "$broker" || { ! is_down "$broker" && uncordon "$id"; } || return 1
    fi
  done
  pending="only $wanted of $BROKERS brokers have started"
  ((wanted == BROKERS))
}

# Sets `voters` to their number.
read_voters() {
  local status
  status=$(timeout 20 highwater metadata-quorum "${cluster[@]}" describe --replication) || return 1
  voters=$(grep -cE '(Leader|Follower)\s*$' <<< "$status")
}

has_all_voters() { read_voters && ((voters == CONTROLLERS)); }

# Controllers can be added only to a dynamic quorum, and must not be removed by stopping them.
prepare_quorum() {
  if ((ADDED_CONTROLLERS == 0)); then
    # Without the cluster, this upgrade may be its repair.
    has_added_controllers && fail "controllers.added cannot be lowered"
    return 0
  fi
  # The StatefulSet is also missing while its volumes are enlarged.
  read_stateful_set "$RELEASE-broker" || read_voters || fail "controllers.added is for a cluster that exists: for a new one, set controllers.replicas"
  wait_until read_voters || fail "the quorum does not respond, so no controller can be added: repair it first, or upgrade with --no-hooks"
  ((voters <= CONTROLLERS)) || fail "the quorum has $voters controllers: controllers.added cannot be lowered"
  highwater features "${cluster[@]}" upgrade --feature kraft.version=1 || fail "the quorum could not be made dynamic"
}

has_added_controllers() {
  local config
  # shellcheck disable=SC2016
  config=$(api "/api/v1/namespaces/$NAMESPACE/configmaps/$RELEASE" 2> /dev/null) && [[ $config == *'\ncontroller.quorum.auto.join.enable=${env:'* ]]
}

# The fewest replicas of a topic's partitions, or nothing if it does not exist.
replicas_of() { sed -nE "s/^Topic: $1\s.*ReplicationFactor: ([0-9]+).*/\1/p" <<< "$topics"; }

# internal_topic NAME REPLICAS [IN_SYNC]: its entry, if it exists. These topics have replication settings of their own.
internal_topic() {
  local replicas
  replicas=$(replicas_of "$1")
  [ -z "$replicas" ] || echo "  $1: {replicas: $((replicas > $2 ? replicas : $2))${3:+", config: {min.insync.replicas: $3}"}},"
}

# A cluster keeps the min.insync.replicas of its first start, and each topic the replicas that it was created with. Only a cluster
# that has grown gets more replicas: in another, a topic with few has them on purpose.
replication_file() {
  local topics defaults in_sync offsets most
  topics=$(highwater topics "${cluster[@]}" --describe) || return
  defaults=$(highwater configs "${cluster[@]}" --describe --entity-type brokers --entity-default) || return
  in_sync=$(sed -nE 's/^\s*min\.insync\.replicas=([0-9]+) .*/\1/p' <<< "$defaults")
  offsets=$(replicas_of __consumer_offsets)
  most=$(replicas_of '\S+' | sort -n | tail -n 1)
  if [[ -n $in_sync && $SETS_MIN_IN_SYNC == true ]] || ((${in_sync:-$MIN_IN_SYNC} < MIN_IN_SYNC)); then
    echo "settings: {min.insync.replicas: $MIN_IN_SYNC}"
  else
    [[ ${in_sync:-$MIN_IN_SYNC} == "$MIN_IN_SYNC" ]] || echo "The cluster keeps min.insync.replicas=$in_sync; to lower it, set it in config" >&2
    echo "settings: {}"
  fi
  if ((${in_sync:-$MIN_IN_SYNC} < MIN_IN_SYNC || ${offsets:-$OFFSETS_REPLICAS} < OFFSETS_REPLICAS || ${most:-$REPLICAS} < REPLICAS)); then
    echo "minimum-replicas: $REPLICAS"
    echo "topics: {"
    internal_topic __consumer_offsets "$OFFSETS_REPLICAS"
    internal_topic __transaction_state "$TRANSACTIONS_REPLICAS" "$TRANSACTIONS_IN_SYNC"
    internal_topic __share_group_state "$SHARE_REPLICAS" "$SHARE_IN_SYNC"
    echo "  }"
  fi
}

# The first broker restarts at the same time, so a request may fail.
update_replication() {
  replication_file > /tmp/replication.yaml && highwater apply /tmp/replication.yaml "${cluster[@]}" --throttle "$DRAIN_THROTTLE" --yes
}

is_ready() {
  local trust=()
  if [ -d /etc/highwater/tls ]; then trust=(--cacert /etc/highwater/tls/ca.crt); fi
  [ -z "$1" ] || curl -fs --max-time 5 -o /dev/null "${trust[@]}" "$1/readyz"
}

# Apache's worker responds with 404 until it has started.
has_connect_api() {
  local trust=()
  if [ -d /etc/highwater/tls ]; then trust=(--cacert /etc/highwater/tls/ca.crt); fi
  [[ $(curl -s --max-time 5 -o /dev/null -w '%{http_code}' "${trust[@]}" "$1/connectors") =~ 200|401 ]]
}

have_all_started() {
  local broker started=0
  read_brokers || return 1
  for broker in "${brokers[@]}"; do
    if ! is_leaving "$broker" && ! is_down "$broker"; then started=$((started + 1)); fi
  done
  ((started == BROKERS))
}

apply_objects() {
  local url
  for url in "$HIGHWATER_REGISTRY_URL" "${HIGHWATER_CONNECT_URL%,*}" "$HIGHWATER_SQL_URL"; do
    wait_until is_ready "$url" || fail "$url is not ready"
  done
  if [[ $HIGHWATER_CONNECT_URL == *,* ]]; then
    wait_until has_connect_api "${HIGHWATER_CONNECT_URL#*,}" || fail "Apache's Connect workers are not ready"
  fi
  highwater apply $chart/objects.yaml "${cluster[@]}" --secrets /etc/highwater/secrets --throttle "$DRAIN_THROTTLE" --yes ${PRUNE:+--prune "$PRUNE"}
}

write_logins
write_stores
if [ "$1" = before ]; then
  check_restart "$RELEASE-broker" "$BROKERS" "$BROKER_CHECKSUM"
  if [ -v CONTROLLER_CHECKSUM ]; then check_restart "$RELEASE-controller" "$CONTROLLERS" "$CONTROLLER_CHECKSUM"; fi
  prepare_quorum
  drain
elif [ "$1" = apply ]; then
  wait_until have_all_started || fail "not all brokers have started"
  apply_objects
else
  wait_until update_membership || fail "the upgrade was applied, but $pending: repeat it when that is resolved"
  ((ADDED_CONTROLLERS == 0)) || wait_until has_all_voters || fail "the upgrade was applied, but not all controllers have joined the quorum"
  wait_until update_replication || fail "the upgrade was applied, but not its replication settings: repeat it"
  if [ -e $chart/objects.yaml ]; then apply_objects; fi
fi
