#!/bin/sh
# ask-tls.sh SECONDS HOST PORT sends the request on its input to a broker, and prints the answer. Neither side would close the
# connection, so the client is ended after as many bytes as the first four announce.
answer() {
  size=0
  for byte in $(dd bs=1 count=4 | od -An -to1); do
    printf %b "\\0$byte"
    size=$((size * 256 + 0$byte))
  done
  head -c $size
}

exec 2>/dev/null
sh -c 'echo $$; exec "$@"' sh openssl s_client -quiet -verify_return_error -no-CApath -no-CAstore \
  -CAfile /etc/kafka/ca.crt -cert /etc/kafka/own.pem -connect "$2:$3" | {
  read -r client
  # BusyBox's timeout would leave an orphan each time, which the broker, as the first process, never collects.
  sleep "$1" &
  timer=$!
  { answer <&3; kill $timer; } &
  wait $timer
  kill "$client"
  wait
} 3<&0
