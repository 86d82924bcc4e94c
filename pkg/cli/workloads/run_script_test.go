package workloads

import (
	"fmt"
	"io"
	"os"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
)

func TestAScriptsLinesBecomeARequest(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, c := range []struct{ line, flags, has, lacks string }{
		{"--gres=gpu:a100:4", "", `"gpuModel":"a100"`, "SLURM_NTASKS"},
		{"--gres=gpu:a100:4", "--gpu-model=H100", `"gpuModel":"H100"`, "a100"},
		{"--gres=gpu:a100:4", "--gpus=0", `"gpus":0`, "a100"},
		{"-N2 -c8", "", `"DCOS_SCRIPT_TASKS":"2"`, "SLURM_NTASKS"},
		{"-N2 --ntasks-per-node=4", "", `"SLURM_NTASKS":"8"`, "DCOS_SCRIPT_TASKS"},
		{"-a 1-4 -t 2", "", `"DCOS_ELEMENT_TIME":"2m0s"`, "120"},
		{"-t 2", "", `"timeoutSeconds":120`, "ELEMENT"},
		{"--mem=0", "", "add --mem", "args"},
		{"--mem=0", "--mem=900", `"mem":900`, "add --mem"},
		{"-a 2,4", "", `"SBATCH_ARRAY_INX":"2,4"`, "expected"},
		{"-a 2,4", "--array=1-9", `"SLURM_ARRAY_TASK_MAX":"9"`, "2,4"},
	} {
		var o runFlags
		o.add(&cobra.Command{})
		if err := os.WriteFile("job.sh", []byte("#!/bin/sh\n#SBATCH "+c.line+"\n"), 0o600); err != nil || o.set.Parse(strings.Fields(c.flags)) != nil {
			t.Fatal(c, err)
		}
		in, err := o.request(&cmdline.Env{Err: io.Discard}, []string{"job.sh"})
		if got := fmt.Sprint(string(in.Run), err); !strings.Contains(got, c.has) || strings.Contains(got, c.lacks) {
			t.Errorf("%s with %q: %s", c.line, c.flags, got)
		}
	}
}
