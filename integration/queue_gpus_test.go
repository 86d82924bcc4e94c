package integration

import (
	"archive/tar"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/integration/images"
	"github.com/dcos-go/dcos/pkg/client"
)

// What the stand-in for nvidia-smi says about /dev/nvidia1 and /dev/nvidia0.
const (
	smiRowOfGPU1 = "0, GPU-aaaaaaaa-0000-4000-8000-000000000000, Tesla T4, 15360, 0, 0, P0\n"
	smiRowOfGPU0 = "1, GPU-bbbbbbbb-0000-4000-8000-000000000000, Tesla T4, 15360, 40, 0, P0\n"
)

// standInGPUs returns a directory with the devices, the library, the programs and the CDI file of
// a machine with two GPUs, and a layer with /bin/cuda, which needs that library and lacks it.
func standInGPUs(t *testing.T) (string, v1.Layer) {
	t.Helper()
	dir := t.TempDir()
	must(t, os.Mkdir(filepath.Join(dir, "dri"), 0o755))
	for _, name := range []string{"nvidia0", "nvidia1", "nvidiactl", "dri/card1", "dri/card2"} {
		must(t, unix.Mknod(filepath.Join(dir, name), unix.S_IFCHR|0o666, int(unix.Mkdev(1, 3))))
	}
	build := exec.CommandContext(t.Context(), "sh", "-ec", `
		from=$PWD/../pkg/machine/gpu/testdata; cd "$0"
		cp "$from/nvidia-smi" "$from/nvidia-cdi-hook" .
		sed "s|ROOT|$0|" "$from/nvidia.yaml" >nvidia.yaml
		echo 'int cuDriverGetVersion(int *v) { *v = 99988; return 0; }' | gcc -xc -shared -fPIC -Wl,-soname,libcuda.so.1 -o libcuda.so.999.88.77 -
		printf '%s\n' '#include <stdio.h>
			int cuDriverGetVersion(int *); int main(void) { int v; cuDriverGetVersion(&v); printf("driver %d\n", v); }' | gcc -o cuda -xc - -xnone libcuda.so.999.88.77
		ldd ./cuda`, dir)
	out, err := build.CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	copyOf := func(from, to string) tar.Header {
		text, err := os.ReadFile(from)
		must(t, err)
		return textFile(to, string(text), 0o755)
	}
	files := []tar.Header{copyOf(filepath.Join(dir, "cuda"), "bin/cuda")}
	files = append(files, textFile("etc/ld.so.conf", "include /etc/ld.so.conf.d/*.conf\n", 0o644), textFile("etc/ld.so.cache", "", 0o644)) // as in stock images
	for _, library := range regexp.MustCompile(`/\S+\.so\S*`).FindAllString(string(out), -1) {
		files = append(files, copyOf(library, library[1:]))
	}
	must(t, os.WriteFile(filepath.Join(dir, "gpus"), []byte(smiRowOfGPU1+smiRowOfGPU0), 0o600))
	return dir, layerOf(t, files...)
}

// It is not parallel, since it sets PATH.
func TestQueueGPUsComeWithTheirDriverAreSharedAndAreTakenOutWhenTheyFail(t *testing.T) {
	dir, program := standInGPUs(t)
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
	reg := images.Serve(t, "127.0.0.1:0")
	must(t, reg.Push(t.Context(), "cuda:1", derived(t, busybox(t), func(*v1.Config) {}, program)))
	d := startDev(t, "--gpu-dir", dir, "--cdi-dirs", dir, "--image-mirrors", reg.URL())
	url, chat := startWebhook(t)
	if _, errs, code := d.run(t, url, "alert", "add", "ops", "slack", "--url-file", "-"); code != 0 {
		t.Fatal(errs)
	}

	if _, errs, code := d.run(t, "", "run", "--image", "cuda:1", "cuda"); code != 127 || !strings.Contains(errs, "libcuda.so.1") {
		t.Errorf("without a GPU the image has exit code %d: %s", code, errs)
	}
	const look = "cuda; echo /dev/nvidia[0-9] /dev/dri/* $DCOS_GPU_SHARE"
	for _, id := range []string{"/left", "/right"} {
		app := imageApp(id, "cuda:1")
		app["cmd"], app["cpus"], app["user"], app["gpuShare"], app["gpuModel"], app["gpuMem"] = stay(look)[2], 0.1, "1234", 0.5, "T4", 15000
		d.define(t, app)
		if got := d.logged(t, id); got != "driver 99988\n/dev/nvidia0 /dev/dri/card2 0.5\n" {
			t.Errorf("%s says %q", id, got)
		}
	}
	if got := d.must(t, "run", "--gpu-share", "0.1", "--gpu-model", "t4", "sh", "-c", "echo /dev/nvidia[0-9] /dev/dri/*"); got != "/dev/nvidia1 /dev/dri/card1\n" {
		t.Errorf("a run without an image says %q", got)
	}
	pod := `{"id": "/whole", "containers": [{"name": "c", "image": {"kind": "DOCKER", "id": "cuda:1"},
		"resources": {"cpus": 0.1, "mem": 32, "gpus": 1}, "exec": {"command": {"shell": "cuda && [ -c /dev/nvidia1 ] && exec sleep 100000"}}}]}`
	if _, errs, code := d.run(t, pod, "marathon", "pod", "add"); code != 0 {
		t.Fatal(errs)
	}
	whole, left := d.runningTasks(t, "/whole", 1)[0], d.runningTasks(t, "/left", 1)[0]

	must(t, os.WriteFile(filepath.Join(dir, "gpus"), []byte(strings.Replace(smiRowOfGPU1, "P0", "[GPU requires reset]", 1)+smiRowOfGPU0), 0o600))
	toldOnce(t, chat, "have a fault", "GPU 1 has failed")
	d.runningTasks(t, "/whole", 0)
	eventually(t, time.Minute, "the pod has failed with its GPU, and waits for another", func() error {
		why, _, _ := d.run(t, "", "why", "/whole")
		if !strings.Contains(why, "GPU 1 has failed") || !strings.Contains(why, "needs 1 gpus") {
			return fmt.Errorf("after %s: %s", whole.ID, why)
		}
		return nil
	})
	nodes, err := d.api.Nodes(t.Context(), client.Query{})
	must(t, err)
	if n := nodes.Items[0]; n.Total.GPUs != 1 || len(n.GPUFaults) != 1 || n.Attributes["gpuModel"] != "Tesla T4" || d.runningTasks(t, "/left", 1)[0].ID != left.ID {
		t.Errorf("the node is %+v, or the task on the other GPU was replaced", n)
	}
	eventually(t, time.Minute, "the report has a share's part of the use", func() error {
		if report := d.must(t, "report", "--by", "app"); !regexp.MustCompile(`(?m)^/left +0\.50 +[\d.]+ +0\.[23]\d +[\d.]+ +0\.[123]\d `).MatchString(report) {
			return fmt.Errorf("it says:\n%s", report)
		}
		return nil
	})
}
