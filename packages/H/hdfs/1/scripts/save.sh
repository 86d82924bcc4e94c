#!/bin/sh
# save.sh FILE-SYSTEM [JOURNAL...] backs up this name node's newest image and all edits since. That needs no safe mode.
set -eu
name=$1
shift
from=/data/name/current
to=/data/saving
fail() { echo "$1" >&2; exit 1; }
# Prints the number of the transaction at the end of a file's name.
last_of() { echo "$1" | sed 's/.*[_-]0*\([0-9]\)/\1/'; }

# segment FIRST [JOURNAL...] gets the edits that begin with a transaction. A journal may have missed them.
# The name node comes last: as a standby it has none, and after a crash its own may end elsewhere.
segment() {
  first=$1
  shift
  for journal; do
    curl --silent --fail --noproxy '*' --connect-timeout 5 --speed-time 60 --remote-name --remote-header-name \
      "http://$journal/getJournal?jid=$name&segmentTxId=$first&inProgressOk=false" && return
    rm -f "$(printf edits_%019d "$first")"-*
  done
  ln "$from/$(printf edits_%019d "$first")"-* . 2>/dev/null && return
  fail "neither this name node nor a journal has the segment of edits that begins with transaction $first"
}

trap 'rm -rf $to' EXIT
rm -rf $to
mkdir $to
cd $to
# Links keep what the name node deletes meanwhile.
for image in "$from"/fsimage_[0-9]*[0-9][0-9]; do :; done
ln "$image" "$image.md5" .
cp $from/VERSION .
[ "$(md5sum <"${image##*/}" | cut -c 1-32)" = "$(cut -c 1-32 ./*.md5)" ] || fail "$image does not match its checksum"

end=$(sh /etc/hdfs/hdfs dfsadmin -rollEdits | sed -n 's/^New segment starts at txid //p')
[ -n "$end" ] || fail "no name node begins a new segment of edits: none leads, or it is in safe mode"
have=$(last_of "$image")
while [ $((have + 1)) -lt "$end" ]; do
  segment $((have + 1)) "$@"
  have=$(last_of "$(printf edits_%019d $((have + 1)))"-*)
done
# A name node refuses to start with fewer transactions.
echo "$have" >seen_txid
/opt/dcos/bin/dcos store put metadata $to
