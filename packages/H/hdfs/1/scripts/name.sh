#!/bin/sh
# name.sh [create CLUSTER] runs one of NAMES name nodes. With an empty volume it copies the file system from the other one. Only
# the first name node creates one, once, and only if the journals are empty.
class=org.apache.hadoop.hdfs.server.namenode.NameNode
prepare() { java -Xmx256m -XX:TieredStopAtLevel=1 @/etc/hdfs/java.options $class "$@"; }
exists() { [ -e "$1" ]; }

# Works beside the place where name nodes look: what an interrupted attempt has left there proves that the journals were empty before.
create() {
  force=
  [ ! -e /data/new/current/VERSION ] || force=-force
  prepare -Ddfs.namenode.name.dir=/data/new -format -clusterId "$1" $force -nonInteractive || return
  adopt /data/new
}

# Gives the journals the file system of a backup. They have no other: a service is restored only while it is first deployed.
restore() {
  [ "$NAMES" = 1 ] || java @/etc/hdfs/server.options @/etc/hdfs/java.options $class \
    -Ddfs.namenode.name.dir=/data/seed -initializeSharedEdits -force || return
  adopt /data/seed
}

adopt() {
  [ "$NAMES" = 1 ] || sh /etc/hdfs/failover -formatZK -nonInteractive
  rm -rf /data/name
  mv "$1" /data/name
}

touch /data/leaving
until exists /data/name/current/fsimage_*; do
  if [ "$1" = create ] && [ -e /data/seed/current ]; then
    restore || exit
    break
  fi
  [ "$1" = create ] && create "$2" && break
  if [ "$NAMES" = 1 ]; then
    echo "The volume is empty. The index of all files was on the previous one, and there is no other name node that has it." >&2
  else
    prepare -bootstrapStandby -force -nonInteractive && break
  fi
  sleep 5
done

set --
# The data nodes of a restored service start empty, so the safe mode would never end.
[ ! -e /data/restored ] || set -- -Ddfs.namenode.safemode.threshold-pct=0
# This image exists between the plans prepare-upgrade and finish-upgrade. A newer Hadoop then keeps to the older format.
if exists /data/name/current/fsimage_rollback_*; then set -- "$@" -rollingUpgrade started; fi
exec java @/etc/hdfs/server.options @/etc/hdfs/java.options $class "$@"
