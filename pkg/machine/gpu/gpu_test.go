package gpu

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/dcos-go/dcos/pkg/dcos"
)

const (
	uuidA, uuidB = "GPU-aaaaaaaa-0000-4000-8000-000000000000", "GPU-bbbbbbbb-0000-4000-8000-000000000000"

	rowA = "0, " + uuidA + ", NVIDIA A100-SXM4-40GB, 40960, 35, 0, P0\n"
	rowB = "1, " + uuidB + ", Tesla T4, 15360, 0, [N/A], P8\n"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func sample(t testing.TB, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("testdata", name))
	must(t, err)
	return string(text)
}

// standIns returns a machine with two GPUs, all of whose files are in one directory. Its devices are /dev/null.
func standIns(t *testing.T) Machine {
	t.Helper()
	dir := t.TempDir()
	m := Machine{Dev: dir, CDI: "/no/such/directory:" + dir, SMI: filepath.Join(dir, "nvidia-smi")}
	for _, name := range []string{"nvidia0", "nvidia1", "nvidia01", "nvidiactl"} {
		must(t, os.Symlink("/dev/null", filepath.Join(dir, name)))
	}
	smi, err := filepath.Abs("testdata/nvidia-smi")
	must(t, err)
	must(t, os.Symlink(smi, m.SMI))
	m.write(t, "nvidia.yaml", strings.ReplaceAll(sample(t, "nvidia.yaml"), "ROOT", dir))
	m.write(t, "another.json", `{"cdiVersion": "0.5.0", "kind": "nvidia.com/gpu.coherent", "devices": [{"name": "0"}]}`)
	m.write(t, "libcuda.so.999.88.77", "")
	m.write(t, "nvidia2", "no device")
	m.write(t, "gpus", rowA+rowB)
	return m
}

func (m Machine) write(t *testing.T, name, text string) {
	t.Helper()
	must(t, os.WriteFile(filepath.Join(m.Dev, name), []byte(text), 0o600))
}

func (m Machine) remove(t *testing.T, name string) {
	t.Helper()
	must(t, os.Remove(filepath.Join(m.Dev, name)))
}

func null(name string) []dcos.Device {
	return []dcos.Device{{Path: "/dev/" + name, Major: 1, Minor: 3}}
}

func TestGPUsAreThoseOfTheCDIFile(t *testing.T) {
	t.Parallel()
	got := standIns(t).Look(t.Context(), dcos.GPUs{})
	want := []dcos.GPU{
		{Index: 0, Name: uuidB, Devices: null("nvidia0"), Model: "Tesla T4", MemMiB: 15360, Measured: true},
		{Index: 1, Name: uuidA, Devices: null("nvidia1"), Model: "NVIDIA A100-SXM4-40GB", MemMiB: 40960, Busy: 350, Measured: true},
	}
	if d := cmp.Diff(want, got.All); d != "" {
		t.Error(d)
	}
	if d := got.Driver; !slices.Equal(got.Shared, null("nvidiactl")) || len(d.Env) != 2 || len(d.Hooks) != 2 || len(d.Mounts) != 2 || got.Troubles != nil {
		t.Errorf("all GPUs share %+v", got)
	}
}

func TestWithoutACDIFileGPUsAreFoundByTheirDeviceNodes(t *testing.T) {
	t.Parallel()
	m := standIns(t)
	m.remove(t, "nvidia.yaml")
	want := dcos.GPUs{All: []dcos.GPU{{Index: 0, Devices: null("nvidia0")}, {Index: 1, Devices: null("nvidia1")}}, Shared: null("nvidiactl")}
	m.SMI = "no-such-program"
	if d := cmp.Diff(want, m.Look(t.Context(), dcos.GPUs{})); d != "" {
		t.Error(d)
	}
	for _, m.Dev = range []string{"", filepath.Join(m.Dev, "not-there"), t.TempDir()} {
		if got, file := m.Files(); len(got.All) > 0 || file != "" {
			t.Errorf("%q: %+v in %q", m.Dev, got, file)
		}
	}
}

func TestOnlyEvidenceAboutAGPUTakesItOut(t *testing.T) {
	t.Parallel()
	says := func(text string) func(*testing.T, Machine) {
		return func(t *testing.T, m Machine) { m.write(t, "gpus", text) }
	}
	removes := func(name string) func(*testing.T, Machine) {
		return func(t *testing.T, m Machine) { m.remove(t, name) }
	}
	file := func(text string) func(*testing.T, Machine) {
		return func(t *testing.T, m Machine) { m.write(t, "nvidia.yaml", "kind: nvidia.com/gpu\n"+text) }
	}
	for name, c := range map[string]struct {
		event func(*testing.T, Machine)
		want  string // the only fault, if any
	}{
		"off the bus":       {says(rowA + "Unable to determine the device handle for " + uuidB + ": Unknown Error\n"), "GPU 0 has failed: nvidia-smi says"},
		"not listed":        {says(rowB), `GPU 1 has failed: nvidia-smi says "No devices were found"`},
		"needs a reset":     {says(rowA + strings.Replace(rowB, "P8", "[GPU requires reset]", 1)), "GPU 0 has failed"},
		"bad memory":        {says(strings.Replace(rowA, "0, P0", "2, P0", 1) + rowB), "GPU 1 has failed: its memory"},
		"device gone":       {removes("nvidia1"), "GPU 1 has failed: its device is gone"},
		"driver upgraded":   {says("Failed to initialize NVML: Driver/library version mismatch\n"), "the health of the GPUs is not known"},
		"another machine":   {says(strings.NewReplacer("aaaaaaaa", "cccccccc", "bbbbbbbb", "dddddddd").Replace("1" + rowA[1:] + "0" + rowB[1:])), "generate it again"},
		"library gone":      {removes("libcuda.so.999.88.77"), "images cannot use the CDI file"},
		"file gone":         {removes("nvidia.yaml"), ""},
		"GPU left out":      {file("devices: [{name: '0', containerEdits: {deviceNodes: [{path: /dev/nvidia1}]}}]"), ""},
		"unknown field":     {file("containerEdits: {intelRdt: {closID: a}}"), "intelRdt"},
		"device not in dev": {file("containerEdits: {deviceNodes: [{path: /dev/../etc/x}]}"), "is not in /dev"},
		"late hook":         {file("containerEdits: {hooks: [{hookName: poststop, path: /bin/true}]}"), "poststop"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := standIns(t)
			before := m.Look(t.Context(), dcos.GPUs{})
			c.event(t, m)
			now := m.Look(t.Context(), before)
			if got := now.Faults(); len(got) != min(len(c.want), 1) || !strings.Contains(strings.Join(got, ""), c.want) {
				t.Errorf("faults %q, want %q", got, c.want)
			}
			if len(now.All) != 2 || now.All[0].Model != "Tesla T4" || now.All[1].MemMiB != 40960 {
				t.Errorf("the GPUs have become %+v", now.All)
			}
		})
	}
}

func TestAFailedGPUStaysOutUntilItIsSeenToWork(t *testing.T) {
	t.Parallel()
	m := standIns(t)
	var seen dcos.GPUs
	for i, answer := range []string{rowA, "Failed to initialize NVML\n", rowA + rowB} {
		m.write(t, "gpus", answer)
		if seen = m.Look(t.Context(), seen); (seen.All[0].Fault == "") != (i == 2) || seen.All[1].Fault != "" {
			t.Errorf("after %q: %q", answer, seen.Faults())
		}
	}
}

func FuzzFilesAndAnswers(f *testing.F) {
	f.Add(sample(f, "nvidia.yaml"))
	f.Add(rowA + rowB)
	f.Fuzz(func(t *testing.T, text string) {
		if s, err := parse([]byte(text)); s != nil {
			for _, g := range (Machine{Dev: "/no/such/directory"}).gpusIn(s).All {
				if g.Index < 0 || err != nil {
					t.Errorf("%+v, %v", g, err)
				}
			}
		}
		rows, _ := readRows(text)
		g := dcos.GPU{Name: uuidA}
		if (Machine{}).examine(t.Context(), &g, rows, os.ErrInvalid); g.Busy > 1000 || g.MemMiB < 0 || len(g.Model) > dcos.MaxName {
			t.Errorf("%+v", g)
		}
	})
}
