package starter

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/batch"
)

// Exit codes, as those of shells and of ssh.
const (
	exitNoProgram = 127
	exitBroken    = 255
)

// Init does not return if this process has the name of one of the programs in batch.Bin.
// Otherwise it does nothing.
func Init() {
	var program func(args []string) (int, error)
	name := path.Join(batch.Bin, path.Base(os.Args[0]))
	switch name {
	case batch.Starter:
		program = start
	case batch.Rsh:
		program = rsh
	case batch.Srun:
		program = srun
	default:
		return
	}
	code, err := program(os.Args[1:])
	if err != nil {
		fmt.Fprintf(os.Stderr, "%s: %v\n", path.Base(name), err)
	}
	os.Exit(code)
}

// inSandbox returns the absolute path of a file in the task's sandbox.
func inSandbox(name string) string { return path.Join(os.Getenv("MESOS_SANDBOX"), name) }

func exists(name string) bool {
	_, err := os.Stat(inSandbox(name))
	return err == nil
}

// offer sets variables, except those that the definition or the image has set.
func offer(value string, names ...string) {
	for _, name := range names {
		if _, given := os.LookupEnv(name); !given {
			set(name, value)
		}
	}
}

func set(name, value string) { _ = os.Setenv(name, value) } // it fails only for zero bytes, which no variable has

// start completes the environment. Then it serves, or the task's command takes its place.
func start(args []string) (int, error) {
	if len(args) < 2 {
		return exitBroken, errors.New("only an agent starts this program")
	}
	command, g := args[1:], ownGang()
	if len(g.peers) > 1 && args[0] == batch.OwnShm {
		if err := nameSandbox(); err != nil {
			return exitBroken, fmt.Errorf("give the sandbox its common name: %w", err)
		}
	}
	chooseInterface(strings.Split(os.Getenv("DCOS_HOSTS"), ","))
	if exists(batch.Rsh) {
		set("PATH", inSandbox(batch.Bin)+":"+os.Getenv("PATH"))
		offer(inSandbox(batch.Rsh), "OMPI_MCA_plm_rsh_agent", "PRTE_MCA_plm_ssh_agent", "HYDRA_LAUNCHER_EXEC", "I_MPI_HYDRA_BOOTSTRAP_EXEC")
		offer(inSandbox(batch.Hosts), "DCOS_HOSTFILE", "OMPI_MCA_orte_default_hostfile", "PRTE_MCA_prte_default_hostfile")
		offer(inSandbox(batch.HydraHosts), "HYDRA_HOST_FILE", "I_MPI_HYDRA_HOST_FILE")
	}
	if len(g.peers) > 1 {
		set(ownVariable, ownList(os.Environ()))
	}
	if g.rank > 0 {
		return g.serve()
	}
	if strings.HasPrefix(command[0], batch.Scripts) {
		command[0] = inSandbox(command[0])
		if err := enterScript(); err != nil {
			return exitBroken, err
		}
		if limit, _ := time.ParseDuration(os.Getenv(batch.TimeVariable)); limit > 0 { // only arrays have one
			return within(limit, command)
		}
	}
	program, err := exec.LookPath(command[0])
	if err != nil && !errors.Is(err, exec.ErrDot) {
		return exitNoProgram, err
	}
	err = syscall.Exec(program, command, os.Environ())
	if errors.Is(err, syscall.ENOENT) {
		return exitNoProgram, fmt.Errorf("run %s: its interpreter is missing here; see its first line", path.Base(program))
	}
	return exitNoProgram, fmt.Errorf("run %s: %w", program, err)
}

// within runs a command, and ends it with an error when its time is up.
func within(limit time.Duration, command []string) (int, error) {
	ctx, done := untilStopped()
	defer done()
	up := make(chan struct{})
	timer := time.AfterFunc(limit, func() { close(up) })
	code := here(command...).run(ctx, up)
	if !timer.Stop() {
		return max(code, 1), fmt.Errorf("this element took longer than its --time of %s", limit)
	}
	return code, nil
}

// commonSandbox leads to the sandbox in every member that has no image.
const commonSandbox = "/dev/shm/dcos-sandbox"

// nameSandbox has the task know its sandbox by a path that is the same in all members, since mpirun
// starts the others in its own directory. Shells and mpirun take that from PWD.
func nameSandbox() error {
	own := inSandbox("")
	for _, name := range []string{"MESOS_SANDBOX", "HOME"} {
		if os.Getenv(name) == own {
			set(name, commonSandbox)
		}
	}
	set("PWD", commonSandbox)
	return os.Symlink(own, commonSandbox)
}

// chooseInterface names the interface by which the others reach this member. Libraries would
// follow the host's name, which often leads to 127.0.1.1, or try every interface.
func chooseInterface(hosts []string) {
	rank, err := strconv.Atoi(os.Getenv("DCOS_RANK"))
	if err != nil || rank < 0 || rank >= len(hosts) {
		return
	}
	all, _ := net.Interfaces() // without them the libraries choose
	for _, i := range all {
		addrs, _ := i.Addrs() // it may be gone
		for _, a := range addrs {
			if own, _, _ := strings.Cut(a.String(), "/"); own == hosts[rank] {
				offer(i.Name, "GLOO_SOCKET_IFNAME")
				offer("="+i.Name, "NCCL_SOCKET_IFNAME") // without the sign it is a prefix
				offerToOpenMPI(cmp.Or(subnetOf(hosts), i.Name))
			}
		}
	}
}

// offerToOpenMPI leaves alone a choice by exclusion, beside which Open MPI takes no other.
func offerToOpenMPI(interfaces string) {
	for _, part := range []string{"OMPI_MCA_btl_tcp", "OMPI_MCA_oob_tcp", "PRTE_MCA_prte"} {
		if os.Getenv(part+"_if_exclude") == "" && exists(batch.Rsh) {
			offer(interfaces, part+"_if_include")
		}
	}
}

// subnetOf returns the smallest IPv4 network with all hosts, or "" if they are far apart. Unlike the
// name of an interface, it is right on every node to which mpirun passes it.
func subnetOf(hosts []string) string {
	first, err := netip.ParseAddr(hosts[0])
	if err != nil || !first.Is4() {
		return ""
	}
	bits := 30
	for _, h := range hosts {
		other, _ := netip.ParseAddr(h) // no network contains what is no address
		for ; !netip.PrefixFrom(first, bits).Contains(other); bits-- {
			if bits == 8 {
				return ""
			}
		}
	}
	return netip.PrefixFrom(first, bits).Masked().String()
}

// enterScript moves to a script's directory, and sends its output where it asks.
func enterScript() error {
	offer(inSandbox(""), "SLURM_SUBMIT_DIR")
	numberElement()
	dir := os.Getenv(batch.DirVariable)
	if !path.IsAbs(dir) {
		dir = inSandbox(dir)
	}
	if err := os.Chdir(dir); err != nil {
		return fmt.Errorf("--chdir: %w", err)
	}
	set("PWD", dir)
	output := os.Getenv(batch.OutputVariable)
	for i, pattern := range []string{output, cmp.Or(os.Getenv(batch.ErrorVariable), output)} {
		if pattern == "" {
			continue
		}
		if err := redirect(syscall.Stdout+i, batch.FileName(pattern, symbol)); err != nil {
			return fmt.Errorf("--output or --error: %w", err)
		}
	}
	return nil
}

// numberElement gives an element of an array its number from the script's list, if there is one.
func numberElement() {
	all, _ := batch.Elements(os.Getenv(batch.NumbersVariable)) // the command line has checked it
	if i, err := strconv.Atoi(os.Getenv("SLURM_ARRAY_TASK_ID")); err == nil && i >= 0 && i < len(all) {
		for name, n := range map[string]int{"ID": all[i], "MIN": all[0], "MAX": all[len(all)-1]} {
			set("SLURM_ARRAY_TASK_"+name, strconv.Itoa(n))
		}
	}
}

// redirect appends, so that a later attempt keeps what an earlier one wrote to a shared directory.
func redirect(fd int, name string) error {
	if err := os.MkdirAll(path.Dir(name), 0o755); err != nil {
		return err
	}
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644) //nolint:gosec // as a shell would make it
	if err != nil {
		return err
	}
	defer f.Close()
	return unix.Dup3(int(f.Fd()), fd, 0)
}

// symbol returns what a letter stands for in the name of a script's output.
func symbol(letter byte) (string, bool) {
	id := os.Getenv("SLURM_JOB_ID")
	text, known := map[byte]string{
		'A': id, 'j': id, 'J': id, 'a': cmp.Or(os.Getenv("SLURM_ARRAY_TASK_ID"), "0"), 'x': os.Getenv("SLURM_JOB_NAME"),
		'N': os.Getenv("SLURMD_NODENAME"), 'n': "0", 't': "0", 's': "batch", 'u': cmp.Or(os.Getenv("USER"), strconv.Itoa(os.Getuid())),
	}[letter]
	return text, known
}
