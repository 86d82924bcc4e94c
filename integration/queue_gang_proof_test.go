//go:build proof

package integration

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/tarball"

	"github.com/dcos-go/dcos/integration/hosts"
	"github.com/dcos-go/dcos/integration/hosts/cache"
	"github.com/dcos-go/dcos/pkg/client"
)

// condaPrefix returns a directory with packages of conda-forge, which are installed once.
func condaPrefix(t *testing.T, name string, packages ...string) string {
	t.Helper()
	dir, err := cache.Build(t.Context(), name, func(ctx context.Context, dir string) error {
		args := []string{"create", "-qy", "--no-pyc", "-p", dir + "/env", "--relocate-prefix", strings.TrimSuffix(dir, ".tmp") + "/env", "-c", "conda-forge"}
		return cache.Run(exec.CommandContext(ctx, "micromamba", append(args, packages...)...))
	})
	must(t, err)
	return dir + "/env"
}

// debianOpenMPI returns a directory with the files of Debian's Open MPI and of what it needs.
func debianOpenMPI(t *testing.T) string {
	t.Helper()
	dir, err := cache.Build(t.Context(), "openmpi-of-debian", func(ctx context.Context, dir string) error {
		if err := cache.Packages(ctx, dir, []string{"openmpi-bin"}); err != nil {
			return err
		}
		if err := cache.Download(ctx, dir, []string{"libopenmpi-dev"}); err != nil {
			return err
		}
		return cache.Run(exec.CommandContext(ctx, "sh", "-ec", `cd "$0"; for deb in *.deb; do dpkg -x "$deb" .; rm "$deb"; done
			cp -an lib/. usr/lib; ln -s orterun usr/bin/mpirun; rm -r usr/share/doc usr/share/man
			ln -s usr/lib/*/openmpi/include include; ln -s usr/lib/*/libmpi.so.40 libmpi.so`, dir))
	})
	must(t, err)
	return dir
}

// mpiCluster has three agents with a common directory. The first is an edge.
type mpiCluster struct {
	*storefront
	common  string
	prepare func(context.Context, *hosts.Host) error
}

// newMPICluster gives each host Debian's Open MPI and further directories. As on stock Debian, its
// name leads to 127.0.1.1. All hosts have the same address on a second interface, as with Docker.
func newMPICluster(t *testing.T, shared ...string) mpiCluster {
	t.Helper()
	server, common, debian := buildWebapp(t), t.TempDir(), debianOpenMPI(t)
	must(t, os.CopyFS(common, os.DirFS("testdata/gang")))
	compileSum(t, common+"/sum", "-I"+debian+"/include", "-L"+debian, "-lmpi", "-Wl,--allow-shlib-undefined")
	prepare := func(ctx context.Context, h *hosts.Host) error {
		for _, dir := range append([]string{common, debian}, shared...) {
			if err := h.Share(dir); err != nil {
				return err
			}
		}
		_, _, err := h.Run(ctx, "sh", "-ec", `printf '127.0.0.1 localhost\n127.0.1.1 %s\n' $(hostname) >/etc/hosts
			case $(hostname) in a*) cp -an $0/usr /; cp -an $0/etc/openmpi /etc; ldconfig; cp $1/sum /usr/local/bin;; esac`, debian, common)
		return errors.Join(err, h.Copy(server, webappPath))
	}
	c := newClusterOn(t, 1, 3, prepare)
	for _, h := range c.agents {
		mustRun(t, h, "sh", "-ec", "ip link add docker0 type bridge; ip addr add 192.0.2.1/24 dev docker0; ip link set docker0 up")
	}
	return mpiCluster{storefrontOn(t, c), common, prepare}
}

func compileSum(t *testing.T, to string, flags ...string) {
	t.Helper()
	must(t, cache.Run(exec.CommandContext(t.Context(), "gcc", append([]string{"-o", to, "testdata/gang/sum.c"}, flags...)...)))
}

// shoppers are the clients of a web app that has an instance on every agent.
type shoppers struct {
	orders, views *steadyLoad
}

// openShop deploys the web app, and loads it with posts and with requests that the edge may repeat.
func (c mpiCluster) openShop(t *testing.T) shoppers {
	t.Helper()
	c.create(t, map[string]any{
		"id": "/shop", "cmd": "exec " + webappPath, "instances": len(c.agents), "cpus": 0.05, "mem": 32,
		"resourceLimits": map[string]any{"cpus": "unlimited"},
		"constraints":    [][]string{{"hostname", "LIKE", `a\d`}, {"hostname", "UNIQUE"}},
		"routes":         []map[string]any{{"host": "shop.test", "redirect": false}},
	})
	c.settled(t, "/shop", len(c.agents))
	s := shoppers{c.load(t), &steadyLoad{tasks: map[string]bool{}}}
	var clients sync.WaitGroup
	t.Cleanup(clients.Wait)
	for range posters {
		clients.Go(func() {
			for pace := time.Tick(40 * time.Millisecond); t.Context().Err() == nil; <-pace {
				s.views.note("", c.view(t.Context()))
			}
		})
	}
	return s
}

func (c mpiCluster) view(ctx context.Context) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://shop.test/metrics", http.NoBody)
	if err != nil {
		return err
	}
	res, err := c.web.Do(req)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	got, err := io.ReadAll(res.Body)
	if err == nil && (res.StatusCode != http.StatusOK || !strings.HasPrefix(string(got), "jobs")) {
		err = fmt.Errorf("status %d: %.200s", res.StatusCode, got)
	}
	return err
}

// servedByAll waits until the instance on each agent has answered.
func (c mpiCluster) servedByAll(t *testing.T, s shoppers) {
	t.Helper()
	tasks := c.running(t, 2*time.Minute, "/shop", len(c.agents))
	eventually(t, time.Minute, "the shop answers on every agent", func() error {
		s.orders.mu.Lock()
		defer s.orders.mu.Unlock()
		for _, h := range c.agents {
			if !slices.ContainsFunc(tasks, func(k client.Task) bool { return k.Hostname == h.Name() && s.orders.tasks[k.ID] }) {
				return fmt.Errorf("not on %s: %+v", h.Name(), tasks)
			}
		}
		return nil
	})
}

// lose fails if a view, or more than so many orders, have failed since the last call.
func (s shoppers) lose(t *testing.T, orders int, when string) {
	t.Helper()
	if failures := s.views.goesOn(t, 100); len(failures) > 0 {
		t.Errorf("views have failed %s:\n%s", when, strings.Join(failures, "\n"))
	}
	failures := s.orders.goesOn(t, 100)
	if t.Logf("%d orders have failed %s", len(failures), when); len(failures) > orders {
		t.Errorf("want at most %d:\n%s", orders, strings.Join(failures, "\n"))
	}
}

// survives runs a command on the three agents, and cuts the power of the last after the third
// step. A new host takes its place.
func (c mpiCluster) survives(t *testing.T, s shoppers, spare string, args ...string) {
	t.Helper()
	p := c.begin(t, c.common, slices.Concat([]string{"run", "--nodes=3", "--retries=1"}, args, []string{c.common + "/checkpoint-" + spare, "pause"})...)
	p.says(t, 5*time.Minute, "step 3 is saved")
	c.servedByAll(t, s)
	s.lose(t, 0, "before the power cut")
	lost := c.agents[2]
	must(t, lost.PowerOff())
	eventually(t, 2*time.Minute, "the node is lost", func() error { return c.nodeIs(t.Context(), lost, "lost") })
	s.lose(t, posters, "with their host")
	c.agents[2] = c.more(t, spare)[0]
	must(t, c.prepare(t.Context(), c.agents[2]))
	must(t, c.add(t.Context(), c.agents[2], false))
	p.says(t, 5*time.Minute, "ranks from step")
	p.endsWith(t, 0, "is on a1$", "is on a2$", "is on "+lost.Name()+"$", "is on "+spare+"$", "3 ranks from step 3: 18003000$")
	c.servedByAll(t, s)
	s.lose(t, 0, "while the run started again")
}

// A web app runs on all three hosts. The edge never repeats a post, since the app may have acted on
// it, so each client may lose the one that is on its way to the host without power. No other
// request may fail.
func TestQueueMPIAndTorchGoOnFromTheirCheckpoints(t *testing.T) {
	parallel(t)
	torch := condaPrefix(t, "pytorch-2.13", "python=3.12", "pytorch-cpu=2.13", "libblas=*=*openblas")
	c := newMPICluster(t, torch)
	s := c.openShop(t)
	t.Run("Open MPI", func(t *testing.T) { c.survives(t, s, "a4", "--mpi", "mpirun", "sum") })
	t.Run("PyTorch", func(t *testing.T) {
		c.survives(t, s, "a5", "--mem=1024", torch+"/bin/python", "-m", "torch.distributed.run", c.common+"/sum.py")
	})
}

// offerSolver offers an image with Debian's Open MPI and the program /opt/sum, which no host has.
func (c mpiCluster) offerSolver(t *testing.T, ref string) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "layer.tgz")
	must(t, cache.Run(exec.CommandContext(t.Context(), "tar", "-I", "gzip -1", "-cf", file, "--transform", "s,^sum$,opt/sum,",
		"-C", debianOpenMPI(t), "usr", "lib", "lib64", "etc/openmpi", "-C", c.common, "sum")))
	layer, err := tarball.LayerFromFile(file)
	must(t, err)
	must(t, c.registry.Push(t.Context(), ref, derived(t, busybox(t), func(*v1.Config) {}, layer)))
}

func TestQueueEveryMPIFindsTheMembers(t *testing.T) {
	parallel(t)
	others := []string{condaPrefix(t, "openmpi-5", "openmpi=5"), condaPrefix(t, "mpich-4", "mpich=4.*=h*")}
	c := newMPICluster(t, others...)
	const onAll = `(?s)(is on a\d.*){4}4 ranks from step 0: 18003000$`
	for _, prefix := range append(others, "/usr") {
		t.Run(filepath.Base(strings.TrimSuffix(prefix, "/env")), func(t *testing.T) {
			program := "/usr/local/bin/sum"
			if prefix != "/usr" {
				program = c.common + "/other"
				compileSum(t, program, "-I"+prefix+"/include", "-L"+prefix+"/lib", "-Wl,-rpath,"+prefix+"/lib", "-lmpi")
			}
			// Each sandbox has its own copy of the program.
			script := c.file(t, "#!/bin/sh -e\n#SBATCH -n 4\nPATH="+prefix+"/bin:$PATH\nsrun --ntasks-per-node=1 cp "+program+" mine\nmpirun ./mine checkpoint\n")
			c.begin(t, "", "run", "--cpus=1", "--nodes=3", "--script", script).endsWith(t, 0, onAll, "on a1$", "on a2$", "on a3$")
			c.begin(t, "", "run", "--cpus=1", "--script", script).endsWith(t, 0, onAll)
		})
	}
	t.Run("an image", func(t *testing.T) {
		c.offerSolver(t, "solver:1")
		c.begin(t, "", "run", "--nodes=3", "--image=solver:1", "--mpi", "mpirun", "/opt/sum", "checkpoint").endsWith(t, 0, "3 ranks from step 0: 18003000$")
	})
	t.Run("a team's network", func(t *testing.T) {
		c.teamMember(t, "lab").begin(t, "", "run", "--nodes=3", "--mpi", "mpirun", "sum", "checkpoint").endsWith(t, 0, "3 ranks from step 0: 18003000$")
	})
}
