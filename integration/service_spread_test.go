package integration

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

// kafkaProgram returns a function that runs a program of the Kafka package with the awk
// that its image has.
func kafkaProgram(t *testing.T, name string) func(t *testing.T, args, input string) (out string, code int) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root, "packages", "K", "kafka", "1", "service.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	var spec struct {
		Pods map[string]struct{ Files map[string]string }
	}
	if err := yaml.Unmarshal(text, &spec); err != nil {
		t.Fatal(err)
	}
	program := []string{"-f", filepath.Join(root, "packages", "K", "kafka", "1", "scripts", name)}
	if short, ok := spec.Pods["broker"].Files["/etc/kafka/"+name]; ok {
		program = []string{short}
	}
	return func(t *testing.T, args, input string) (string, int) {
		t.Helper()
		all := []string{"awk"}
		for a := range strings.FieldsSeq(args) {
			all = append(all, "-v", a)
		}
		cmd := exec.CommandContext(t.Context(), "busybox", append(all, program...)...)
		cmd.Stdin = strings.NewReader(input)
		out, err := cmd.CombinedOutput()
		if exit := new(exec.ExitError); err != nil && !errors.As(err, &exit) {
			t.Fatal(err)
		}
		return string(out), cmd.ProcessState.ExitCode()
	}
}

// The exit codes of spread.awk.
const (
	spreadDone, spreadFails                = 0, 1
	spreadMoves, spreadElects, spreadWaits = 3, 4, 5
)

// kafkaPartition is a partition with its brokers, the preferred leader first.
type kafkaPartition struct {
	Topic     string
	Partition int
	Replicas  []int
}

// kafkaState returns what the package's script state prints. racks has a letter for each
// broker, or a dash if it is down. partitions are like "t:0,1" or, with those in sync and
// the leader, "t:0,1:1:1".
func kafkaState(racks, partitions string) string {
	var b strings.Builder
	b.WriteString("offsets.topic.replication.factor=3\n")
	for id, rack := range racks {
		if rack != '-' {
			fmt.Fprintf(&b, "broker %d 10.0.0.1 9092 %c\n", id, rack)
		}
	}
	number := map[string]int{}
	for p := range strings.FieldsSeq(partitions) {
		f := strings.Split(p, ":")
		if len(f) == 2 {
			f = append(f, f[1], strings.Split(f[1], ",")[0])
		}
		fmt.Fprintln(&b, "partition", f[0], number[f[0]], f[3], f[1], f[2])
		number[f[0]]++
	}
	return b.String()
}

func TestServiceKafkaMovesAsFewPartitionsAsPossible(t *testing.T) {
	t.Parallel()
	spread := kafkaProgram(t, "spread.awk")
	for name, c := range map[string]struct {
		args, racks, partitions string
		code                    int
		want                    string
	}{
		"a broker leaves":                       {"count=3", "aaaa", "t:3,0 t:1,2", spreadMoves, `[{"topic":"t","partition":0,"replicas":[0,`},
		"it goes to another rack":               {"count=3", "aabb", "t:3,0 t:2,1 t:1,2", spreadMoves, `[{"topic":"t","partition":0,"replicas":[0,2]}]`},
		"one that was removed has copies left":  {"count=2", "aa", "t:0,2:0:0", spreadMoves, `"replicas":[0,1]}]`},
		"a broker joins":                        {"count=2", "aa", "t:0 t:0", spreadMoves, `"replicas":[1]}]`},
		"all have as many":                      {"count=3", "aaa", "t:0,1,2 t:2,0,1", spreadDone, ""},
		"racks come before even shares":         {"count=4", "abca", "t:0,1,2 t:1,2,0 t:2,3,1 t:3,1,2", spreadDone, ""},
		"another one leads than should":         {"count=2", "aa", "t:0,1 t:1,0:0,1:0", spreadElects, `[{"topic":"t","partition":1}]`},
		"a topic gets more copies":              {"topic=t copies=2", "aa", "t:0 u:0 u:0", spreadMoves, `[{"topic":"t","partition":0,"replicas":[0,1]}]`},
		"a topic keeps copies in two racks":     {"topic=t copies=2", "aab", "t:1,0,2", spreadMoves, `[{"topic":"t","partition":0,"replicas":[1,2]}]`},
		"names of topics are no numbers":        {"topic=1e1 copies=1", "aa", "10:0,1 1e1:0", spreadDone, ""},
		"Kafka's own topics do with fewer":      {"count=2", "aaa", "__consumer_offsets:0,1,2", spreadMoves, `"replicas":[0,1]}]`},
		"Kafka's own topics get their three":    {"count=3", "aaa", "__consumer_offsets:0", spreadMoves, `"replicas":[0,`},
		"a user's topic with such a name stays": {"count=3", "aaa", "__t:0", spreadDone, ""},
		"more copies than brokers":              {"count=2", "aaa", "t:0,1,2", spreadFails, "topic t needs 3 brokers for its copies, but would have 2"},
		"a broker that is down costs no copies": {"count=3", "a-aa", "__consumer_offsets:0,1,2:0,2:0", spreadWaits, "broker-1"},
		"a move is under way":                   {"count=3", "aaaa", "t:0,1,2,3:0,1,3:0", spreadWaits, "partition 0 of topic t on broker-2"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			got, code := spread(t, c.args, kafkaState(c.racks, c.partitions))
			if code != c.code || !strings.Contains(got, c.want) || c.want == "" && got != "" {
				t.Errorf("got  %d %s\nwant %d %s", code, got, c.code, c.want)
			}
		})
	}
}

// kafkaShares returns how many copies each broker has, and how many partitions it should lead.
func kafkaShares(all []kafkaPartition, brokers int) (copies, leads []int) {
	copies, leads = make([]int, brokers), make([]int, brokers)
	for _, p := range all {
		leads[p.Replicas[0]]++
		for _, b := range p.Replicas {
			copies[b]++
		}
	}
	return copies, leads
}

func uneven(shares []int) bool { return slices.Max(shares)-slices.Min(shares) > 1 }

// perRack returns how many of some brokers each rack has.
func perRack(racks string, brokers []int) map[byte]int {
	in := map[byte]int{}
	for _, b := range brokers {
		in[racks[b]]++
	}
	return in
}

// spreadOut returns the partitions after the moves that the package makes for the first
// count brokers. It fails the test if one round of moves is not enough.
func spreadOut(t *testing.T, racks string, count int, before []kafkaPartition) []kafkaPartition {
	t.Helper()
	spread, all := kafkaProgram(t, "spread.awk"), slices.Clone(before)
	for round := 0; ; round++ {
		var text strings.Builder
		for _, p := range all {
			text.WriteString(" t:" + strings.ReplaceAll(strings.Trim(fmt.Sprint(p.Replicas), "[]"), " ", ","))
		}
		out, code := spread(t, "count="+strconv.Itoa(count), kafkaState(racks, text.String()))
		if code == spreadDone {
			return all
		}
		var moves struct{ Partitions []kafkaPartition }
		if err := json.Unmarshal([]byte(out), &moves); err != nil || code != spreadMoves || round > 0 {
			t.Fatalf("round %d in the racks %s with %v: exit code %d, %s", round, racks, all, code, out)
		}
		for _, p := range moves.Partitions {
			all[p.Partition] = p
		}
	}
}

func TestServiceKafkaGivesANewBrokerItsShareInOneTwoAndThreeZones(t *testing.T) {
	t.Parallel()
	var before []kafkaPartition
	for p := range 6 {
		before = append(before, kafkaPartition{"t", p, []int{p % 3, (p + 1) % 3, (p + 2) % 3}})
	}
	for racks, want := range map[string][]int{"aaaa": {4, 4, 5, 5}, "baba": {4, 4, 5, 5}, "abca": {3, 3, 6, 6}} {
		copies, leads := kafkaShares(spreadOut(t, racks, 4, before), 4)
		if !slices.Equal(slices.Sorted(slices.Values(copies)), want) || copies[3] != want[0] || uneven(leads) {
			t.Errorf("in the zones %s the brokers have %v copies and lead %v, want %v with the fewest moves", racks, copies, leads, want)
		}
	}
}

func TestServiceKafkaSpreadsAnyPartitionsEvenlyAndKeepsTheirZones(t *testing.T) {
	t.Parallel()
	for seed := range uint64(90) {
		r := rand.New(rand.NewPCG(seed, 0))
		zones, had, count := 1+int(seed%3), 3+r.IntN(5), 3+r.IntN(6)
		var racks string
		for range max(had, count) {
			racks += string("abc"[r.IntN(zones)])
		}
		before, want := make([]kafkaPartition, 1+r.IntN(30)), 1+r.IntN(3)
		for p := range before {
			before[p] = kafkaPartition{"t", p, r.Perm(had)[:want]}
		}
		after := spreadOut(t, racks, count, before)
		fail := func(format string, args ...any) {
			t.Helper()
			t.Fatalf("seed %d, %d brokers of %s: %s\nbefore %v\nafter  %v", seed, count, racks, fmt.Sprintf(format, args...), before, after)
		}
		copies, leads := kafkaShares(after, len(racks))
		if !uneven(copies[:count]) && uneven(leads[:count]) {
			fail("the brokers lead %v", leads)
		}
		left := len(perRack(racks, r.Perm(count)))
		for i, p := range after {
			in := perRack(racks, p.Replicas)
			if len(slices.Compact(slices.Sorted(slices.Values(p.Replicas)))) != want || len(p.Replicas) != want || slices.Max(p.Replicas) >= count {
				fail("partition %d is on %v", i, p.Replicas)
			}
			if len(in) < min(left, len(perRack(racks, before[i].Replicas))) {
				fail("partition %d is only in %q", i, slices.Sorted(maps.Keys(in)))
			}
			for _, from := range p.Replicas {
				for to := range count {
					safe := racks[to] == racks[from] || in[racks[to]] < in[racks[from]]
					if safe && !slices.Contains(p.Replicas, to) && copies[from] > copies[to]+1 {
						fail("the brokers have %v copies, though partition %d could move from %d to %d", copies, i, from, to)
					}
				}
			}
		}
	}
}

func TestServiceKafkaSaysWhenItNeedsABroker(t *testing.T) {
	t.Parallel()
	needed := kafkaProgram(t, "needed.awk")
	const leader = "NodeId DirectoryId LogEndOffset Lag LastFetchTimestamp LastCaughtUpTimestamp Status\n0 a 9 0 1800000020000 1800000020000 Leader\n"
	for name, c := range map[string]struct{ controllers, partitions, want string }{
		"all are in sync":              {"2 c 9 0 1800000019900 1800000019900 Follower\n", "t:0,1,2", ""},
		"a topic has a single copy":    {"", "t:1", ""},
		"another copy is behind":       {"", "t:0,1,2 t:0,1,2:0,1:0", "partition 1 of topic t"},
		"its own copy is behind":       {"", "t:0,1,2:0,2:0", ""},
		"it has no part in the lack":   {"", "t:0,2,11:0,11:0", ""},
		"another controller is behind": {"2 c 5 4 1800000000000 1800000000000 Follower\n", "", "controller of broker-2"},
		"its own controller is behind": {"1 b 5 4 -1 -1 Follower\n3 d 5 4 -1 -1 Observer\n", "", ""},
	} {
		got, code := needed(t, "me=1", leader+c.controllers+kafkaState("aaa", c.partitions))
		if !strings.Contains(got, c.want) || (code == 0) != (c.want == "") {
			t.Errorf("%s: exit code %d, %q, want %q", name, code, got, c.want)
		}
	}
}

func TestServiceKafkaKeepsALostBrokerThatHasTheOnlyCopy(t *testing.T) {
	t.Parallel()
	lost := kafkaProgram(t, "lost.awk")
	for partitions, want := range map[string]string{"t:0,1,2:0,2:0": "", "t:0,1,2:0,2:0 u:1:-:-1": "all messages of topic u"} {
		if got, code := lost(t, "", kafkaState("a-a", partitions)); !strings.Contains(got, want) || (code == 0) != (want == "") {
			t.Errorf("%s: exit code %d, %q, want %q", partitions, code, got, want)
		}
	}
}

// Half a list of partitions would make a broker ready too early.
func TestServiceKafkaTakesOnlyAWholeAnswerOfABroker(t *testing.T) {
	t.Parallel()
	state := kafkaProgram(t, "state.awk")
	const answer = "\x00\x00\x00\x00" + "\x00\x00\x00\x00" + "\x00\x00\x00\x00" + // size, id, delay
		"\x00\x00\x00\x01" + "\x00\x00\x01\x02" + "\x00\x01h" + "\x00\x00\x23\x84" + "\x00\x05K\xc3\xb6 n" + // a broker
		"\xff\xff" + "\x00\x00\x00\x00" + // cluster, controller
		"\x00\x00\x00\x01" + "\x00\x00" + "\x00\x01t" + "\x00" + // a topic
		"\x00\x00\x00\x01" + "\x00\x05" + "\x00\x00\x00\x07" + "\xff\xff\xff\xff" + // a partition without a leader
		"\x00\x00\x00\x02" + "\x00\x00\x00\x00" + "\x00\x00\x01\x02" + "\x00\x00\x00\x00"
	for n := range len(answer) + 1 {
		var in strings.Builder
		for line := range slices.Chunk([]byte(answer[:n]), 16) {
			in.WriteString(strings.Trim(fmt.Sprintf("%d", line), "[]") + "\n")
		}
		got, code := state(t, "", in.String())
		if whole := n == len(answer); whole != (code == 0) || whole && got != "broker 258 h 9092 K%C3%B6%20n\npartition t 7 -1 0,258 -\n" {
			t.Errorf("%d of %d bytes: exit code %d, %q", n, len(answer), code, got)
		}
	}
}
