#!/bin/sh
# Usage: lock.sh creates|joins CONFIG PORT -- prepares a node of a locked ring for its first start.
#
# A new ring has a superuser whose password everybody knows, and only a running node can change it. So the node that
# creates the ring first runs on PORT, where it accepts only clients with a certificate of the service. Safe to repeat.
set -eu
role=$1 config=$2 port=$3
data=/var/lib/cassandra etc=/etc/cassandra
export HOME="$MESOS_SANDBOX"

fail() {
	echo "$*" >&2
	exit 1
}

mark() {
	touch "$data/$1"
	sync "$data/$1" "$data"
}

# Reads the password from its input.
cql() { cqlsh --cqlshrc=$etc/cqlshrc --connect-timeout=60 --request-timeout=60 --encoding=utf-8 -u cassandra "$@" "$DCOS_IP" "$port" >"$HOME/lock.log" 2>&1; }

[ ! -e $data/locked ] || exit 0
[ -e $data/locking ] || [ ! -s $data/joined ] ||
	fail "this volume belongs to an open ring: install it without security.enabled, and restore its backup into a locked service"
if [ "$role" = joins ]; then
	mark locked
	exit 0
fi

mark locking
: >$data/joined
{
	sed 's/^  require_client_auth: false$/  require_client_auth: true/' "$config"
	echo "native_transport_port: $port"
} >"$HOME/lock.yaml"
grep -v '^-Dcassandra\.jmx\.' $etc/server.options >"$HOME/lock.options"
java @$etc/java.options @"$HOME/lock.options" -Dcassandra.config="file://$HOME/lock.yaml" -Dcassandra.superuser_setup_delay_ms=0 \
	-Dcassandra.skip_wait_for_gossip_to_settle=0 org.apache.cassandra.service.CassandraDaemon &
server=$!
until [ -s $data/joined ]; do
	kill -0 $server 2>/dev/null || fail "Cassandra ended before it was locked: see its log"
	sleep 1
done

tries=0
until echo cassandra | cql -f $etc/lock.cql || cql -e 'SHOW HOST' <$etc/lock.password; do
	tries=$((tries + 1))
	[ $tries -lt 10 ] || fail "cannot replace Cassandra's default password: $(tail -n 1 "$HOME/lock.log")"
	sleep 3
done

# Only an orderly end, which Java reports as 143, writes the password to the disk.
kill $server
code=0
wait $server || code=$?
[ $code = 143 ] || fail "Cassandra ended with the code $code while it was being locked"
mark locked
