//go:build proof

package integration

import (
	"crypto/x509"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/dcos-go/dcos/integration/hosts"
	"github.com/dcos-go/dcos/integration/images"
	"github.com/dcos-go/dcos/pkg/client"
)

// A machine has room for one web server of the shop. Four leave a machine to spare, and the
// sixth needs a rented one.
const (
	storyMachine = "cpus:6;mem:8192"
	storyWeb     = "mem: 4200\nautoscale: {min: 4, max: 6, requests: 4, calmSeconds: 10}"
	storyLimit   = 8 * time.Minute
)

// story is a cluster of five agents. The first three are also masters and edges, and each of
// them has a server of the shop's database.
type story struct {
	*cluster
	desk      *desk
	wan       *hosts.WAN
	target    string   // of backups
	team      *cluster // as a member of the shop uses it
	kafka     *service
	alerts    *lockedBuffer
	customers *visitors
	defined   *writes

	dead           *hosts.Host
	deadWeb        string // the task of the shop that it ran
	died, reported time.Time
	failedOver     time.Time // since when the web servers find the new primary
}

// TestWholeStory takes one cluster through everything, while customers order, apps are defined
// and messages flow. Its rented machine is at a second site, behind NAT.
// If DCOS_TEST_HOLD names a file, a cluster that has failed stays until that file is removed.
func TestWholeStory(t *testing.T) {
	n := hosts.NewNet(t)
	wan := n.WAN(hosts.Line{RoundTrip: 20 * time.Millisecond})
	home, away := wan.Site(t, hosts.Routed), wan.Site(t, hosts.Cone)
	c := bareClusterAt(t, n, home, "h1", "h2", "h3", "h4", "h5")
	// The master with the lowest address founds the cluster, and has the password.
	slices.SortFunc(c.agents[:3], func(a, b *hosts.Host) int { return strings.Compare(a.IP(), b.IP()) })
	c.masters = c.agents[:3]
	s := &story{
		cluster: c, desk: newDesk(t, c.masters[0]), kafka: &service{c, "kafka"}, wan: wan, target: t.TempDir(),
		defined: &writes{acknowledged: map[string]bool{}, unknown: map[string]error{}},
	}
	logJavaOnFailure(t, c)
	defer s.hold(t)
	if !t.Run("the last release is installed", s.isInstalled) {
		return
	}
	stopDefining := s.keepsDefining(t)
	t.Run("it is upgraded", s.isUpgraded)
	t.Run("it gets backups and encryption", s.isProtected)

	var webhook string
	webhook, s.alerts = startWebhook(t)
	defer func() { t.Logf("the alerts:\n%s", s.alerts) }()
	c.mustDcos(t, "alert", "add", "ops", "slack", "--url-file", c.file(t, "http://"+shownTo(t, c, webhook)))
	if !t.Run("a team builds the shop and serves it behind a certificate", s.opensTheShop) {
		return
	}
	leave := s.visit(t, 1)
	s.customers.areServed(t, c.masters...)

	var messages *producer
	if t.Run("Kafka is installed", s.getsKafka) {
		messages = produce(t, s.kafka, 1, kgo.WithHooks(unhurried{t}))
	}
	t.Run("Spark and Toil share the machines", s.sharesTheMachines)
	cloud := newProgramCloud(t, c, "lab", newQuickSite(t, c))
	cloud.behind = away
	t.Run("load scales the shop to the other site and back", func(t *testing.T) { s.growsAndShrinks(t, cloud) })
	t.Run("a machine dies and an alert says so", s.losesAMachine)

	leave()
	stopDefining()
	t.Run("only requests that needed that machine have failed", s.hasServedTheRest)
	t.Run("no order is lost", s.hasAllOrders)
	t.Run("no definition is lost", func(t *testing.T) {
		for _, h := range s.survivors() {
			c.holdsAll(t, h, s.defined)
		}
		t.Logf("%d acknowledged, %d with unknown outcome, %d refused", len(s.defined.acknowledged), len(s.defined.unknown), s.defined.refused)
	})
	if messages != nil {
		t.Run("no message is lost", func(t *testing.T) {
			hasNumbers(t, s.kafka, messages.end(t))
			t.Logf("%d acknowledged", messages.last)
		})
	}
	// The new machines belong to the whole test, so that a failure can hold them.
	s.comesBackOn(t, newPremises(t, c, s.target, s.burnsDown(t)))
}

func (s *story) hold(t *testing.T) {
	if file := os.Getenv("DCOS_TEST_HOLD"); file != "" && t.Failed() {
		t.Logf("the cluster stays while %s exists: HOME=%s dcos status", file, s.desk.home)
		_ = until(t.Context(), time.Hour, func() error { // the test has failed already
			if _, err := os.Stat(file); err == nil {
				return os.ErrExist
			}
			return nil
		})
	}
}

// operator returns the desk for a chapter.
func (s *story) operator(t *testing.T) *desk { return &desk{t: t, home: s.desk.home} }

// settings are those of own and rented machines.
func (s *story) settings(mirrors string) string {
	return fmt.Sprintf("settings: {resources: %q, image_mirrors: %s}", storyMachine, mirrors)
}

// survivors returns the masters, and so the edges, that are alive.
func (s *story) survivors() []*hosts.Host {
	return slices.DeleteFunc(slices.Clone(s.masters), func(h *hosts.Host) bool { return h == s.dead })
}

// visit sends a number of customers to each edge.
func (s *story) visit(t *testing.T, each int) (leave func()) {
	var all []func()
	for _, edge := range slices.Repeat(s.masters, each) {
		all = append(all, s.customers.come(t, edge, 443))
	}
	return func() {
		for _, one := range all {
			one()
		}
	}
}

// atLast is eventually for conditions that take long, and spares the processors.
func atLast(t *testing.T, what string, check func() error) {
	t.Helper()
	eventually(t, storyLimit, what, func() error {
		if err := check(); err != nil {
			return errors.Join(err, pause(t.Context(), 2*time.Second))
		}
		return nil
	})
}

// webs waits until the shop has these numbers of web servers on living machines, and no others.
func (s *story) webs(t *testing.T, own, rented int) (all []client.Task) {
	t.Helper()
	atLast(t, fmt.Sprintf("the shop runs on %d own and %d rented machines", own, rented), func() (err error) {
		all, err = s.live(t.Context(), "/shop/web")
		down := func(k client.Task) bool { return k.State != "running" || k.ID == s.deadWeb }
		if err == nil && (len(all) != own+rented || len(s.onRented(all)) != rented || slices.ContainsFunc(all, down)) {
			err = fmt.Errorf("its tasks are %+v", all)
		}
		return err
	})
	return all
}

// takeOrders waits until an edge has had an order taken by each task.
func (s *story) takeOrders(t *testing.T, tasks []client.Task) {
	t.Helper()
	for _, k := range tasks {
		atLast(t, "the web server on "+k.Hostname+" takes orders", func() error {
			if passedOn(t, s.survivors()[0], k.ID, http.StatusCreated) == 0 {
				return errors.New("the access log has none")
			}
			return nil
		})
	}
}

func (s *story) isInstalled(t *testing.T) {
	d := s.operator(t)
	d.old = binaryOf(t, "level3", releases["level3"])
	d.must(append([]string{"install", "init", "--user", "root"}, addresses(s.agents)...)...)
	rewrite(t, filepath.Join(d.home, "cluster.yaml"), "settings: {}", s.settings(fmt.Sprintf("[%q]", s.registry.URL())))
	d.must("install", "--hosts", "cluster.yaml", "--accept-new")
	must(t, s.login(t.Context()))
	s.mustBeHealthy(t)
	for _, h := range s.agents {
		mustRunBinary(t, h, d.old)
	}
}

// The old release has no edges, so requests go straight to a server on each machine.
func (s *story) isUpgraded(t *testing.T) {
	built, err := builtBinary()
	must(t, err)
	s.create(t, map[string]any{
		"id": "/hello", "cmd": `exec "$DCOS_BINARY" hello-world`, "instances": 5, "cpus": 0.1, "mem": 64,
		"constraints": [][]string{{"hostname", "UNIQUE"}}, "healthChecks": []map[string]any{{"protocol": "HTTP", "intervalSeconds": 5}},
	})
	s.deployed(t, "/hello")
	tasks := s.running(t, time.Minute, "/hello", 5)
	before, readers := s.mustPids(t, tasks), &visitors{url: "http://hello.test/", status: http.StatusOK}
	for _, k := range tasks {
		readers.come(t, s.nodes[k.Node], k.Ports[0])
	}
	readers.areServed(t, s.agents...)
	s.defining(t, func() {
		d := s.operator(t)
		d.must("upgrade", "--to", built, "--hosts", "cluster.yaml")
		mustContain(t, "the end of the upgrade", d.must("upgrade", "finish"), fmt.Sprintf("feature level is %d, was 3", newestLevel))
	})
	s.mustBeHealthy(t)
	for _, h := range s.agents {
		mustRunBinary(t, h, built)
	}
	if now := s.mustPids(t, s.running(t, time.Minute, "/hello", 5)); !maps.EqualFunc(now, before, slices.Equal) {
		t.Errorf("the processes are %v, were %v", now, before)
	}
	readers.areServed(t, s.agents...)
	_, failed := readers.outcomes()
	noneFailed(t, failed)
}

func (s *story) opensTheShop(t *testing.T) {
	s.openShop(t, s.agents[4], storyWeb, 4, buildShop)
	for _, k := range s.webs(t, 4, 0) {
		mustContain(t, "the release", s.team.mustDcos(t, "exec", k.ID, "cat", "/shop/RELEASE"), marked)
	}
	if _, err := s.team.app(t.Context(), "/hello"); refused(err, http.StatusForbidden) != nil && !isNotFound(err) {
		t.Errorf("a member reads an app outside the team: %v", err)
	}
}

// buildShop leaves it to the cluster to build the shop's image from a copy of the examples.
func buildShop(t *testing.T, c *cluster, examples string) {
	t.Helper()
	c.offer(t, images.BuildKit)
	c.offer(t, "rails:6.1")
	source := project(filepath.Join(examples, "shop-image")).with(t, "RELEASE", marked)
	rewrite(t, filepath.Join(string(source), "Dockerfile"), "BASE=rails", "BASE=rails:6.1")
}

// openShop has a team apply the example with other lines for the size of its web servers. The CA runs on last.
func (s *story) openShop(t *testing.T, last *hosts.Host, size string, webs int, image func(*testing.T, *cluster, string)) {
	t.Helper()
	dir := t.TempDir()
	must(t, os.CopyFS(dir, os.DirFS(filepath.Join(root, "docs", "examples"))))
	image(t, s.cluster, dir)
	file := func(name string) string { return filepath.Join(dir, "shop", name+".yaml") }
	rewrite(t, file("web"), "host: shop.localhost", "{host: "+certHost+", accessLog: true}")
	rewrite(t, file("web"), "mem: 192", size)
	for _, h := range s.agents {
		certPoint(t, h, certHost, s.masters...)
	}
	s.certPebble(t, last, 90*24*time.Hour)

	s.team = s.teamMember(t, "shop", "--cpus", "6", "--mem", "32g")
	s.getsItsDatabase(t, file)
	t.Log(slowly(t, s.team, "apply", filepath.Join(dir, "shop")))
	s.webs(t, webs, 0)
	for _, edge := range s.masters {
		certVerified(t, last, edge, certHost, "/root/pebble.pem", "")
	}
	s.customers = &visitors{url: "https://" + certHost + "/orders", status: http.StatusCreated, roots: x509.NewCertPool()}
	s.customers.roots.AppendCertsFromPEM([]byte(mustRun(t, last, "cat", "/root/pebble.pem")))
}

// Kafka and Spark need the machines' network, so the operator runs them outside the team.
// Each master gets a broker, and h4 stays free for a replacement.
func (s *story) getsKafka(t *testing.T) {
	s.offer(t, "apache/kafka:4.3.2")
	s.mustDcos(t, "node", "deactivate", "h4")
	defer s.mustDcos(t, "node", "reactivate", "h4")
	s.kafka.install(t, `{"service": {"replace_after": "20s"}, "brokers": {`+smallBrokers+`, "constraint": "hostname UNLIKE h5"}}`, storyLimit, 3)
	slowly(t, s.cluster, "service", "plan", "start", "kafka", "topic", "--wait", "-p", "name=numbers", "-p", "partitions=3")
}

// placed returns the host names of the running tasks below a path, by task.
func (s *story) placed(t *testing.T, below string) map[string]string {
	t.Helper()
	all, err := s.live(t.Context(), "")
	must(t, err)
	on := map[string]string{}
	for _, k := range all {
		if k.State == "running" && strings.HasPrefix(k.App, below) {
			on[k.ID] = k.Hostname
		}
	}
	return on
}

// The Spark job computes before and after the workflow, and keeps its workers in between.
func (s *story) sharesTheMachines(t *testing.T) {
	flow, from := installToil(t, s.agents), s.agents[3]
	rewrite(t, filepath.Join(s.desk.home, "cluster.yaml"), "settings: {", "settings: {mesos: true, mesos_trust: ["+from.IP()+"/32=admin], ")
	s.operator(t).must("install", "--hosts", "cluster.yaml")
	s.mustBeHealthy(t)

	s.offer(t, sparkImage)
	job := strings.TrimSpace(s.mustDcos(t, "spark", "run", "--no-wait", "--workers", "2", "--mem", "1g",
		"--conf", "spark.executor.extraJavaOptions=-XX:TieredStopAtLevel=1", "testdata/spark/held.py"))
	atLast(t, "the Spark job computes", func() error {
		out, err := s.dcos(t, "spark", "log", job)
		return errors.Join(err, matchesAll(out, "^count 1000$"))
	})
	(&service{s.cluster, "spark-jobs/" + job}).ready(t, storyLimit, 3)
	before := s.placed(t, "/")
	on := map[string][]string{"Toil": flow.run(t, from, s.masters[0], 8, "1500M")}
	after := s.placed(t, "/")
	for task, host := range before {
		if after[task] != host {
			t.Errorf("task %s on %s has not outlasted the workflow", task, host)
		}
	}
	for name, below := range map[string]string{"Kafka": "/kafka/", "Spark": "/spark-jobs/"} {
		on[name] = slices.Sorted(maps.Values(s.placed(t, below)))
	}
	shop := slices.Sorted(maps.Values(s.placed(t, "/shop/")))
	t.Logf("the shop is on %v, and the others on %v", shop, on)
	for name, all := range on {
		if !slices.ContainsFunc(all, func(host string) bool { return slices.Contains(shop, host) }) {
			t.Errorf("%s shares no machine with the shop", name)
		}
	}

	s.mustDcos(t, "task", "exec", "spark-jobs/"+job+"/driver-0", "touch", "/tmp/go-on")
	mustContain(t, "the job's output", slowly(t, s.cluster, "spark", "log", job, "--follow"), "sum 499500\n")
	s.says(t, "spark status "+job, "finished")
	atLast(t, "both have given their room back", func() error {
		if spark, toil := s.placed(t, "/spark-jobs/"), s.placed(t, "/frameworks/"); len(spark)+len(toil) > 0 {
			return fmt.Errorf("%v and %v run", spark, toil)
		}
		return nil
	})
}

func (s *story) growsAndShrinks(t *testing.T, cloud *programCloud) {
	s.mustDcos(t, "pool", "add", burstFile(t, "name: burst\nmax: 2\ntypes: [{name: large, cpus: 6, memGiB: 8}]\ncommand: {program: lab}\ncalmSeconds: 10\n"+
		s.settings(fmt.Sprintf("%q", s.registry.URL()))))
	s.webs(t, 4, 0)
	startsAtMost(t, cloud, 0)

	// On a busy machine the customers slow down. The shop must not take that for the end of the peak.
	s.team.mustDcos(t, "autoscale", "set", "/shop/web", "--calm", "1h")
	items, leave := s.wan.Capture("item-"), s.visit(t, 4)
	s.takeOrders(t, s.onRented(s.webs(t, 5, 1)))
	t.Log(s.mustDcos(t, "pool", "list"))
	spread{s.cluster, t}.sitesWhere("a tunnel crosses the line", func(v client.Sites) bool {
		return slices.ContainsFunc(v.Pairs, func(p client.SitePair) bool { return p.NoWay == 0 && p.RoundTripMillis >= 20 })
	})
	unseen(t, "the peak", items)
	leave()
	s.team.mustDcos(t, "autoscale", "set", "/shop/web", "--calm", "10s")
	s.webs(t, 4, 0)
	s.rented(t, "burst", 0)
	if left := cloud.instances(); len(left) > 0 || cloud.started() != 1 {
		t.Errorf("the cloud has started %d machines, want 1, and still has %v", cloud.started(), left)
	}
	s.mustBeHealthy(t)
	t.Log(s.team.mustDcos(t, "autoscale", "show", "/shop/web"))
	s.says(t, "status", "Nothing needs attention")
}

// The machine that loses its power is the leader and an edge, and runs a broker, a web server
// and the database's primary.
func (s *story) losesAMachine(t *testing.T) {
	primary := s.primary(t)
	web, webs := s.webOn(t, primary.Node), s.webs(t, 4, 0)
	var broker client.ServicePod
	for _, p := range s.kafka.ready(t, time.Minute, 3) {
		if p.Node == primary.Node {
			broker = p
		}
	}
	victim := s.kafka.host(t, broker)
	if s.mustLeader(t) != victim {
		s.mustDcos(t, "master", "lead", victim.Name())
	}
	s.mustBeHealthy(t)
	s.takeOrders(t, webs)
	s.defining(t, func() {
		if leader := s.mustLeader(t); leader != victim {
			t.Errorf("%s leads, want %s", leader.Name(), victim.Name())
		}
		if now := s.primary(t); now.ID != primary.ID {
			t.Errorf("the primary is on %s, want %s", now.Hostname, victim.Name())
		}
		address, err := s.primaryAt(t, web)
		must(t, err)
		s.catchCustomers(t, web)
		earlier := len(s.alerts.String())
		s.dead, s.deadWeb, s.died = victim, web.ID, time.Now()
		must(t, victim.PowerOff())
		s.failsOver(t, webs, address)
		atLast(t, "an alert names "+victim.Name(), func() error {
			return matchesAll(s.alerts.String()[earlier:], "(Problem|Worse): Node "+victim.Name()+" stopped answering", "Problem: Master "+victim.Name())
		})
		s.reported = time.Now()
	})
	s.takeOrders(t, s.webs(t, 4, 0))
	s.kafka.moved(t, storyLimit, broker)
	s.kafka.ready(t, storyLimit, 3)
	s.customers.areServed(t, s.survivors()...)
}

// catchCustomers stops a web server and waits until it holds a request of each customer, so that
// the power cut certainly finds some under way.
func (s *story) catchCustomers(t *testing.T, web client.Task) {
	t.Helper()
	h := s.nodes[web.Node]
	all, err := taskProcesses(h)
	must(t, err)
	for _, p := range all[web.ID] {
		must(t, h.Kill(p.PID, syscall.SIGSTOP))
	}
	eventually(t, time.Minute, "all customers wait", func() error {
		if served, _ := s.customers.outcomes(); time.Since(served[len(served)-1].ended) < 3*time.Second {
			return errors.New("some are served")
		}
		return nil
	})
}

// A request was on its way to the dead machine if it was sent to its edge, or if another edge's
// log says that it had been passed on to the web server there. It needed the primary there if
// the shop itself failed it, and it began before the failover had ended.
func (s *story) hasServedTheRest(t *testing.T) {
	served, failed := s.customers.outcomes()
	broken := map[*hosts.Host]int{}
	for _, edge := range s.survivors() {
		broken[edge] = passedOn(t, edge, s.deadWeb, http.StatusBadGateway)
	}
	var others []visit
	direct, passed, unstored := 0, 0, 0
	for _, v := range failed {
		switch {
		case v.ended.After(s.died) && v.to == s.dead:
			direct++
		case v.ended.After(s.died) && v.began.Before(s.reported) && v.edgeError == "broken" && broken[v.to] > 0:
			broken[v.to]--
			passed++
		case v.ended.After(s.died) && v.began.Before(s.failedOver) && v.edgeError == "" && strings.HasPrefix(v.err.Error(), "status 500:"):
			unstored++
		default:
			others = append(others, v)
		}
	}
	t.Logf("%d requests were served; %d failed at the dead edge, %d at the dead web server, and %d for lack of a primary", len(served), direct, passed, unstored)
	noneFailed(t, others)
	if direct == 0 || passed == 0 {
		t.Error("the power cut has not hit requests of both kinds")
	}
}

func (s *story) hasAllOrders(t *testing.T) {
	served, _ := s.customers.outcomes()
	primary := s.primary(t)
	eventually(t, 2*time.Minute, fmt.Sprintf("each of %d orders is stored once, and shipped", len(served)), func() error {
		out, err := s.sql(t, primary, "SELECT item FROM orders WHERE shipped_at IS NOT NULL")
		stored := map[string]int{}
		for item := range strings.FieldsSeq(out) {
			stored[item]++
		}
		for _, v := range served {
			if err == nil && stored[v.item] != 1 {
				err = fmt.Errorf("%v is there %d times", v, stored[v.item])
			}
		}
		return err
	})
}
