#!/bin/sh
# rack.sh ADDRESS prints the rack of a machine for the name node: the zone that the data node there reports. The name node
# remembers every answer until it ends. After a failure it uses its default rack, and asks again the next time.
answered=$MESOS_SANDBOX/racks
if page=$(curl --silent --noproxy '*' --connect-timeout 1 --max-time 10 --max-filesize 65536 "http://$1:$DATA_HTTP_PORT/conf?name=dcos.zone"); then
  zone=$(echo "$page" | sed -n 's|.*<value>\(.*\)</value>.*|\1|p' | head -n 1 | tr ' \t/' ___)
  # A data node that has yet to be updated reports none.
  [ -n "$zone" ] || exit 1
  [ -e "$answered" ] || touch "$answered"
  printf '/%s\n' "$zone"
  exit
fi

# It is a client's machine, which may get a data node later. Racks must all be equally deep, so the name node then refuses this
# answer, forgets it, and asks again. The first data node decides the depth, and must have registered by now.
[ -e "$answered" ] && [ $(($(date +%s) - $(date -r "$answered" +%s))) -gt 10 ] && echo /no-data-node/client
