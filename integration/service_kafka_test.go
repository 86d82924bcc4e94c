//go:build proof

package integration

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const kafkaOptions = `{
	"service": {"replace_after": "20s"},
	"brokers": {"cpus": 1, "mem": 768, "heap": 320, "disk": 1024},
	"kafka": {"offsets.topic.num.partitions": 3}
}`

// producer sends numbers to a topic and notes which of them were acknowledged.
type producer struct {
	stop context.CancelFunc
	done chan struct{}
	last int
	err  error
}

func kafkaClient(t *testing.T, k *service, opts ...kgo.Opt) *kgo.Client {
	t.Helper()
	cl, err := kgo.NewClient(append([]kgo.Opt{kgo.SeedBrokers(k.endpoint(t, "client")...), kgo.Dialer(dialer.DialContext)}, opts...)...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cl.Close)
	return cl
}

// produce sends numbers from first on, one after the other, each to all copies.
func produce(t *testing.T, k *service, first int, opts ...kgo.Opt) *producer {
	t.Helper()
	cl := kafkaClient(t, k, append(opts, kgo.DefaultProduceTopic("numbers"), kgo.RequiredAcks(kgo.AllISRAcks()), kgo.ProducerLinger(0))...)
	ctx, cancel := context.WithCancel(t.Context())
	p := &producer{stop: cancel, done: make(chan struct{}), last: first - 1}
	begun := make(chan struct{})
	go func() {
		defer close(p.done)
		pace := time.Tick(25 * time.Millisecond) // leaves the cores to the brokers that start
		for n := first; ctx.Err() == nil; n++ {
			<-pace
			one, end := context.WithTimeout(context.WithoutCancel(ctx), 2*time.Minute)
			p.err = cl.ProduceSync(one, kgo.StringRecord(strconv.Itoa(n))).FirstErr()
			end()
			if p.err != nil {
				p.err = fmt.Errorf("number %d: %w", n, p.err)
				return
			}
			if p.last = n; n == first {
				close(begun)
			}
		}
	}()
	t.Cleanup(func() { cancel(); <-p.done })
	select { // a producer that has never reached the brokers gives up at once
	case <-begun:
	case <-p.done:
	}
	return p
}

// end stops the producer and returns the last number that was acknowledged.
func (p *producer) end(t *testing.T) int {
	t.Helper()
	p.stop()
	<-p.done
	if p.err != nil {
		t.Fatal(p.err)
	}
	return p.last
}

// hasNumbers fails the test unless the topic has all numbers from 1 to last.
func hasNumbers(t *testing.T, k *service, last int, opts ...kgo.Opt) {
	t.Helper()
	cl := kafkaClient(t, k, append(opts, kgo.ConsumeTopics("numbers"), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))...)
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	seen := make(map[string]bool)
	for len(seen) < last {
		all := cl.PollFetches(ctx)
		if err := ctx.Err(); err != nil {
			t.Fatalf("%d of %d acknowledged numbers can be read: %v", len(seen), last, errors.Join(err, all.Err()))
		}
		all.EachRecord(func(r *kgo.Record) {
			if n, err := strconv.Atoi(string(r.Value)); err == nil && n <= last {
				seen[string(r.Value)] = true
			}
		})
	}
}

func TestServiceKafkaKeepsEveryAcknowledgedMessage(t *testing.T) {
	c := newCluster(t, 1, 5)
	c.offer(t, "apache/kafka:4.3.2")
	k := &service{c, "kafka"}
	k.install(t, kafkaOptions, 10*time.Minute, 3)
	c.mustDcos(t, "service", "plan", "start", "kafka", "topic", "--wait", "-p", "name=numbers", "-p", "partitions=6")

	last := 0
	step := func(name string, do func(t *testing.T)) {
		t.Helper()
		if t.Failed() {
			return
		}
		began := time.Now()
		t.Run(name, func(t *testing.T) {
			p := produce(t, k, last+1)
			do(t)
			before := last
			last = p.end(t)
			t.Logf("%d numbers were acknowledged meanwhile", last-before)
			hasNumbers(t, k, last)
		})
		t.Logf("%s took %v", name, time.Since(began).Round(time.Second))
	}

	step("a host dies", func(t *testing.T) {
		before := k.ready(t, time.Minute, 3)["broker-0"]
		dead := k.host(t, before)
		if err := dead.Crash(); err != nil {
			t.Fatal(err)
		}
		k.moved(t, 10*time.Minute, before)
		k.ready(t, 2*time.Minute, 3)
		if err := dead.Boot(t.Context()); err != nil {
			t.Fatal(err)
		}
		if err := c.waitHealthy(t.Context()); err != nil {
			t.Fatal(err)
		}
	})
	step("a setting changes", func(t *testing.T) {
		k.update(t, `{"kafka": {"log.retention.hours": 24}}`)
		k.ready(t, 10*time.Minute, 3)
	})
	step("it grows and shrinks", func(t *testing.T) {
		k.update(t, `{"brokers": {"count": 4}}`)
		k.ready(t, 10*time.Minute, 4)
		k.update(t, `{"brokers": {"count": 3}}`)
		k.ready(t, 10*time.Minute, 3)
	})
	if t.Failed() {
		return
	}
	c.mustDcos(t, "package", "uninstall", "kafka", "--yes")
	k.gone(t, 2*time.Minute)
}

func TestServiceKafkaGrowsFromOneBroker(t *testing.T) {
	c := newCluster(t, 1, 3)
	c.offer(t, "apache/kafka:4.3.2")
	k := &service{c, "kafka"}
	k.install(t, `{"brokers": {"count": 1, "cpus": 1, "mem": 768, "heap": 320, "disk": 1024}, "kafka": {"offsets.topic.num.partitions": 3}}`, 5*time.Minute, 1)
	c.mustDcos(t, "service", "plan", "start", "kafka", "topic", "--wait", "-p", "name=numbers")
	last := 0
	for _, count := range []int{3, 1} {
		p := produce(t, k, last+1)
		k.update(t, fmt.Sprintf(`{"brokers": {"count": %d}}`, count))
		k.ready(t, 10*time.Minute, count)
		last = p.end(t)
		hasNumbers(t, k, last)
		quorum := c.mustDcos(t, "task", "exec", "kafka/broker-0", "sh", "/etc/kafka/tool", "MetadataQuorumCommand", "describe", "--status")
		_, voters, _ := strings.Cut(quorum, "CurrentVoters:")
		voters, _, _ = strings.Cut(voters, "CurrentObservers:")
		if n := strings.Count(voters, "directoryId"); n != count {
			t.Errorf("%d controllers vote, want %d:\n%s", n, count, quorum)
		}
	}
}

var describedPartition = regexp.MustCompile(`Leader: (\d+)\tReplicas: ([\d,]+)`)

// hasShares fails the test unless the brokers have these numbers of copies of the topic, in
// any order, and lead as many partitions as each other. It asks Kafka's own tool.
func hasShares(t *testing.T, k *service, want ...int) {
	t.Helper()
	out := k.c.mustDcos(t, "task", "exec", "kafka/broker-0", "sh", "/etc/kafka/tool", "TopicCommand", "--describe", "--topic", "numbers")
	copies, leads := make([]int, len(want)), make([]int, len(want))
	for _, p := range describedPartition.FindAllStringSubmatch(out, -1) {
		for b := range want {
			if p[1] == strconv.Itoa(b) {
				leads[b]++
			}
			if slices.Contains(strings.Split(p[2], ","), strconv.Itoa(b)) {
				copies[b]++
			}
		}
	}
	if !slices.Equal(slices.Sorted(slices.Values(copies)), want) || uneven(leads) {
		t.Errorf("the brokers have %v copies and lead %v, want %v and even numbers:\n%s", copies, leads, want, out)
	}
}

func TestServiceKafkaInTwoZonesUpdatesFromItsFirstReleaseAndWaitsForAHungBroker(t *testing.T) {
	c := clusterAcross(t, "b", "a", "b")
	c.offer(t, "apache/kafka:4.3.1", "apache/kafka:4.3.2")
	k := &service{c, "kafka"}
	ignored := strings.Replace(kafkaOptions, `"kafka": {`, `"kafka": {"retention.ms": 1, `, 1)
	c.mustDcos(t, "package", "install", "kafka", "--package-version", "4.3.1", "--yes", "--no-wait", "--options", c.file(t, ignored))
	k.ready(t, 10*time.Minute, 3)
	c.mustDcos(t, "service", "plan", "start", "kafka", "topic", "--wait", "-p", "name=numbers", "-p", "partitions=6")
	p := produce(t, k, 1)
	update := []string{"package", "update", "kafka", "--package-version", "4.3.2", "--yes", "--no-wait"}
	if _, err := c.dcos(t, update...); err == nil || !strings.Contains(err.Error(), "set it to null") {
		t.Errorf("an update that keeps an option without effect: %v", err)
	}
	c.mustDcos(t, append(update, "--options", c.file(t, `{"kafka": {"retention.ms": null}}`))...)
	pods := k.ready(t, 10*time.Minute, 3)

	// The change comes before anyone has noticed, and begins with a broker that works.
	k.hangJava(t, pods["broker-2"], "kafka.Kafka")
	k.update(t, `{"kafka": {"log.retention.hours": 24, "min.insync.replicas": 1}}`)
	k.waitsFor(t, 8*time.Minute, pods, "broker-2")
	k.ready(t, 10*time.Minute, 3)
	settings := c.mustDcos(t, "task", "exec", "kafka/broker-0", "sh", "/etc/kafka/tool", "ConfigCommand", "--describe", "--all", "--broker", "1")
	for _, want := range []string{"log.retention.hours=24 ", "min.insync.replicas=1 "} {
		if !strings.Contains(settings, "  "+want) {
			t.Errorf("the broker has no %s:\n%s", want, settings)
		}
	}

	c.joinIn(t, "a")
	k.update(t, `{"brokers": {"count": 4}}`)
	k.ready(t, 10*time.Minute, 4)
	hasShares(t, k, 4, 4, 5, 5)
	hasNumbers(t, k, p.end(t))
}

func TestServiceKafkaInThreeZonesKeepsACopyInEach(t *testing.T) {
	c := clusterAcross(t, "a", "b", "c")
	c.offer(t, "apache/kafka:4.3.2")
	k := &service{c, "kafka"}
	k.install(t, kafkaOptions, 10*time.Minute, 3)
	c.mustDcos(t, "service", "plan", "start", "kafka", "topic", "--wait", "-p", "name=numbers", "-p", "partitions=6", "-p", "copies=3")
	p := produce(t, k, 1)
	c.joinIn(t, "a")
	k.update(t, `{"brokers": {"count": 4}}`)
	k.ready(t, 10*time.Minute, 4)
	hasShares(t, k, 3, 3, 6, 6)
	k.update(t, `{"brokers": {"count": 3}}`)
	before := k.ready(t, 10*time.Minute, 3)["broker-1"]
	hasShares(t, k, 6, 6, 6)

	c.mustDcos(t, "service", "pod", "replace", "kafka", "broker-1")
	k.moved(t, 10*time.Minute, before)
	hasNumbers(t, k, p.end(t))

	// Kafka's tools read the name as a pattern, which would match the other topic too.
	c.mustDcos(t, "service", "plan", "start", "kafka", "topic", "--wait", "-p", "name=n.mbers", "-p", "partitions=1")
	c.mustDcos(t, "service", "plan", "start", "kafka", "topic", "--wait", "-p", "name=n.mbers", "-p", "partitions=7")
	state := c.mustDcos(t, "task", "exec", "kafka/broker-0", "sh", "/etc/kafka/state")
	if strings.Count(state, "partition numbers ") != 6 || strings.Count(state, "partition n.mbers ") != 7 {
		t.Errorf("want 6 partitions of numbers and 7 of n.mbers:\n%s", state)
	}
}
