#!/bin/sh
# spread.sh [-v count=BROKERS] [-v topic=NAME -v copies=NUMBER] moves partitions until spread.awk is content, at no more than
# MOVE_RATE megabytes a second unless that is 0.
scripts=/opt/dcos/scripts
cd "$MESOS_SANDBOX" || exit
limit=
[ "$MOVE_RATE" = 0 ] || limit=$($scripts/throttle.sh bytes "$MOVE_RATE") || exit
while :; do
  sh /etc/kafka/state >state || exit
  awk "$@" -f $scripts/spread.awk /etc/kafka/server.properties state >next
  case $? in
  0) exec $scripts/throttle.sh remove ;;
  3) sh /etc/kafka/tool reassign.ReassignPartitionsCommand --execute --reassignment-json-file next ${limit:+--throttle "$limit"} || exit ;;
  4) sh /etc/kafka/tool LeaderElectionCommand --election-type preferred --path-to-json-file next || exit ;;
  5) [ "$(cat next)" = "$said" ] || cat next; said=$(cat next) ;;
  *) cat next >&2; exit 1 ;;
  esac
  sleep 3
done
