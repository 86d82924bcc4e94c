#!/bin/sh
# Looks after the throttle of moves. One that stayed would slow down every broker that catches up after a restart.
#
#   throttle.sh bytes RATE     prints the limit for RATE megabytes a second
#   throttle.sh change RATE    gives the moves under way another limit
#   throttle.sh remove         removes the throttle, unless partitions are moving
#   throttle.sh watch          runs beside a broker, and removes what a stopped plan or a lost machine has left

# The service's limits end in this, which tells them from those that an operator has set with Kafka's tools.
mark=000001

bytes() {
  case $1 in
  "" | 0* | *[!0-9]* | ???????*) echo "the rate must be a number of megabytes a second from 1 to 999999" >&2; return 1 ;;
  esac
  echo "$1$mark"
}

byte() { printf %b "\\0$(printf %o "$1")"; }

# throttled ID [HOST PORT] asks a broker for one setting with DescribeConfigs, version 1.
throttled() {
  broker=$1
  shift
  {
    printf '\0\0\0'; byte $((57 + ${#broker}))
    printf '\0\40\0\1\0\0\0\0\0\0\0\0\0\1\4\0'; byte ${#broker}
    printf '%s\0\0\0\1\0\41leader.replication.throttled.rate\0' "$broker"
  } | sh /etc/kafka/ask 15 "$@" 2>/dev/null | tr -c 0-9 ' ' | grep -q "$mark "
}

# Prints the ids of the brokers in $state that have the throttle.
all_throttled() {
  echo "$state" | grep ^broker | while read -r _ id host port _; do
    if throttled "$id" "$host" "$port"; then echo "$id"; fi
  done
}

# Succeeds if the answer to ListPartitionReassignments, version 0, has the size of an empty one.
at_rest() {
  [ "$(printf '\0\0\0\21\0\56\0\0\0\0\0\0\0\0\0\0\0\47\20\0\0' | sh /etc/kafka/ask 15 | wc -c)" -eq 18 ]
}

# Kafka's tool clears the working brokers and the topics that it is given, whether or not their copies are where the file says.
remove() {
  state=$(sh /etc/kafka/state) || return
  [ -n "$(all_throttled)" ] || return 0
  echo "$state" | awk '
    BEGIN { printf "{\"version\":1,\"partitions\":[" }
    $1 == "broker" { working = $2 }
    $1 == "partition" && $3 == 0 { printf "%s{\"topic\":\"%s\",\"partition\":0,\"replicas\":[%d]}", n++ ? "," : "", $2, working }
    END { print "]}" }' >"$MESOS_SANDBOX/topics"
  said=$(sh /etc/kafka/tool reassign.ReassignPartitionsCommand --verify --reassignment-json-file "$MESOS_SANDBOX/topics") ||
    { echo "$said" >&2; return 1; }
  echo "$said" | sed -n /^Clearing/p
}

case $1 in
bytes) bytes "$2" ;;
remove) remove ;;
change)
  limit=$(bytes "$2") && state=$(sh /etc/kafka/state) || exit
  ids=$(all_throttled)
  [ -n "$ids" ] || { echo "no throttled move is under way: the option brokers.move_rate is for later ones" >&2; exit 1; }
  for id in $ids; do
    sh /etc/kafka/tool ConfigCommand --alter --broker "$id" \
      --add-config "leader.replication.throttled.rate=$limit,follower.replication.throttled.rate=$limit" || exit
  done
  ;;
watch)
  me=$(sed -n s/^node.id=//p /etc/kafka/server.properties)
  # A throttle is set just before its move begins, so one look proves nothing. The brokers take turns, to spare starts of Java.
  looks=0
  while sleep 20; do
    if throttled "$me" && at_rest; then looks=$((looks + 1)); else looks=0; fi
    [ $looks -lt $((2 + me % 3)) ] || remove
  done
  ;;
*) echo "expected bytes, change, remove or watch" >&2; exit 2 ;;
esac
