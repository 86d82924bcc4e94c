package launch

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"net/netip"
	"path"
	"strconv"
	"strings"

	"github.com/dcos-go/dcos/pkg/batch"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// isScript reports whether an app is a run of a batch script.
func isScript(a *dcos.App) bool {
	return a.Run != nil && len(a.Args) > 0 && strings.HasPrefix(a.Args[0], batch.Scripts)
}

func program(at string) dcos.LaunchFile {
	return dcos.LaunchFile{Path: at, Mode: dcos.DefaultFileMode, Binary: true, Plain: true}
}

// offer sets variables, except those that the definition has.
func offer(l *dcos.Launch, a *dcos.App, variables map[string]string) {
	for name, value := range variables {
		if _, given := a.Env[name]; !given {
			l.Env[name] = value
		}
	}
}

// withdraw removes variables that were offered.
func withdraw(l *dcos.Launch, a *dcos.App, names ...string) {
	for _, name := range names {
		if _, given := a.Env[name]; !given {
			delete(l.Env, name)
		}
	}
}

// Batch adds what a gang or a batch script needs inside its task, and leaves other launches alone.
// peers and key are those of a gang with a leader, and otherwise nil.
func Batch(l *dcos.Launch, a *dcos.App, t *dcos.Task, rank int, peers []Peer, key []byte) {
	if a.Gang() == nil && !isScript(a) {
		return
	}
	l.Files = append(l.Files, program(batch.Starter))
	hosts := []string{"localhost"}
	if a.Need.GPUs > 1 { // Lightning starts a process for each only without it
		withdraw(l, a, "LOCAL_RANK")
	}
	if peers != nil {
		// A member may get many processes, and programs believe these before those of srun and mpirun.
		withdraw(l, a, "RANK", "LOCAL_RANK", "WORLD_SIZE")
		hosts = hosts[:0]
		var addresses []string
		for _, p := range peers {
			ip, _ := netip.ParseAddr(p.IP) // a member whose node is gone has none, and ends the attempt
			hosts, addresses = append(hosts, p.IP), append(addresses, netip.AddrPortFrom(ip, p.Port).String())
		}
		l.Env[batch.PeersVariable] = strings.Join(addresses, ",")
		l.Files = append(l.Files, dcos.LaunchFile{Path: batch.Key, Mode: 0o400, Text: key})
	} else if rank = 0; !isScript(a) {
		return
	}
	slots := slotsOf(a, len(hosts))
	addMPI(l, a, hosts, slots)
	if isScript(a) {
		addSlurm(l, a, t, rank, hosts, slots)
	}
}

// slotsOf returns how many processes mpirun starts on each node.
func slotsOf(a *dcos.App, nodes int) []int {
	tasks, err := strconv.Atoi(cmp.Or(a.Env["SLURM_NTASKS"], a.Env[batch.TasksVariable]))
	if err != nil || tasks < nodes {
		tasks = nodes * cmp.Or(int(a.Need.GPUs), wholeCPUs(a))
	}
	slots := make([]int, nodes)
	for i := range slots {
		slots[i] = batch.Share(tasks, nodes, i)
	}
	return slots
}

func wholeCPUs(a *dcos.App) int { return max(int(a.Need.CPUs/1000), 1) }

// addMPI has Open MPI 4 and 5, MPICH and Intel MPI start their processes by batch.Rsh, also where
// they see Slurm's variables. They bind none to cores, which all tasks of a node share. The starter
// adds the variables with paths.
func addMPI(l *dcos.Launch, a *dcos.App, hosts []string, slots []int) {
	var open, hydra []byte
	for i, h := range hosts {
		open, hydra = fmt.Appendf(open, "%s slots=%d\n", h, slots[i]), fmt.Appendf(hydra, "%s:%d\n", h, slots[i])
	}
	l.Files = append(l.Files, program(batch.Rsh), program(batch.Srun),
		dcos.LaunchFile{Path: batch.Hosts, Mode: dcos.DefaultFileMode, Text: open, Plain: true},
		dcos.LaunchFile{Path: batch.HydraHosts, Mode: dcos.DefaultFileMode, Text: hydra, Plain: true})
	offer(l, a, map[string]string{
		"OMPI_ALLOW_RUN_AS_ROOT": "1", "OMPI_ALLOW_RUN_AS_ROOT_CONFIRM": "1",
		"OMPI_MCA_plm": "^slurm", "OMPI_MCA_ras": "^slurm", "OMPI_MCA_plm_rsh_no_tree_spawn": "1", "OMPI_MCA_hwloc_base_binding_policy": "none",
		"PRTE_MCA_plm": "^slurm", "PRTE_MCA_ras": "^slurm", "PRTE_MCA_plm_ssh_no_tree_spawn": "1", "PRTE_MCA_hwloc_default_binding_policy": "none",
		"HYDRA_LAUNCHER": "rsh", "HYDRA_RMK": "user", "I_MPI_HYDRA_BOOTSTRAP": "rsh", "I_MPI_PIN": "0",
	})
}

// scontrol answers the one question that scripts commonly ask of it.
const scontrol = `#!/bin/sh
case "$1 $2" in
"show hostname" | "show hostnames") echo "${3:-$SLURM_JOB_NODELIST}" | tr , '\n' ;;
*) echo "scontrol: only show hostnames is supported" >&2; exit 1 ;;
esac
`

// addSlurm sets the variables of sbatch that follow from the placement.
func addSlurm(l *dcos.Launch, a *dcos.App, t *dcos.Task, rank int, hosts []string, slots []int) {
	process := *cmp.Or(l.Process, &dcos.Process{})
	process.Entrypoint, process.NoEntrypoint = nil, l.Image != "" // its first line says what runs it
	l.Process = &process
	l.Files = append(l.Files, dcos.LaunchFile{Path: batch.Bin + "/scontrol", Mode: 0o555, Text: []byte(scontrol), Plain: true})
	// Programs compute ports and seeds from a job's id, and scripts name directories after that of an element.
	number := 100_000_000 + crc32.ChecksumIEEE([]byte(a.Run.Run))%1_000_000_000
	if g := a.Gang(); a.Run.Array && (g == nil || !g.Apart) {
		offer(l, a, map[string]string{"SLURM_ARRAY_JOB_ID": fmt.Sprint(number), "SLURM_ARRAY_TASK_ID": fmt.Sprint(t.Ordinal)})
		number += t.Ordinal
	}
	name := l.Env["HOST"]
	if len(hosts) > 1 { // scripts look for it in the list
		name = hosts[rank]
	}
	id, nodes, list := fmt.Sprint(number), fmt.Sprint(len(hosts)), strings.Join(hosts, ",")
	offer(l, a, map[string]string{
		"SLURM_JOB_ID": id, "SLURM_JOBID": id, "SLURM_JOB_NAME": path.Base(a.Args[0]), "SLURM_RESTART_COUNT": fmt.Sprint(t.Attempt - 1),
		"SLURM_JOB_NUM_NODES": nodes, "SLURM_NNODES": nodes, "SLURM_JOB_NODELIST": list, "SLURM_NODELIST": list,
		"SLURM_TASKS_PER_NODE": strings.ReplaceAll(strings.Trim(fmt.Sprint(slots), "[]"), " ", ","),
		"SLURM_NODEID":         fmt.Sprint(rank), "SLURMD_NODENAME": name, "SLURM_PROCID": "0", "SLURM_LOCALID": "0",
		"SLURM_CPUS_ON_NODE": fmt.Sprint(wholeCPUs(a)), "SLURM_GPUS_ON_NODE": fmt.Sprint(a.Need.GPUs), "SLURM_MEM_PER_NODE": fmt.Sprint(int64(a.Need.Mem / 1000)),
		"SLURM_JOB_CPUS_PER_NODE": strings.Repeat(fmt.Sprint(",", wholeCPUs(a)), len(hosts))[1:],
	})
}
