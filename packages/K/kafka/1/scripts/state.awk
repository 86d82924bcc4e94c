# Reads the bytes of an answer to Metadata, version 4, as decimal numbers, and prints its brokers and partitions.
function byte() {
  for (; at >= NF; at = 0) if ((getline) <= 0) {
    print "the broker does not answer" | "cat 1>&2"
    exit 1
  }
  return $(++at) + 0
}
function number(bytes,   n) {
  if ((n = byte()) > 127) n -= 256
  while (--bytes) n = n * 256 + byte()
  return n
}
# The name of a rack can have any characters, but must be one word here.
function text(   n, c, s) {
  for (n = number(2); n > 0; n--) {
    c = byte()
    s = s sprintf(c > 37 && c < 127 ? "%c" : "%%%02X", c)
  }
  return s == "" ? "-" : s
}
function list(   n, s) {
  for (n = number(4); n > 0; n--) s = s "," number(4)
  return s == "" ? "-" : substr(s, 2)
}
BEGIN {
  number(4); number(4); number(4) # size, id of the request, delay
  for (brokers = number(4); brokers > 0; brokers--) {
    id = number(4); host = text(); port = number(4)
    print "broker", id, host, port, text()
  }
  text(); number(4) # cluster, controller
  for (topics = number(4); topics > 0; topics--) {
    number(2); topic = text(); byte() # error, name, internal
    for (partitions = number(4); partitions > 0; partitions--) {
      number(2); id = number(4); leader = number(4); replicas = list()
      print "partition", topic, id, leader, replicas, list()
    }
  }
}
