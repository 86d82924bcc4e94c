package integration

import (
	"crypto/md5"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/dcos-go/dcos/integration/images"
	"github.com/dcos-go/dcos/integration/leak"
	"github.com/dcos-go/dcos/pkg/client"
)

// markedShop is a dev cluster in which the value of every secret begins with the same mark.
type markedShop struct {
	*dev
	mark    string
	control string // the value of an ordinary variable, which must be found
	image   string // that only a login opens
	public  string // the same image, without a login
}

func (s *markedShop) set(t *testing.T, id, value string) {
	t.Helper()
	if _, err := s.api.SetSecret(t.Context(), id, []byte(value)); err != nil {
		t.Fatal(err)
	}
}

// fill puts the shop's words into a definition.
func (s *markedShop) fill(text string) string {
	return strings.NewReplacer("IMAGE", s.image, "PUBLIC", s.public, "CONTROL", s.control, "MARK", s.mark).Replace(text)
}

// containerOf returns the id of a container in a task of a pod.
func containerOf(task, name string) string { return strings.Replace(task, "._app.", "."+name+".", 1) }

// sees waits until a shell command in a task prints a text.
func (s *markedShop) sees(t *testing.T, task, command, want string) {
	t.Helper()
	eventually(t, time.Minute, task+" has its secrets", func() error {
		if out, errs, _ := s.run(t, "", "task", "exec", task, "/bin/sh", "-c", command); out != s.fill(want) {
			return fmt.Errorf("%s prints %q %s", command, out, errs)
		}
		return nil
	})
}

// temporaryData finds the data directory of a cluster that ends its tasks when it stops.
func (s *markedShop) temporaryData(t *testing.T) string {
	t.Helper()
	found, _ := filepath.Glob(filepath.Join(filepath.Dir(s.home()), "*", "*", "agent")) // fails only for a bad pattern
	if len(found) != 1 {
		t.Fatalf("the agent's data is in %q", found)
	}
	s.dataDir = filepath.Dir(found[0])
	return s.dataDir
}

// withLogin serves a registry to the user robot only, and returns the address.
func withLogin(t *testing.T, inner http.Handler, password string) string {
	t.Helper()
	private := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if user, given, ok := r.BasicAuth(); !ok || user != "robot" || given != password {
			w.Header().Set("WWW-Authenticate", `Basic realm="private"`)
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		inner.ServeHTTP(w, r)
	}))
	t.Cleanup(private.Close)
	return strings.TrimPrefix(private.URL, "http://")
}

const (
	markedSecrets = `"secrets": {"variable": {"source": "shop/variable"}, "file": {"source": "/shop/file"},
		"live": {"source": "/shop/live", "onChange": "update"}, "login": {"source": "/shop/login"}}`
	markedApp = `{"id": "/shop/web", "cpus": 0.1, "mem": 32, "user": "65534", "cmd": "echo $OPEN; exec sleep 100000", "portDefinitions": [],
		"env": {"OPEN": "CONTROL", "KEY": {"secret": "variable"}}, "files": [{"path": "/etc/shop.conf", "text": "plain"}],
		"healthChecks": [{"protocol": "COMMAND", "command": {"value": "test -n \"$KEY\""}, "intervalSeconds": 1, "delaySeconds": 0}],
		"container": {"type": "MESOS", "docker": {"image": "IMAGE", "pullConfig": {"secret": "login"}},
			"volumes": [{"containerPath": "file", "secret": "file"}, {"containerPath": "/run/secrets/live", "secret": "live"}]}, ` + markedSecrets + `}`
	markedPod = `{"id": "/shop/pod", "environment": {"KEY": {"secret": "variable"}}, "volumes": [{"name": "live", "secret": "live"}], "containers": [
		{"name": "command", "resources": {"cpus": 0.1, "mem": 32}, "exec": {"command": {"shell": "exec sleep 100000"}}, "user": "nobody",
			"volumeMounts": [{"name": "live", "mountPath": "live"}]},
		{"name": "image", "resources": {"cpus": 0.1, "mem": 32}, "exec": {"command": {"shell": "exec sleep 100000"}},
			"environment": {"OWN": {"secret": "file"}}, "image": {"kind": "DOCKER", "id": "IMAGE", "pullConfig": {"secret": "login"}}}], ` + markedSecrets + `}`
	markedJob = `{"id": "shop.nightly", "run": {"cpus": 0.1, "mem": 32, "disk": 0, "cmd": "echo $KEY $(cat file) | md5sum",
		"env": {"KEY": {"secret": "variable"}}, "volumes": [{"containerPath": "file", "secret": "file"}],
		"secrets": {"variable": {"source": "/shop/variable"}, "file": {"source": "/shop/file"}}}}`
)

// markedPackage has secret options.
var markedPackage = map[string]string{
	"package.json": `{"packagingVersion": "4.0", "name": "vault", "version": "1.0.0", "maintainer": "you@example.com", "description": "Keeps a word."}`,
	"config.json": `{"type": "object", "properties": {"service": {"type": "object", "properties": {"name": {"type": "string", "default": "vault"},
		"word": {"type": "string", "default": "", "media": {"type": "application/x-secret+string"}},
		"named": {"type": "string", "default": "", "media": {"type": "application/x-secret+string"}}}}}}`,
	"service.yaml": `pods:
  keeper:
    count: 1
    image: PUBLIC
    cpus: 0.1
    mem: 32MiB
    command: [sleep, "100000"]
    files:
      /word: '{{ secret "service.word" }} {{ secret "service.named" }}'
`,
}

// open starts everything that can have a secret, and checks that each has its values.
func (s *markedShop) open(t *testing.T, registry string) {
	t.Helper()
	s.set(t, "/named", s.mark+"named")
	s.set(t, "/shop/variable", s.mark+"earlier")
	for _, name := range []string{"variable", "file", "live"} {
		s.set(t, "/shop/"+name, s.mark+name)
	}
	s.set(t, "/shop/login", fmt.Sprintf(`{"auths": {%q: {"auth": %q}}}`, registry, base64.StdEncoding.EncodeToString([]byte("robot:"+s.mark+"login"))))
	s.add(t, s.fill(markedApp))
	if _, _, err := s.api.CreatePod(t.Context(), []byte(s.fill(markedPod))); err != nil {
		t.Fatal(err)
	}
	// The options are not below a directory that is searched.
	folder, options := t.TempDir(), filepath.Join(t.TempDir(), "options.json")
	err := os.WriteFile(options, []byte(s.fill(`{"service": {"word": "MARKoption", "named": {"secret": "/named"}}}`)), 0o600)
	for name, text := range markedPackage {
		err = errors.Join(err, os.WriteFile(filepath.Join(folder, name), []byte(s.fill(text)), 0o600))
	}
	if err != nil {
		t.Fatal(err)
	}
	s.must(t, "package", "install", folder, "--options", options, "--yes", "--no-wait")

	web, pod := s.runningTasks(t, "/shop/web", 1)[0].ID, s.runningTasks(t, "/shop/pod", 1)[0].ID
	s.sees(t, web, "echo $KEY $(cat $MESOS_SANDBOX/file) $(cat /run/secrets/live) $(cat /etc/shop.conf)", "MARKvariable MARKfile MARKlive plain\n")
	s.sees(t, containerOf(pod, "image"), "echo $KEY $OWN", "MARKvariable MARKfile\n")
	s.sees(t, containerOf(s.runningTasks(t, "/vault/keeper-0", 1)[0].ID, "server"), "cat /word", "MARKoption MARKnamed")
	s.set(t, "/shop/live", s.mark+"renewed")
	s.sees(t, web, "cat /run/secrets/live", "MARKrenewed")
	s.sees(t, containerOf(pod, "command"), "echo $KEY $(cat live)", "MARKvariable MARKrenewed\n")
	eventually(t, time.Minute, "the health check has the variable", func() error {
		a, err := s.api.App(t.Context(), "/shop/web")
		if err == nil && a.TasksHealthy != 1 {
			err = errors.New("the task is not healthy")
		}
		return err
	})
}

// work runs a job and a command like the app. They print checksums, because their logs
// are searched.
func (s *markedShop) work(t *testing.T) {
	t.Helper()
	want := fmt.Sprintf("%x", md5.Sum([]byte(s.fill("MARKvariable MARKfile\n"))))
	mustContain(t, "the run", s.must(t, "run", "--like", "/shop/web", "--", "sh", "-c", "echo $KEY $(cat $MESOS_SANDBOX/file) | md5sum"), want)
	if _, err := s.api.CreateJob(t.Context(), []byte(markedJob)); err != nil {
		t.Fatal(err)
	}
	s.must(t, "job", "run", "shop.nightly")
	eventually(t, time.Minute, "the job has its secrets", func() error {
		if found := filesIn(t, filepath.Join(s.dataDir, "agent", "sandboxes")).holders(want); len(found) != 2 {
			return fmt.Errorf("the checksum is in %q, want the logs of the run and of the job", found)
		}
		return nil
	})
}

// parameters returns what to try for the parameters of routes, and the ids of all processes.
func (s *markedShop) parameters(t *testing.T) (values map[string][]string, processes []string) {
	t.Helper()
	tasks, err := client.All(t.Context(), s.api.Tasks, client.Query{})
	if err != nil {
		t.Fatal(err)
	}
	web, err := s.api.App(t.Context(), "/shop/web")
	if err != nil {
		t.Fatal(err)
	}
	values = map[string][]string{"{node}": {tasks[0].Node}, "{unit}": {"dcos.service"}, "{store}": {"default"}, "{rest}": {"v2/component"}, "{what}": {"debug"}}
	values[""] = []string{
		tasks[0].Node, "shop", "shop/versions", "shop/web", "shop/web/tasks", "shop/web/versions", "shop/web/versions/" + web.Version,
		"shop/pod", "shop/pod::status", "shop/pod::versions", "shop.nightly", "vault", "vault/keeper-0", "vault/v1/configurations/target",
		"vault/v1/pod/keeper-0/info", "shop/variable", "shop/file", "shop/live", "shop/login",
	}
	for _, k := range tasks {
		values[""], processes = append(values[""], k.ID), append(processes, k.ID)
		for _, name := range map[string][]string{"/shop/pod": {"command", "image"}, "/vault/keeper-0": {"server"}}[k.App] {
			processes = append(processes, containerOf(k.ID, name))
		}
	}
	values["{task}"] = processes
	for _, id := range processes {
		values["{rest}"] = append(values["{rest}"], id+"/file/stdout", "v2/task/"+id+"/file/stdout", "v2/task/"+id+"/file/stderr")
		for _, file := range []string{"stdout", "file", "live"} {
			values["{what}"] = append(values["{what}"], "download?path=/tasks/"+id+"/"+file)
		}
	}
	return values, processes
}

// commands returns what the command line prints and downloads.
func (s *markedShop) commands(t *testing.T, processes []string) (printed, downloaded, snapshot evidence) {
	t.Helper()
	files, backup := t.TempDir(), t.TempDir()
	all := [][]string{
		{"master", "snapshot", "save", filepath.Join(backup, "snapshot")},
		{"marathon", "app", "show", "/shop/web"},
		{"why", "/shop/web"},
		{"events"},
		{"service", "options", "vault"},
	}
	for i, id := range processes {
		all = append(all, []string{"task", "download", id, "--target-dir", filepath.Join(files, fmt.Sprint(i))})
	}
	printed = evidence{}
	for _, args := range all {
		out, errs, _ := s.run(t, "", args...)
		printed[strings.Join(args, " ")] = []byte(out + errs)
	}
	return printed, filesIn(t, files), filesIn(t, backup)
}

// TestApplicationSecretsAreFoundOnlyInsideTheirTasks puts a marked value into every place
// that takes a secret, and searches all that the cluster shows and stores.
func TestApplicationSecretsAreFoundOnlyInsideTheirTasks(t *testing.T) {
	parallel(t)
	leak.Check(t, leak.Scope{Match: []string{filepath.Dir(t.TempDir())}})
	s := &markedShop{mark: rand.Text(), control: rand.Text()}
	public := images.Serve(t, "127.0.0.1:0", "busybox:1")
	registry := withLogin(t, public, s.mark+"login")
	s.image, s.public, s.dev = registry+"/library/busybox:1", public.Address()+"/library/busybox:1", startDev(t, "--log-level", "debug")
	dir := s.temporaryData(t)
	t.Cleanup(func() {
		if t.Failed() {
			_ = s.stop(syscall.SIGTERM) // ends the tasks, unless close has
		}
	})
	p := newProber(t, s.dev)
	streams := p.follow(t)
	s.open(t, registry)
	s.work(t)
	s.add(t, s.fill(`{"id": "/other", "cmd": "true", "cpus": 0.1, "mem": 32, "backoffSeconds": 300, "container": {"docker": {"image": "IMAGE"}}}`))
	s.fails(t, "/other", "credentials") // the image is on the node, but not for this app

	values, processes := s.parameters(t)
	answers := p.everything(t, "", values)
	printed, downloaded, snapshot := s.commands(t, processes)
	for _, in := range []struct {
		what    string
		found   evidence
		control string
	}{
		{"answers", answers, s.control},
		{"answers of the files API", answers.at("/files/download"), s.control},
		{"logs of tasks", answers.at("/file/stdout"), s.control},
		{"logs of master and agent", answers.at("/component"), "shop_web"},
		{"answers about the past", p.everything(t, "t="+time.Now().UTC().Format(time.RFC3339Nano), values), s.control},
		{"streams of events", streams(), s.control},
		{"output of commands", printed, s.control},
		{"downloaded sandboxes", downloaded, s.control},
		{"snapshot", snapshot, s.control},
		{"files of the master", filesIn(t, filepath.Join(dir, "master")), s.control},
		{"checkpoint of the agent", filesIn(t, filepath.Join(dir, "agent", "checkpoint")), s.control},
		{"all files", filesIn(t, filepath.Dir(dir), s.home()), s.control},
		{"output of dcos dev", evidence{"": []byte(s.out.String())}, "shop_web"},
		{"arguments of processes", commandLines(), "shop_web"},
	} {
		if len(in.found.holders(in.control)) == 0 {
			t.Errorf("%s: the search does not find even %q, in %d places", in.what, in.control, len(in.found))
		}
		if places := in.found.holders(s.mark); len(places) > 0 {
			t.Errorf("%s: a secret is in %q", in.what, places)
		}
	}
	s.close(t)
}

// close ends the cluster, and checks that the secrets leave the node's memory.
func (s *markedShop) close(t *testing.T) {
	t.Helper()
	links, _ := filepath.Glob(filepath.Join(s.dataDir, "agent", "run", "*", "memory")) // fails only for a bad pattern
	var memory []string
	for _, link := range links {
		if at, err := os.Readlink(link); err == nil { // otherwise its task has just ended
			memory = append(memory, at)
		}
	}
	if len(filesIn(t, memory...).holders(s.mark)) == 0 {
		t.Errorf("no secret is in %q, where tasks have them from", memory)
	}
	if err := s.stop(syscall.SIGTERM); err != nil {
		t.Errorf("end: %v", err)
	}
	for _, at := range memory {
		if _, err := os.Lstat(at); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("%s outlives its task: %v", at, err)
		}
	}
}
