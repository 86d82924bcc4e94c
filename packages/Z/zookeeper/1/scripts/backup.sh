#!/bin/sh
# backup.sh save|seed copies the snapshots and logs of a running node, or gives them to a new one.
set -eu
store() { /opt/dcos/bin/dcos store "$@"; }

# Lists the snapshots or the logs, the oldest first. Their names end in hexadecimal numbers.
files() { find . -name "$1.*" | awk '{ print length($0), $0 }' | LC_ALL=C sort -k 1,1n -k 2 | cut -d ' ' -f 2; }

save() {
  /opt/dcos/scripts/node.sh serves || { echo "the node has no leader, so its data may be old" >&2 && exit 1; }
  work=/data/saving
  trap 'rm -rf "$work"' EXIT
  rm -rf "$work" && mkdir -p "$work/snapshots" "$work/logs"
  cd /data/version-2
  # A snapshot needs the changes that were logged while it was written, so the logs come second. The newest snapshot
  # may be unfinished, and tar fails on a file that grows.
  for snapshot in $(files snapshot | tail -n 2); do cp "$snapshot" "$work/snapshots"; done
  store put snapshots -- tar -cz -f - -C "$work/snapshots" .
  last=
  for log in $(files log); do
    [ -z "$last" ] || ln "$last" "$work/logs"
    last=$log
  done
  if [ -n "$last" ]; then
    # The server fills this file while it is copied. Up to the first difference, the copy has no gap.
    cp "$last" "$work/logs"
    differs=$(cmp -l "$last" "$work/logs/$last" 2>/dev/null | awk '{ print $1; exit }')
    [ -z "$differs" ] || truncate -s $((differs - 1)) "$work/logs/$last"
  fi
  store put logs -- tar -cz -f - -C "$work/logs" .
}

seed() {
  [ ! -e /data/version-2 ] || return 0
  work=/data/seeding
  rm -rf "$work" && mkdir -p "$work/version-2"
  for part in snapshots logs; do
    store get "$part" "$work/$part"
    tar -xz -f "$work/$part" -C "$work/version-2"
  done
  sync "$work"/version-2/* "$work/version-2"
  mv "$work/version-2" /data
  rm -r "$work"
}

"$@"
