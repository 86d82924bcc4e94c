package doctor

import "fmt"

// GPUs describes the GPUs of a machine.
type GPUs struct {
	Count  int      `json:"count"`
	CDI    string   `json:"cdi"` // the file that describes them, or ""
	Faults []string `json:"faults"`
}

const generateCDI = "nvidia-ctk cdi generate --output=/etc/cdi/nvidia.yaml"

func (f *Facts) judgeGPUs(out *findings) {
	g := f.GPUs
	if g.Count == 0 {
		return
	}
	what := fmt.Sprintf("%d, described by %s", g.Count, g.CDI)
	if g.CDI == "" {
		what = fmt.Sprintf("%d, but no CDI file: images find no driver, and a failed GPU may go unnoticed", g.Count)
	}
	out.check(false, g.CDI == "", Finding{
		Area: "gpus", What: what, Cause: "no file in cdi_dirs describes the GPUs", Fix: "install the NVIDIA Container Toolkit, and run " + generateCDI,
	})
	for _, fault := range g.Faults {
		out.check(false, true, Finding{
			Area: "gpus", What: fault, Cause: "a GPU is broken, or the GPUs or their driver have changed",
			Fix: "see `nvidia-smi` and `dmesg`; reset the GPU or reboot, and after a change run " + generateCDI,
		})
	}
}
