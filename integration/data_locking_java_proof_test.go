//go:build proof

package integration

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"

	"github.com/dcos-go/dcos/pkg/client"
)

// asClient runs a script in an instance, in an empty directory with the given files, and returns
// its output even if it fails.
func (s *service) asClient(t *testing.T, instance string, files map[string]string, script string) string {
	t.Helper()
	lines := []string{`exec 2>&1; cd "$(mktemp -d)"`}
	for name, text := range files {
		lines = append(lines, "cat >"+name+" <<'END'", text, "END")
	}
	out, _ := s.c.dcosWithin(t, 6*time.Minute, "task", "exec", s.name+"/"+instance, "sh", "-c", strings.Join(append(lines, script), "\n"))
	return out
}

func TestDataZooKeeperIsLockedRenewedMeasuredAndRestored(t *testing.T) {
	c := newCluster(t, 1, 3)
	target := backupDisk(t)
	for _, h := range c.all() {
		if err := h.Share(target); err != nil {
			t.Fatal(err)
		}
		mustRun(t, h, "sh", "-c", "echo 'host_paths: ["+target+"]' >>/etc/dcos/config.yaml && systemctl restart dcos")
	}
	c.mustBeHealthy(t)
	c.offer(t, "zookeeper:3.9")
	z := &service{c, "zookeeper"}
	c.mustDcos(t, "package", "install", "zookeeper", "--yes", "--no-wait", "--options", c.file(t, `{
		"security": {"enabled": true, "certificate_lifetime": "45s"},
		"nodes": {"cpus": 0.9, "mem": 400, "heap": 64, "disk": 512, "java_options": ["-XX:TieredStopAtLevel=1"]}}`))
	z.ready(t, 4*time.Minute, 3)
	z.hasFigure(t, "synced-followers", 2)
	c.mustDcos(t, "backup", "set", "zookeeper", "--to", target, "--schedule", "* * * * *", "--keep", "2")

	files := map[string]string{"jaas.conf": z.filledFile(t, "jaas.conf", "/zookeeper.client")}
	for _, name := range []string{"ca.crt", "client.properties"} {
		files[name] = c.mustDcos(t, "service", "endpoints", "zookeeper", name)
	}
	const (
		entries = 110 // they take longer than a certificate lasts
		tool    = "/opt/dcos/scripts/node.sh tool "
		login   = "-Djava.security.auth.login.config=jaas.conf "
		shell   = "org.apache.zookeeper.ZooKeeperMain -server node-1.zookeeper.dcos -client-configuration client.properties"
	)
	out := z.asClient(t, "node-0", files, fmt.Sprintf("for i in $(seq %d); do echo create /entry-$i value-$i; sleep 0.5; done | ", entries)+tool+login+shell)
	if strings.Count(out, "Created /entry-") != entries || strings.Contains(out, "Disconnected") {
		t.Fatalf("not every write succeeded:\n%s", out)
	}
	written := time.Now().UTC().Format("20060102T150405Z")
	for _, who := range []string{tool, `sed -i 's/password="/&x/' jaas.conf; ` + tool + login} {
		if out := z.asClient(t, "node-0", files, who+shell+" create /intruder"); !strings.Contains(out, "SyncConnected") || strings.Contains(out, "Created") {
			t.Errorf("%s must connect, and be refused:\n%s", who, out)
		}
	}
	if slices.Contains(zk.FLWRuok(z.endpoint(t, "client"), 5*time.Second), true) {
		t.Error("a node answers without TLS")
	}

	// The node can join again only if its peers have loaded new certificates.
	c.mustDcos(t, "service", "pod", "restart", "zookeeper", "node-2")
	z.ready(t, 3*time.Minute, 3)
	eventually(t, 2*time.Minute, "a scheduled backup has all entries", func() error {
		return c.ask(t.Context(), func(ctx context.Context, api *client.Client) error { // a restore takes the newest that is listed
			all, err := client.All(ctx, api.Backups, client.Query{})
			if err != nil || len(all) != 1 || len(all[0].Backups) == 0 || all[0].Backups[0].Name <= written {
				return errors.Join(err, fmt.Errorf("got %+v", all))
			}
			return z.rests(ctx)
		})
	})
	if out, err := c.dcosWithin(t, 6*time.Minute, "backup", "restore", "zookeeper", "--as", "copy", "--options", c.file(t, `{"security": {"enabled": false}}`)); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	restored := &service{c, "copy"}
	restored.ready(t, 4*time.Minute, 3)
	for _, address := range restored.endpoint(t, "client") {
		conn := dialZooKeeper(t, address)
		if all, _, err := conn.Children("/"); len(all) != entries+1 {
			t.Errorf("%s has %v, %v", address, all, err)
		}
		for i := 1; i <= entries; i++ {
			if v, _, err := conn.Get(fmt.Sprint("/entry-", i)); string(v) != fmt.Sprint("value-", i) {
				t.Fatalf("entry %d on %s is %q, %v", i, address, v, err)
			}
		}
		if members, _, err := conn.Get("/zookeeper/config"); strings.Count(string(members), "server.") != 3 || strings.Contains(string(members), "zookeeper.dcos") {
			t.Errorf("%s has the members %s, %v", address, members, err)
		}
	}
	z.hasFigure(t, "synced-followers", 2)
}

func TestDataSparkServesOnlyClientsWithItsSecret(t *testing.T) {
	c := newCluster(t, 1, 1)
	c.offer(t, sparkImage)
	s := &service{c, "spark"}
	c.mustDcos(t, "package", "install", "spark", "--yes", "--no-wait", "--options", c.file(t, `{
		"security": {"enabled": true}, "workers": {"cpus": 1, "mem": 2048, "heap": 512}}`))
	s.ready(t, 5*time.Minute, 2)
	s.hasFigure(t, "workers", 1)
	jar, err := os.ReadFile(sparkJar(t, "Pi"))
	if err != nil {
		t.Fatal(err)
	}
	files := map[string]string{"spark-defaults.conf": s.filledFile(t, "spark-defaults.conf", "/spark.secret"), "pi": base64.StdEncoding.EncodeToString(jar)}
	const submit = `base64 -d pi >pi.jar; SPARK_CONF_DIR=$PWD sh /etc/spark/java -Xmx512m -XX:TieredStopAtLevel=1 -Dlevel=warn org.apache.spark.deploy.SparkSubmit \
		--conf spark.driver.host=$DCOS_IP --conf spark.executor.memory=512m --conf spark.executor.extraJavaOptions=-XX:TieredStopAtLevel=1 \
		--conf spark.ui.enabled=false --conf spark.jars.ivy=$PWD --class Pi pi.jar 2`
	if out := s.asClient(t, "worker-0", files, submit); !strings.Contains(out, "Pi is roughly") {
		t.Fatalf("with the secret:\n%s", out)
	}
	if out := s.asClient(t, "worker-0", files, "sed -i '/^spark.master=/!d' spark-defaults.conf; "+submit); !strings.Contains(out, "Failed to connect to master") || strings.Contains(out, "Pi is roughly") {
		t.Errorf("without the secret:\n%s", out)
	}
}
