#!/bin/sh
# start.sh found|join runs the server. The argument says what a node without data does.
set -eu
cd /data
echo "$ZK_ID" >myid

# ZooKeeper changes zoo.cfg: there it notes the file with the members. A node without data asks the others for them. It
# must not vote before it has the data, because it might have been there when something was written; ZooKeeper
# knows by the file initialize that there never was any. A restored node has data, but no members yet.
if ! ls version-2/snapshot.* >/dev/null 2>&1 || [ ! -s zoo.cfg ]; then
  if [ "$1" = found ]; then
    touch initialize
    cat /etc/zookeeper/self >members
  else
    grep -v "^server.$ZK_ID=" /etc/zookeeper/first >members
    sed s/:participant/:observer/ /etc/zookeeper/self >>members
  fi
  echo dynamicConfigFile=/data/members >zoo.cfg
fi

hash=$(printf %s "super:$(cat /etc/zookeeper/password)" | sha1sum | cut -c 1-40 | sed 's/../0x& /g')
{
  cat /etc/zookeeper/zoo.cfg
  echo "DigestAuthenticationProvider.superDigest=super:$(for byte in $hash; do printf %b "\\0$(printf %o "$byte")"; done | base64)"
  # ZooKeeper watches the directory of this file for renewals, and would see none behind a link.
  [ "$ZK_LOCKED" = false ] || echo "ssl.quorum.keyStore.location=$(readlink -f /etc/zookeeper/node.pem)"
  grep ^dynamicConfigFile= zoo.cfg
} >next.cfg
sync next.cfg
mv next.cfg zoo.cfg
exec java @/etc/zookeeper/java.options -cp "$(echo /apache-zookeeper-*-bin)/lib/*" \
  org.apache.zookeeper.server.quorum.QuorumPeerMain /data/zoo.cfg
