#!/bin/sh
# node.sh FUNCTION [ARGUMENTS] talks to this node and its peers.

tool() {
  java -Xmx48m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -XX:-UsePerfData -Dlogback.configurationFile=/etc/zookeeper/quiet.xml \
    -cp "$(find /apache-zookeeper-*-bin/lib -name '*.jar' ! -name 'jline*' | tr '\n' :)" "$@"
}

# Runs a command of ZooKeeper's shell, or those on standard input, as the superuser.
client() {
  login=
  [ "$ZK_LOCKED" = false ] || login=-Djava.security.auth.login.config=/etc/zookeeper/jaas.conf
  {
    [ -n "$login" ] || echo "addauth digest super:$(cat /etc/zookeeper/password)"
    if [ $# = 0 ]; then cat; else echo "$*"; fi
  } | tool ${login:+"$login"} -Dzookeeper.fips-mode=false org.apache.zookeeper.ZooKeeperMain -server "$ZK_LOCAL:$ZK_PORT"
}

# Sends a four-letter word to this node, or to a host. Not every nc gives up on a hung peer by itself.
ask() {
  if [ $# = 2 ] && [ "$ZK_LOCKED" = true ]; then
    tool -Dzookeeper.ssl.trustStore.location=/etc/zookeeper/ca.pem org.apache.zookeeper.client.FourLetterWordMain "$2" "$ZK_PORT" "$1" true
  else
    printf %s "$1" | timeout 10 nc -w 3 "${2:-$ZK_LOCAL}" "$ZK_PORT"
  fi
}

serves() { ask srvr "$@" | grep -E '^Mode: (leader|follower)'; }

unreachable() { ! ask srvr "$1" | grep ^Mode:; }

# Succeeds if this node is a member in a role. The list is empty unless the node serves clients.
member() {
  members=$(ask conf | sed '1,/^membership/d')
  echo "$members" | grep -q "^server.$ZK_ID=.*:$1"
}

# Succeeds if the node votes and serves clients. Adds it to the ensemble if it does not vote yet.
join() {
  member participant && return
  [ -n "$members" ] && [ ! -e /data/left ] || return 1
  if [ "$ZK_LOCKED" = true ]; then # -add would insist on an address for clients
    others=$(echo "$members" | grep ^server | grep -v "^server.$ZK_ID=" | tr '\n' ,)
    client reconfig -v "$(echo "$members" | sed -n 's/^version=//p')" -members "$others$(cat /etc/zookeeper/self)"
  else
    client reconfig -add "$(cat /etc/zookeeper/self)"
  fi
  member participant
}

leave() {
  touch /data/left
  for _ in 1 2 3 4 5 6; do
    member '' || [ -z "$members" ] || return 0
    client reconfig -remove "$ZK_ID"
    sleep 2
  done
  return 1
}

# Succeeds if most members serve clients without this one, or if waiting cannot help.
majority() {
  own=$(ask conf)
  case $own in
  *membership*) ;;
  *"not currently serving"*) return 0 ;;
  *) echo "node-$((ZK_ID - 1)) does not answer" >&2 && return 1 ;;
  esac
  all=0 up=0 down=
  for host in $(echo "$own" | sed -n 's/^server\.[0-9]*=\([^:]*\):.*:participant.*/\1/p'); do
    all=$((all + 1))
    [ "${host%%.*}" != "node-$((ZK_ID - 1))" ] || continue
    if serves "$host"; then up=$((up + 1)); else down="$down ${host%%.*}"; fi
  done
  [ -z "$down" ] || [ $((2 * up)) -gt $all ] || {
    echo "only $up of $all members would be left to serve clients; not serving:$down" >&2
    return 1
  }
}

"$@"
