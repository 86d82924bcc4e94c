//go:build proof

package integration

import (
	"archive/tar"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/integration/images"
)

const sparkImage = "apache/spark:4.1.2"

// sparkJar compiles a program of testdata/spark into a jar.
func sparkJar(t *testing.T, name string) string {
	t.Helper()
	dir := t.TempDir()
	jars := sparkJars(t, filepath.Join(dir, "jars"))
	jar := filepath.Join(dir, strings.ToLower(name)+".jar")
	for _, args := range [][]string{
		{"javac", "--release", "17", "-cp", jars, "-d", dir + "/classes", "testdata/spark/" + name + ".java"},
		{"jar", "--create", "--file", jar, "-C", dir + "/classes", "."},
	} {
		if out, err := exec.CommandContext(t.Context(), args[0], args[1:]...).CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", args, err, out)
		}
	}
	return jar
}

// sparkJars copies the jars against which programs are compiled from the image, and
// returns the class path.
func sparkJars(t *testing.T, dir string) string {
	t.Helper()
	if err := os.MkdirAll(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	image, err := images.Get(t.Context(), sparkImage)
	if err != nil {
		t.Fatal(err)
	}
	layers, err := image.Layers()
	if err != nil {
		t.Fatal(err)
	}
	wanted := []string{"spark-core_", "spark-sql_", "spark-sql-api_", "spark-common-utils", "scala-library-"}
	for _, layer := range layers {
		r, err := layer.Uncompressed()
		if err != nil {
			t.Fatal(err)
		}
		for files := tar.NewReader(r); ; {
			h, err := files.Next()
			if errors.Is(err, io.EOF) {
				break
			}
			if err != nil {
				t.Fatal(err)
			}
			name := path.Base(h.Name)
			if !slices.ContainsFunc(wanted, func(begin string) bool { return strings.HasPrefix(name, begin) }) {
				continue
			}
			to, err := os.Create(filepath.Join(dir, name))
			if err == nil {
				_, err = io.Copy(to, files)
				err = errors.Join(err, to.Close())
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		r.Close()
	}
	return dir + "/*"
}

// spark runs a job and returns its output and its exit code.
func (c *cluster) spark(t *testing.T, args ...string) (out string, code int) {
	t.Helper()
	began := time.Now()
	out, err := c.dcosWithin(t, 10*time.Minute, append([]string{"spark", "run"}, args...)...)
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		t.Fatal(err)
	}
	t.Logf("%v took %v: %v\n%s", args, time.Since(began).Round(time.Second), err, out)
	if exit != nil {
		code = exit.ExitCode()
	}
	return out, code
}

func TestServiceSparkRunsPrograms(t *testing.T) {
	c := clusterAcross(t, "a", "b", "c")
	c.offer(t, sparkImage)
	pi := sparkJar(t, "Pi")

	t.Run("Pi", func(t *testing.T) {
		if out, code := c.spark(t, "--class", "Pi", pi, "10"); code != 0 || out != "Pi is roughly 3.14\n" {
			t.Errorf("exit code %d, output %q", code, out)
		}
	})
	t.Run("arguments arrive as they are, and the exit code returns", func(t *testing.T) {
		args := []string{"a  b", "$HOME 'x\"\\", "{{ . }} ü", "--flag"}
		out, code := c.spark(t, slices.Concat([]string{"--workers", "1", "--executor-memory", "512m", "--class", "Pi", pi, "1"}, args)...)
		if want := "[" + strings.Join(args, "]\n[") + "]\n"; code != 1+len(args) || !strings.HasSuffix(out, want) {
			t.Errorf("exit code %d, output %q, want %q", code, out, want)
		}
	})
	t.Run("Python", func(t *testing.T) {
		data := filepath.Join(t.TempDir(), "data.txt")
		if err := os.WriteFile(data, []byte("some text\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		submit := fmt.Sprintf(`--conf spark.sql.shuffle.partitions=4 --py-files testdata/spark/more.py --files "%s" testdata/spark/sum.py 1000`, data)
		out, code := c.spark(t, "--env", "GREETING=good morning", "--submit-args="+submit)
		if want := "sum 999000\ndata some text environment good morning\n"; code != 0 || out != want {
			t.Errorf("exit code %d, output %q, want %q", code, out, want)
		}
	})
}

// A program goes on when the host of a worker dies, and it finds the options of the
// installed service, which serves other Spark clients.
func TestServiceSparkLosesAWorker(t *testing.T) {
	c := newCluster(t, 1, 4)
	c.offer(t, sparkImage)
	standing := &service{c, "spark"}
	standing.install(t, `{
		"service": {"replace_after": "10s"}, "workers": {"count": 1, "cpus": 0.5, "mem": 1024}, "driver": {"cpus": 0.5, "mem": 1024},
		"history": {"folder": "file:/tmp/history", "mem": 640}, "conf": {"spark.sql.shuffle.partitions": 2}
	}`, 5*time.Minute, 3)
	address := standing.endpoint(t, "master")[0]
	out, err := c.dcosWithin(t, 5*time.Minute, "task", "exec", "spark/history-0", "sh", "/etc/spark/java", "-Xmx512m", "-Dlevel=warn", "org.apache.spark.deploy.SparkSubmit",
		"--master", "spark://"+address, "--conf", "spark.executor.memory=512m", "/opt/spark/examples/src/main/python/pi.py", "2")
	if err != nil || !strings.Contains(out, "Pi is roughly 3.1") {
		t.Errorf("a client of the standing cluster: %v\n%s", err, out)
	}

	done := make(chan error, 1)
	go func() {
		out, err := c.dcosWithin(t, 10*time.Minute, "spark", "run", "--workers", "2", "testdata/spark/slow.py")
		if want := "begin\nsum 1770\n"; err == nil && out != want {
			err = fmt.Errorf("output %q, want %q", out, want)
		}
		done <- err
	}()
	var job *service
	eventually(t, 5*time.Minute, "the program works", func() error {
		for line := range strings.Lines(c.mustDcos(t, "spark", "list")) {
			if id, _, _ := strings.Cut(line, " "); strings.HasPrefix(id, "slow-") {
				job = &service{c, "spark-jobs/" + id}
				if out, err := c.dcos(t, "spark", "log", id); err != nil || !strings.Contains(out, "begin") {
					return fmt.Errorf("it has printed %q: %w", out, err)
				}
				return nil
			}
		}
		return errors.New("there is no job")
	})
	pods, err := job.pods(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	lost := pods["worker-0"]
	if lost.Node == pods["driver-0"].Node {
		lost = pods["worker-1"]
	}
	if err := job.host(t, lost).Crash(); err != nil {
		t.Fatal(err)
	}
	began := time.Now()
	job.moved(t, 3*time.Minute, lost)
	t.Logf("%s was replaced after %v", lost.Name, time.Since(began).Round(time.Second))
	if err := <-done; err != nil {
		t.Error(err)
	}
	t.Logf("the program ended %v after the host died", time.Since(began).Round(time.Second))

	id := strings.TrimPrefix(job.name, "spark-jobs/")
	if out := c.mustDcos(t, "spark", "status", id); !strings.Contains(out, "finished") {
		t.Errorf("status after the end:\n%s", out)
	}
	if out := c.mustDcos(t, "task", "list", job.name); strings.Contains(out, "running") {
		t.Errorf("tasks after the end:\n%s", out)
	}
	c.mustDcos(t, "spark", "kill", id)
	c.mustDcos(t, "package", "uninstall", "spark", "--app-id", "spark", "--yes")
	job.gone(t, 2*time.Minute)
	standing.gone(t, 2*time.Minute)
}

// Programs reach the installed HDFS by the name of its service, and leave their history
// there.
func TestServiceSparkCountsWordsInHDFS(t *testing.T) {
	c := newCluster(t, 1, 3)
	c.offer(t, sparkImage, "apache/hadoop:3.5.0")
	hdfs, spark := &service{c, "hdfs"}, &service{c, "spark"}
	hdfs.install(t, `{"names": {"count": 1, "mem": 384, "disk": 512}, "data": {"count": 2, "mem": 384, "disk": 2048}, "hdfs": {"dfs.blocksize": "16m"}}`, 5*time.Minute, 3)
	spark.install(t, `{"workers": {"count": 1, "cpus": 0.5, "mem": 1024}, "history": {"folder": "hdfs://hdfs/spark-history", "mem": 640}}`, 5*time.Minute, 3)
	dfs := func(command string) string {
		t.Helper()
		return c.mustDcos(t, "task", "exec", "hdfs/data-0", "sh", "-c", strings.ReplaceAll(command, "dfs ", "sh /etc/hdfs/hdfs dfs "))
	}
	dfs(`for i in $(seq 1000); do echo "one two  two"; echo three; done | dfs -put - /words`)
	if out, code := c.spark(t, "testdata/spark/words.py", "hdfs://hdfs/words", "hdfs://hdfs/counts"); code != 0 {
		t.Fatalf("exit code %d: %s", code, out)
	}
	lines := strings.Split(strings.TrimSpace(dfs(`dfs -cat '/counts/part-*'`)), "\n")
	slices.Sort(lines)
	if want := []string{"one 1000", "three 1000", "two 2000"}; !slices.Equal(lines, want) {
		t.Errorf("counted %q, want %q", lines, want)
	}
	eventually(t, time.Minute, "the history shows the program", func() error {
		out, err := c.dcos(t, "task", "exec", "spark/history-0", "sh", "-c", "wget -qO- http://$DCOS_IP:18080/api/v1/applications")
		if err != nil || !strings.Contains(out, `"words.py"`) {
			return fmt.Errorf("%s, %w", out, err)
		}
		return nil
	})
}

func TestServiceSparkInTwoZonesUpdatesFromItsFirstReleaseAndRestartsAHungWorker(t *testing.T) {
	c := clusterAcross(t, "a", "b")
	c.offer(t, sparkImage)
	s := &service{c, "spark"}
	c.mustDcos(t, "package", "install", "spark", "--package-version", "4.1.2", "--yes", "--no-wait", "--options", c.file(t, `{
		"workers": {"count": 1, "cpus": 0.5, "mem": 1024}, "driver": {"cpus": 0.5, "mem": 1024}, "master": {"secret": "hidden"},
		"history": {"folder": "file:/tmp/history", "mem": 640}
	}`))
	s.ready(t, 5*time.Minute, 3)
	c.mustDcos(t, "package", "update", "spark", "--package-version", "4.1.2-1", "--yes", "--no-wait")
	pods := s.ready(t, 5*time.Minute, 3)
	s.hangJava(t, pods["worker-0"], "worker.Worker")
	s.waitsFor(t, 5*time.Minute, pods, "worker-0")
	if out, code := c.spark(t, "--class", "Pi", sparkJar(t, "Pi"), "10"); code != 0 || out != "Pi is roughly 3.14\n" {
		t.Errorf("exit code %d, output %q", code, out)
	}
}
