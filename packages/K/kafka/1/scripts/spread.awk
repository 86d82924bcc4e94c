# Reads the settings and the state, and says what to do next, by its exit code: nothing (0), give up (1), move these
# partitions (3), elect the leaders of these (4), or wait (5).
# With count, the brokers below that number get even shares of copies and of leaders, and the others none. With topic, only
# that topic changes. No move puts the copies of a partition closer together in the racks, even if the shares stay uneven.
/^offsets.topic.replication.factor=/ { least["__consumer_offsets"] = setting() }
/^transaction.state.log.replication.factor=/ { least["__transaction_state"] = setting() }
/^share.coordinator.state.topic.replication.factor=/ { least["__share_group_state"] = setting() }
$1 == "broker" && stays($2) { rack[$2] = $5 ""; brokers++ }
$1 == "partition" && (topic == "" || $2 "" == topic "") {
  name[++n] = $2; number[n] = $3; leader[n] = $4; before[n] = $5; synced[n] = $6
}
function setting() { return substr($0, index($0, "=") + 1) + 0 }
function stays(b) { return count == "" || b + 0 < count + 0 }
function among(list, b) { return index("," list ",", "," b ",") }
function stop(code, why) { print why; exit code }
function add(p, b) { has[p, b] = 1; size[p]++; load[b]++; near[p, rack[b]]++ }
function drop(p, b) { delete has[p, b]; size[p]--; load[b]--; near[p, rack[b]]-- }

# Decides how many copies a partition gets, and keeps as many as it can, from different racks first. A partition that is
# being moved lists its old and its new brokers: its number of copies shows only when all are in sync.
function keep(p,   old, had, round, i) {
  want[p] = had = split(before[p], old, ",")
  if (topic != "") want[p] = copies + 0
  else if (name[p] in least) {
    if (want[p] < least[name[p]]) want[p] = least[name[p]]
    if (want[p] > brokers) want[p] = brokers
  }
  for (i = 1; i <= had; i++) if (stays(old[i]) && !among(synced[p], old[i]) || leader[p] < 0)
    stop(5, "waiting for partition " number[p] " of topic " name[p] " on broker-" old[i])
  for (round = 0; round < had; round++) for (i = 1; i <= had && size[p] < want[p]; i++)
    if ((old[i] in rack) && !((p, old[i]) in has) && near[p, rack[old[i]]] <= round) add(p, old[i])
  if (want[p] > brokers)
    stop(1, "topic " name[p] " needs " want[p] " brokers for its copies, but would have " brokers ": give it fewer copies with the plan topic")
}
# The broker for another copy: in the rack with the fewest copies of the partition, the one with the fewest in all.
function best(p,   b, score, lowest, found) {
  for (b in rack) if (!((p, b) in has)) {
    score = near[p, rack[b]] * 1000000000 + load[b]
    if (found == "" || score < lowest) { lowest = score; found = b }
  }
  return found
}
# The brokers of a partition: its leader, those that it had, and the new ones.
function after(p,   old, had, all, i, b) {
  if (p in lead) all = "," lead[p]
  had = split(before[p], old, ",")
  for (i = 1; i <= had; i++) if ((p, old[i]) in has && !among(all, old[i])) all = all "," old[i]
  for (b in rack) if ((p, b) in has && !among(all, b)) all = all "," b
  return substr(all, 2)
}

# What is shared out is first the copies, and then the lead among them.
function holds(p, b) { return leading ? lead[p] == b : ((p, b) in has) }
function takes(p, from, to) {
  if (leading) return (p, to) in has
  return !((p, to) in has) && (rack[to] == rack[from] || near[p, rack[to]] < near[p, rack[from]])
}
function pass(p, from, to) {
  if (leading) { lead[p] = to; load[from]--; load[to]++ } else { drop(p, from); add(p, to) }
}
# Passes one from a broker to one with at least two fewer, by way of others if it must. Returns whether it could.
function relieve(high, mean,   queue, last, from, via, low, i, tries, b) {
  queue[last = 1] = from[high] = low = high
  for (i = 1; i <= last && load[high] - load[low] < 2; i++)
    for (tries = 1; tries <= n && last < brokers && (load[high] - load[low] < 2 || load[low] >= mean); tries++) {
      at = (at + 1000002) % n + 1 # steps of a large prime reach every partition, and mix the topics
      if (holds(at, queue[i])) for (b in rack) if (!(b in from) && takes(at, queue[i], b)) {
        queue[++last] = b; from[b] = queue[i]; via[b] = at
        if (load[b] < load[low]) low = b
      }
    }
  if (load[high] - load[low] < 2) return 0
  for (; low != high; low = from[low]) pass(via[low], from[low], low)
  return 1
}
# Relieves the broker with the most, again and again. Returns whether anything has changed.
function even(   stuck, b, high, sum, changed) {
  for (b in rack) sum += load[b]
  for (;;) {
    high = ""
    for (b in rack) if (!(b in stuck) && (high == "" || load[b] > load[high])) high = b
    if (high == "") return changed
    if (relieve(high, sum / brokers)) changed = 1
    else stuck[high] = 1
  }
}
function mention(p, more) {
  printf "%s{\"topic\":\"%s\",\"partition\":%d%s}", mentioned++ ? "," : "{\"version\":1,\"partitions\":[", name[p], number[p], more
}
END {
  for (i = 0; i < count + 0; i++) if (!(i in rack)) stop(5, "waiting for broker-" i)
  for (p = 1; p <= n; p++) keep(p)
  for (p = 1; p <= n; p++) while (size[p] < want[p]) add(p, best(p))
  while (topic == "" && even());
  leading = 1
  for (b in rack) load[b] = 0
  for (p = 1; p <= n; p++) { split(after(p), list, ","); lead[p] = list[1]; load[list[1]]++ }
  while (topic == "" && even());
  for (p = 1; p <= n; p++) if (after(p) != before[p] "") mention(p, ",\"replicas\":[" after(p) "]")
  if (mentioned) stop(3, "]}")
  for (p = 1; p <= n; p++) if (lead[p] != leader[p]) mention(p, "")
  if (mentioned) stop(4, "]}")
}
