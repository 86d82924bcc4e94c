//go:build proof

package integration

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/integration/hosts"
	"github.com/dcos-go/dcos/integration/hosts/cache"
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

// survives runs a command on the three agents, and cuts the power of the last after the third
// step. A new host takes its place.
func (c mpiCluster) survives(t *testing.T, spare string, args ...string) {
	t.Helper()
	p := c.begin(t, c.common, slices.Concat([]string{"run", "--nodes=3", "--retries=1"}, args, []string{c.common + "/checkpoint-" + spare, "pause"})...)
	p.says(t, 5*time.Minute, "step 3 is saved")
	lost := c.agents[2]
	must(t, lost.PowerOff())
	c.agents[2] = c.more(t, spare)[0]
	must(t, c.prepare(t.Context(), c.agents[2]))
	must(t, c.add(t.Context(), c.agents[2], false))
	p.says(t, 5*time.Minute, "ranks from step")
	p.endsWith(t, 0, "is on a1$", "is on a2$", "is on "+lost.Name()+"$", "is on "+spare+"$", "3 ranks from step 3: 18003000$")
}

// The web app is on the two hosts that stay: a request dies with the host that is answering it.
func TestQueueMPIAndTorchGoOnFromTheirCheckpoints(t *testing.T) {
	parallel(t)
	torch := condaPrefix(t, "pytorch-2.13", "python=3.12", "pytorch-cpu=2.13", "libblas=*=*openblas")
	c := newMPICluster(t, torch)
	c.deploy(t, "shop", 2, 1, c.agents[:2]...)
	load := c.load(t)
	t.Run("Open MPI", func(t *testing.T) { c.survives(t, "a4", "--mpi", "mpirun", "sum") })
	t.Run("PyTorch", func(t *testing.T) {
		c.survives(t, "a5", "--mem=1024", torch+"/bin/python", "-m", "torch.distributed.run", c.common+"/sum.py")
	})
	if failures := load.goesOn(t, 100); len(failures) > 0 {
		t.Errorf("requests have failed: %q", failures)
	}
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
	t.Run("a team's network", func(t *testing.T) {
		c.teamMember(t, "lab").begin(t, "", "run", "--nodes=3", "--mpi", "mpirun", "sum", "checkpoint").endsWith(t, 0, "3 ranks from step 0: 18003000$")
	})
}
