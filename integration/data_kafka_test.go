//go:build proof

package integration

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/scram"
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
		set[key] = strings.NewReplacer(`\u000a`, "\n", `\u000A`, "\n", `\`, "").Replace(value)
	}
	routes := map[string]string{}
	for i, at := range k.endpoint(t, "client") {
		routes[fmt.Sprint("kafka.test:", 19000+i)] = strings.Replace(at, ":9092", ":9094", 1)
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(set["ssl.truststore.certificates"]))
	dial := dialer.DialContext
	if set["security.protocol"] == "SASL_SSL" {
		dial = (&tls.Dialer{NetDialer: &net.Dialer{Timeout: time.Minute}, Config: &tls.Config{RootCAs: roots, ServerName: "kafka.test"}}).DialContext
	}
	return []kgo.Opt{
		kgo.SeedBrokers(strings.Split(set["bootstrap.servers"], ",")...),
		kgo.Dialer(func(ctx context.Context, network, to string) (net.Conn, error) {
			if routes[to] == "" {
				return nil, fmt.Errorf("no route to %s", to)
			}
			return dial(ctx, network, routes[to])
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

// unhurried is a hook with which a producer leaves most of the CPU to the brokers.
type unhurried struct{ t *testing.T }

// OnProduceRecordBuffered delays a record.
func (u unhurried) OnProduceRecordBuffered(*kgo.Record) {
	_ = pause(u.t.Context(), 50*time.Millisecond)
}

func TestDataKafkaIsLockedAndRenewsItsCertificatesUnderLoad(t *testing.T) {
	c := newCluster(t, 1, 3)
	c.offer(t, "apache/kafka:4.3.2")
	k := &service{c, "kafka"}
	logJavaOnFailure(t, c)
	const password = `a, "b\ =c]`
	for _, user := range []string{"admin", "shop", "guest"} {
		c.mustDcos(t, "secret", "set", "/kafka."+user, "--file", c.file(t, user+password))
	}
	k.install(t, `{"brokers": {`+smallBrokers+`}, `+behindAnEntry+`, "security": {"enabled": true,
		"users": [{"name": "shop", "write": ["num*", "old"], "read": ["numbers"]}, {"name": "guest"}]}}`, 10*time.Minute, 3)

	// Kafka's own client, with nothing but the file.
	slowly(t, c, "task", "exec", "kafka/broker-0", "sh", "-c", `printf %s "$1" >/tmp/client
		sh /etc/kafka/java org.apache.kafka.tools.TopicCommand --command-config /tmp/client \
		--bootstrap-server "$(sed -n s/^bootstrap.servers=//p /tmp/client)" --create --topic numbers`,
		"sh", k.filledFile(t, "client.properties", "/kafka.admin"))

	outside := slices.Clip(fromOutside(t, k, c.mustDcos(t, "service", "endpoints", "kafka", "external.properties")))
	as := func(user, password string) []kgo.Opt {
		return append(outside, kgo.SASL(scram.Auth{User: user, Pass: user + password}.AsSha512Mechanism()))
	}
	// sees asks for a topic, which needs some right to it.
	sees := func(topic string, opts ...kgo.Opt) error {
		cl := kafkaClient(t, k, append(opts, kgo.RequestRetries(0))...)
		ask := kmsg.NewPtrMetadataRequest()
		ask.Topics = []kmsg.MetadataRequestTopic{{Topic: &topic}}
		got, err := ask.RequestWith(t.Context(), cl)
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(got.Topics[0].ErrorCode)
	}
	expect := func(who string, got, want error) {
		t.Helper()
		if !errors.Is(got, want) {
			t.Errorf("%s: %v, want %v", who, got, want)
		}
	}
	expect("a wrong password", sees("numbers", as("shop", "wrong")...), kerr.SaslAuthenticationFailed)
	expect("a user without rights", sees("numbers", as("guest", password)...), kerr.TopicAuthorizationFailed)
	expect("a user with rights", sees("old", as("shop", password)...), kerr.UnknownTopicOrPartition)
	if sees("numbers") == nil || sees("numbers", outside...) == nil {
		t.Error("a client without TLS or without a login is served")
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(c.mustDcos(t, "service", "endpoints", "kafka", "ca.crt")))
	secure, brokers := &tls.Dialer{Config: &tls.Config{RootCAs: roots}}, k.endpoint(t, "client")
	for _, port := range []string{":9091", ":9093"} {
		cl := kafkaClient(t, k, kgo.SeedBrokers(strings.Replace(brokers[0], ":9092", port, 1)), kgo.Dialer(secure.DialContext), kgo.RequestRetries(0))
		if _, err := kmsg.NewPtrApiVersionsRequest().RequestWith(t.Context(), cl); err == nil {
			t.Errorf("%s answers a client without a certificate", port)
		}
	}

	serial := func(broker string) string {
		conn, err := secure.DialContext(t.Context(), "tcp", broker)
		if err != nil {
			return ""
		}
		defer conn.Close()
		return conn.(*tls.Conn).ConnectionState().PeerCertificates[0].SerialNumber.String()
	}
	p := produce(t, k, 1, append(as("shop", password), kgo.WithHooks(unhurried{t}))...)
	before := []string{"", serial(brokers[0]), serial(brokers[1]), serial(brokers[2])}
	// Another lifetime makes the renewal due at once.
	k.update(t, `{"security": {"certificate_lifetime": "48h", "users": [{"name": "shop", "write": ["num*"], "read": ["numbers"]}]}}`)
	k.ready(t, 10*time.Minute, 3)
	expect("a removed user", sees("numbers", as("guest", password)...), kerr.SaslAuthenticationFailed)
	expect("a removed right", sees("old", as("shop", password)...), kerr.TopicAuthorizationFailed)
	for _, broker := range brokers {
		if slices.Contains(before, serial(broker)) {
			t.Errorf("%s has no new certificate", broker)
		}
	}
	hasNumbers(t, k, p.end(t), as("shop", password)...)
	t.Logf("%d numbers were acknowledged meanwhile", p.last)
	throttlesMoves(t, k, as("admin", password)...)
}
