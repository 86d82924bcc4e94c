package integration

import (
	"archive/tar"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"

	"github.com/dcos-go/dcos/integration/images"
	"github.com/dcos-go/dcos/pkg/client"
)

// withoutRoot runs the command that follows it as an ordinary user.
var withoutRoot = []string{"setpriv", "--reuid=4321", "--regid=4321", "--clear-groups"}

// userDev prepares a home for that user, with a copy of the binary. See startThrough.
func userDev(t *testing.T) *dev {
	t.Helper()
	built, err := builtBinary()
	if err != nil {
		t.Fatal(err)
	}
	home, err := os.MkdirTemp("", "dcos-user-") //nolint:usetesting // only root can access t.TempDir
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(home) })
	d := &dev{binary: filepath.Join(home, "dcos"), env: []string{"PATH=" + os.Getenv("PATH"), "HOME=" + home, "TMPDIR=" + home}}
	if err := errors.Join(os.Chown(home, 4321, 4321), os.Link(built, d.binary)); err != nil {
		t.Fatal(err)
	}
	return d
}

// startThrough starts `dcos dev` through another command, and waits for its welcome.
func (d *dev) startThrough(t *testing.T, through []string, args ...string) {
	t.Helper()
	p := start(t, d.home(), d.env, through[0], slices.Concat(through[1:], []string{d.binary, "dev"}, args)...)
	t.Cleanup(func() { _ = p.stop(syscall.SIGINT) }) // SIGKILL would leave the tasks and the edge
	d.program, d.url = p, p.says(t, time.Minute, urlLine)[1]
	d.says(t, time.Minute, "Press Ctrl-C")
	d.api = d.admin(t)
}

// needsSudo checks that a command is refused, with its cause and the way out.
func (d *dev) needsSudo(t *testing.T, cause, input string, args ...string) {
	t.Helper()
	out, errs, code := d.run(t, input, args...)
	if code == 0 || !strings.Contains(out+errs, cause) || !strings.Contains(out+errs, "`sudo "+d.binary+" dev`") {
		t.Errorf("dcos %s: exit code %d, want a refusal with %q and sudo:\n%s%s", args, code, cause, out, errs)
	}
}

func redisAnswers(t *testing.T, port int, want string, words ...string) {
	t.Helper()
	eventually(t, time.Minute, "redis answers "+want, func() error {
		got, err := redisSay(t.Context(), "127.0.0.1:"+strconv.Itoa(port), words...)
		if err == nil && got != want {
			err = fmt.Errorf("it answers %q", got)
		}
		return err
	})
}

func TestDevWithoutRootRunsImages(t *testing.T) {
	reg, d := images.Serve(t, "127.0.0.1:0", "busybox:1", "redis:7.2"), userDev(t)
	d.startThrough(t, withoutRoot, "--image-mirrors", reg.URL())
	d.must(t, "package", "install", "redis", "--yes")
	port := d.runningTasks(t, "/redis", 1)[0].Ports[0]
	redisAnswers(t, port, "OK", "SET", "greeting", "hello")
	if got := d.must(t, "task", "exec", "/redis", "redis-cli", "-p", strconv.Itoa(port), "GET", "greeting"); got != "hello\n" {
		t.Errorf("redis-cli prints %q", got)
	}
	t.Run("layers and users", func(t *testing.T) { d.rootlessLayers(t, reg) })
	t.Run("compose", d.rootlessCompose)
	t.Run("a shell ends by the stop signal", func(t *testing.T) {
		app := imageApp("/shell", "busybox:1")
		app["cmd"], app["taskKillGracePeriodSeconds"] = "echo row-end; sleep 100000; true", 3600
		d.define(t, app)
		d.logged(t, "/shell")
		d.must(t, "marathon", "app", "stop", "/shell")
		d.endedTask(t, "/shell")
	})
	d.needsSudo(t, `user "root"`, `{"id": "/other", "cmd": "true", "user": "root"}`, "marathon", "app", "add")
	d.needsSudo(t, "outside its sandbox", `{"id": "/other", "cmd": "true",
		"container": {"type": "MESOS", "volumes": [{"containerPath": "/mnt", "hostPath": "data", "mode": "RW"}]}}`, "marathon", "app", "add")
	if err := d.stop(syscall.SIGINT); err != nil {
		t.Errorf("Ctrl-C: %v", err)
	}
	if n := strings.Count(d.out.String(), "limits: cpus, mem"); n != 1 {
		t.Errorf("it says %d times that limits are not enforced", n)
	}
	if _, err := redisSay(t.Context(), "127.0.0.1:"+strconv.Itoa(port), "PING"); err == nil {
		t.Error("redis still answers")
	}
	if left, _ := filepath.Glob(d.home() + "/dcos-dev-*"); len(left) > 0 {
		t.Errorf("left behind: %s", left)
	}
}

func (d *dev) rootlessLayers(t *testing.T, reg *images.Registry) {
	const rights = "id -u; id -g; grep -E 'CapEff|Seccomp:' /proc/self/status | cut -f2"
	img := derived(t, busybox(t), func(c *v1.Config) {
		c.User, c.Volumes = "web", map[string]struct{}{"/closed": {}}
		c.Cmd = stay(rights + `; echo $(ls /a) $(ls /b) $(cat /closed/file /link) $(stat -c %a /tmp)
			cd $MESOS_SANDBOX && mkdir -p x/y && chmod 555 x; echo $(grep 'db.shop.dcos' /etc/hosts)`)
	}, layerOf(t,
		textFile("etc/passwd", "root:x:0:0::/root:/bin/sh\nweb:x:1234:1235::/:/bin/sh\n", 0o644),
		textFile("a/gone", "", 0o644), textFile("a/kept", "linked", 0o644), textFile("b/old", "", 0o644),
		tar.Header{Name: "closed", Typeflag: tar.TypeDir, Mode: 0o555, Uid: 77}, textFile("closed/file", "text ", 0),
	), layerOf(t,
		textFile("a/.wh.gone", "", 0), textFile("b/.wh..wh..opq", "", 0), textFile("b/new", "", 0o644), textFile("tmp/file", "", 0o644),
		tar.Header{Name: "link", Typeflag: tar.TypeLink, Linkname: "a/kept"},
	))
	if err := reg.Push(t.Context(), "layers:1", img); err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct{ id, user, rights string }{
		{"/named", "", "1234\n1235\n0000000000000000\n2\n"},
		{"/numeric", "7:8", "7\n8\n0000000000000000\n2\n"},
		{"/root", "root", "0\n0\n00000000a80425fb\n2\n"},
	} {
		app := imageApp(tt.id, "layers:1")
		if tt.user != "" {
			app["user"] = tt.user
		}
		d.define(t, app)
		if got, want := d.logged(t, tt.id), tt.rights+"kept new text linked 1777\n127.0.0.1 db.shop.dcos\n"; got != want {
			t.Errorf("%s prints %q, want %q", tt.id, got, want)
		}
		if got := d.must(t, "task", "exec", tt.id, "sh", "-c", rights); got != tt.rights {
			t.Errorf("a program in %s prints %q, want %q", tt.id, got, tt.rights)
		}
	}
	if _, errs, code := d.run(t, "", "task", "exec", "--user", "root", "/named", "id"); code == 0 || !strings.Contains(errs, "single user") {
		t.Errorf("a program of another user: exit code %d, %s", code, errs)
	}
}

// The image's entry point would switch users if it started as root.
func (d *dev) rootlessCompose(t *testing.T) {
	file := filepath.Join(t.TempDir(), "compose.yaml")
	write := func(more string) {
		text := `{name: shop, services: {cache: {image: "redis:7.2", command: "--port 0 --unixsocket /data/socket",
  healthcheck: {test: "redis-cli -s /data/socket ping", interval: 1s}` + more + "}}}"
		if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	write("")
	d.needsSudo(t, "network_mode: host", "", "apply", file)
	write(", network_mode: host")
	d.must(t, "apply", file)
	if got := d.must(t, "task", "exec", "/shop/cache", "redis-cli", "-s", "/data/socket", "ping"); got != "PONG\n" {
		t.Errorf("redis-cli prints %q", got)
	}
}

func TestDevWithoutRootKeepsServicesOverARestart(t *testing.T) {
	reg, d := images.Serve(t, "127.0.0.1:0", "redis:7.2"), userDev(t)
	data := filepath.Join(d.home(), "data")
	args := []string{"--image-mirrors", reg.URL(), "--data-dir", data}
	d.startThrough(t, withoutRoot, args...)
	if out, errs, code := d.run(t, `{"persistence": {"enabled": true, "disk": 64}, "redis": {"port": 16379}}`, "package", "install", "redis", "--yes", "--options", "-"); code != 0 {
		t.Fatal(out, errs)
	}
	redisAnswers(t, 16379, "OK", "SET", "greeting", "hello")
	if err := d.stop(syscall.SIGINT); err != nil {
		t.Fatalf("Ctrl-C: %v", err)
	}
	d.startThrough(t, withoutRoot, args...)
	if got := d.must(t, "task", "exec", "redis", "sh", "/etc/redis/cli", "get", "greeting"); got != "hello\n" {
		t.Errorf("redis-cli prints %q", got)
	}
	_, _ = redisSay(t.Context(), "127.0.0.1:16379", "SHUTDOWN") // it does not answer; the next task reads the volume
	redisAnswers(t, 16379, "hello", "GET", "greeting")
	d.must(t, "package", "uninstall", "redis", "--yes")
	d.allEnded(t)
	if err := d.stop(syscall.SIGINT); err != nil {
		t.Errorf("Ctrl-C: %v", err)
	}
	if out, err := exec.Command(withoutRoot[0], slices.Concat(withoutRoot[1:], []string{"rm", "-r", data})...).CombinedOutput(); err != nil {
		t.Errorf("the user deletes the data: %v\n%s", err, out)
	}
}

func TestDevWithoutRootRefusesImagesThatCannotRun(t *testing.T) {
	for cause, through := range map[string][]string{
		// The limit is that of a namespace of the test's own.
		"max_user_namespaces": slices.Concat(withoutRoot, []string{
			"unshare", "--map-current-user", "--keep-caps", "sh", "-ec",
			`echo 0 >/proc/sys/user/max_user_namespaces; exec setpriv --inh-caps=-all --ambient-caps=-all "$@"`, "-",
		}),
		// As in a container: there are user namespaces, but they cannot mount a /proc.
		"operation not permitted": slices.Concat([]string{"unshare", "--mount", "sh", "-ec", `mount -o bind,ro /proc/sys /proc/sys; exec "$@"`, "-"}, withoutRoot),
	} {
		t.Run(cause, func(t *testing.T) {
			reg, d := images.Serve(t, "127.0.0.1:0", "busybox:1", "redis:7.2"), userDev(t)
			d.startThrough(t, through, "--image-mirrors", reg.URL())
			d.needsSudo(t, cause, "", "package", "install", "redis", "--yes")
			d.needsSudo(t, cause, `{"persistence": {"enabled": true}}`, "package", "install", "redis", "--yes", "--options", "-")
			d.needsSudo(t, cause, "", "run", "--image", "busybox:1", "--", "true")
			if all, err := d.api.Packages(t.Context(), "", ""); err != nil || len(all) > 0 {
				t.Errorf("packages: %+v, %v", all, err)
			}
			if all, err := d.api.Tasks(t.Context(), client.Query{}); err != nil || len(all.Items) > 0 {
				t.Errorf("tasks: %+v, %v", all, err)
			}
			if got := d.must(t, "run", "--", "id", "-u"); got != "4321\n" {
				t.Errorf("a command prints %q", got)
			}
		})
	}
}
