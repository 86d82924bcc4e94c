package facts

import (
	"context"

	"github.com/dcos-go/dcos/pkg/config"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/machine/doctor"
	"github.com/dcos-go/dcos/pkg/machine/gpu"
)

// GPUs returns where the configuration says to look for GPUs.
func GPUs(c config.Config) gpu.Machine {
	return gpu.Machine{Dev: c.GPUDir, CDI: c.CDIDirs, SMI: "nvidia-smi"}
}

func readGPUs(ctx context.Context, f *doctor.Facts, c config.Config) {
	if f.Role == "master" {
		return
	}
	found := GPUs(c).Look(ctx, dcos.GPUs{})
	f.GPUs.Count, f.GPUs.Faults = len(found.All), found.Faults()
	_, f.GPUs.CDI = GPUs(c).Files()
}
