//go:build proof

package integration

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	smallBrokers  = `"cpus": 1.5, "move_rate": 1, "mem": 768, "heap": 256, "disk": 1024, "java_options": ["-XX:TieredStopAtLevel=1"]`
	behindAnEntry = `"external": {"hosts": ["kafka.test", "kafka.test", "kafka.test"], "first_port": 19000}`
)

// fromOutside returns the options of a client that has only the file external.properties, and
// reaches the brokers only through the addresses of behindAnEntry.
func fromOutside(t *testing.T, k *service, file string) []kgo.Opt {
	t.Helper()
	set := map[string]string{}
	for line := range strings.Lines(file) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		set[key] = value
	}
	routes := map[string]string{}
	for i, at := range k.endpoint(t, "client") {
		routes[fmt.Sprint("kafka.test:", 19000+i)] = strings.Replace(at, ":9092", ":9094", 1)
	}
	return []kgo.Opt{
		kgo.SeedBrokers(strings.Split(set["bootstrap.servers"], ",")...),
		kgo.Dialer(func(ctx context.Context, network, to string) (net.Conn, error) {
			if routes[to] == "" {
				return nil, fmt.Errorf("no route to %s", to)
			}
			return dialer.DialContext(ctx, network, routes[to])
		}),
	}
}

// unthrottled returns an error that lists the throttles of three brokers and of a topic, if there are any.
func unthrottled(ctx context.Context, cl *kgo.Client, topic string) error {
	ask := kmsg.NewPtrDescribeConfigsRequest()
	ask.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic}}
	for id := range 3 {
		ask.Resources = append(ask.Resources, kmsg.DescribeConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: strconv.Itoa(id)})
	}
	got, err := ask.RequestWith(ctx, cl)
	if err != nil {
		return err
	}
	for _, r := range got.Resources {
		for _, c := range r.Configs {
			if strings.Contains(c.Name, ".throttled.") && c.Value != nil && *c.Value != "" {
				err = errors.Join(err, fmt.Errorf("%s has %s=%s", r.ResourceName, c.Name, *c.Value))
			}
		}
	}
	return err
}

// throttlesMoves tries three brokers with a move_rate of 1. It stops the plan of a move, speeds
// the move up, and expects the throttle to go all the same.
func throttlesMoves(t *testing.T, k *service, opts ...kgo.Opt) {
	t.Helper()
	cl := kafkaClient(t, k, append(opts, kgo.ProducerBatchCompression(kgo.NoCompression()))...)
	create := kmsg.NewPtrCreateTopicsRequest()
	create.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: "large", NumPartitions: 1, ReplicationFactor: 1}, {Topic: "empty", NumPartitions: 1, ReplicationFactor: 1}}
	_, err := create.RequestWith(t.Context(), cl)
	must(t, err)
	for range 100 {
		must(t, cl.ProduceSync(t.Context(), &kgo.Record{Topic: "large", Value: make([]byte, 900_000)}).FirstErr())
	}
	plan := func(line string) { t.Helper(); slowly(t, k.c, strings.Fields("service plan "+line)...) }
	plan("start kafka topic --wait -p name=empty -p copies=2")
	if err := unthrottled(t.Context(), cl, "empty"); err != nil {
		t.Errorf("after a complete plan: %v", err)
	}

	plan("start kafka topic -p name=large -p copies=2")
	moving := func() error {
		got, err := kmsg.NewPtrListPartitionReassignmentsRequest().RequestWith(t.Context(), cl)
		if err == nil && len(got.Topics) == 0 {
			err = errors.New("none does")
		}
		return errors.Join(err, pause(t.Context(), time.Second))
	}
	eventually(t, 3*time.Minute, "a partition moves", moving)
	plan("stop kafka topic")
	throughout(t, 10*time.Second, "it goes on moving", moving)
	saysAll(t, fmt.Sprint(unthrottled(t.Context(), cl, "large")), "leader.replication.throttled.rate=1000001", "large has follower")
	k.shows(t, "Under-replicated partitions +1", "without a leader +0", "Partitions led +[1-9]", "Working brokers +3")
	plan("start kafka throttle --wait -p rate=100")
	saysAll(t, fmt.Sprint(unthrottled(t.Context(), cl, "large")), "rate=100000001")
	eventually(t, 3*time.Minute, "the throttle of the stopped plan is removed", func() error {
		return errors.Join(unthrottled(t.Context(), cl, "large"), pause(t.Context(), 2*time.Second))
	})
}

func TestDataKafkaThrottlesMovesAndServesOutsideClients(t *testing.T) {
	c := newCluster(t, 1, 3)
	c.offer(t, "apache/kafka:4.3.2")
	k := &service{c, "kafka"}
	logJavaOnFailure(t, c)
	k.install(t, `{"brokers": {`+smallBrokers+`}, `+behindAnEntry+`}`, 10*time.Minute, 3)
	throttlesMoves(t, k, fromOutside(t, k, c.mustDcos(t, "service", "endpoints", "kafka", "external.properties"))...)
}
