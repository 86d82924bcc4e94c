package installer

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// Cluster is this machine's membership in its cluster, and its tasks.
type Cluster interface {
	// Leave removes the machine's master from its group and returns a
	// description of the result. After an error the machine must stay as it is.
	Leave(ctx context.Context) (string, error)
	// Purge ends every task of this machine and frees what the kernel holds for
	// them (cgroups, mounts, network). It succeeds if there are no tasks.
	Purge(ctx context.Context) error
	// Gone tells the cluster that the machine's agent will not come back, and
	// returns a description of the result.
	Gone(ctx context.Context) string
}

// Uninstall removes dcos from the machine: its membership in the cluster,
// processes, tasks, unit, files and data. Parts that are already gone are no
// error, so it can be repeated after a crash. Files that install did not create
// stay.
func Uninstall(ctx context.Context, p Paths, m Machine, c Cluster, keepBinary bool, r *Report) error {
	if !m.Root() {
		return errors.New("uninstall requires root: " + withSudo("uninstall"))
	}
	missing := func(dir string) func(context.Context) (bool, string, error) {
		return func(context.Context) (bool, string, error) {
			_, err := os.Stat(dir)
			return errors.Is(err, fs.ErrNotExist), "none", nil
		}
	}
	steps := []step{
		{"leave", missing(filepath.Join(p.DataDir, RoleMaster)), c.Leave},
		{"stop", func(ctx context.Context) (bool, string, error) {
			s := unitState(ctx, m)
			return !s.loaded && !s.active, "no unit", nil
		}, func(ctx context.Context) (string, error) {
			units := strings.Join(p.units(), " ")
			if out, err := m.Systemctl(ctx, append([]string{"disable", "--now"}, p.units()...)...); err != nil {
				return "", fmt.Errorf("systemctl disable --now %s: %w: %s", units, err, strings.TrimSpace(out))
			}
			return units + " stopped", nil
		}},
		{"tasks", missing(p.DataDir), func(ctx context.Context) (string, error) {
			return "ended", c.Purge(ctx)
		}},
		{"node", missing(filepath.Join(p.DataDir, RoleAgent)), func(ctx context.Context) (string, error) {
			return c.Gone(ctx), nil
		}},
		removeStep("unit", filepath.Join(p.UnitDir, Unit)),
		{"reload", func(ctx context.Context) (bool, string, error) {
			return !unitState(ctx, m).loaded, "systemd knows no " + Unit, nil
		}, func(ctx context.Context) (string, error) {
			_, _ = m.Systemctl(ctx, "reset-failed", Unit) // it may not have failed
			out, err := m.Systemctl(ctx, "daemon-reload")
			if err != nil {
				return "", fmt.Errorf("systemctl daemon-reload: %w: %s", err, out)
			}
			return "systemd reloaded", nil
		}},
		ownStep("config", p.ConfigDir, "config.yaml", previousConfig, "join-token", joinedName, recordName),
	}
	if disk, err := filepath.EvalSymlinks(p.DataDir); err == nil && disk != p.DataDir {
		steps = append(steps, ownStep("data", disk, dataNames...), removeStep("link", p.DataDir))
	} else {
		steps = append(steps, ownStep("data", p.DataDir, dataNames...))
	}
	steps = append(steps, removeStep("run", p.RunDir))
	switch own, err := p.ownsBinary(); { // checked before the record is removed
	case keepBinary:
	case err != nil:
		return fmt.Errorf("check whether install created %s: %w", p.Binary, err)
	case own:
		steps = append(steps, removeStep("binary", p.Binary), removeStep("previous", p.Previous()), removeStep("replaced", p.replaced()))
	default:
		steps = append(steps, step{name: "binary", done: func(context.Context) (bool, string, error) {
			_, err := os.Lstat(p.Binary)
			switch {
			case errors.Is(err, fs.ErrNotExist):
				return true, "gone", nil
			case p.Binary == packaged:
				return true, p.Binary + " stays: the package manager removes it, together with the package dcos", nil
			}
			return true, p.Binary + " was not installed by dcos install, and stays", nil
		}})
	}
	return run(ctx, steps, r)
}

// removeStep removes a file or a tree. It refuses if something is mounted below
// it, since removing through a mount could delete the host's own files.
func removeStep(name, path string) step {
	return step{
		name: name,
		done: func(context.Context) (bool, string, error) {
			_, err := os.Lstat(path)
			if errors.Is(err, fs.ErrNotExist) {
				return true, "gone", nil
			}
			return false, "", err
		},
		do: func(context.Context) (string, error) {
			mounts, err := os.ReadFile("/proc/self/mountinfo")
			if err != nil && !errors.Is(err, fs.ErrNotExist) {
				return "", fmt.Errorf("list mounts: %w", err)
			}
			for line := range strings.SplitSeq(string(mounts), "\n") {
				if f := strings.Fields(line); len(f) > 4 && strings.HasPrefix(f[4], path+"/") {
					return "", fmt.Errorf("%s is still mounted below %s: stop the programs that use it, unmount it, and run uninstall again", f[4], path)
				}
			}
			if err := removeTree(path); err != nil {
				return "", err
			}
			return path + " removed", nil
		},
	}
}

// dataNames are the files and directories that nodes create in the data
// directory.
var dataNames = []string{"admin", "agent", "gossip.keys", "gossip.keys.good", "lock", "log", "master", "masters"}

// ownStep removes the files with the given names from a directory, and the
// directory if nothing else is in it. Other files must stay: DC/OS keeps its
// ZooKeeper data in /var/lib/dcos, operators keep certificates in /etc/dcos,
// and a directory behind a link may contain anything.
func ownStep(name, dir string, own ...string) step {
	list := func() (ours []string, others int, err error) {
		entries, err := os.ReadDir(dir)
		for _, e := range entries {
			if slices.Contains(own, strings.TrimSuffix(e.Name(), ".new")) {
				ours = append(ours, filepath.Join(dir, e.Name()))
			} else {
				others++
			}
		}
		return ours, others, err
	}
	return step{
		name: name,
		done: func(context.Context) (bool, string, error) {
			ours, others, err := list()
			if errors.Is(err, fs.ErrNotExist) {
				return true, "gone", nil
			}
			return len(ours) == 0 && others > 0, "none in " + dir, err
		},
		do: func(ctx context.Context) (string, error) {
			ours, others, err := list()
			if err != nil {
				return "", err
			}
			for _, path := range ours {
				if _, err := removeStep("", path).do(ctx); err != nil {
					return "", err
				}
			}
			if others > 0 {
				return fmt.Sprintf("%s: removed; %d other files stay", dir, others), nil
			}
			return dir + " removed", removeTree(dir)
		},
	}
}

// removeTree removes a tree. If its root is a mount point, it is emptied and
// stays.
func removeTree(path string) error {
	err := os.RemoveAll(path)
	if err == nil {
		return nil
	}
	entries, listErr := os.ReadDir(path)
	if listErr == nil && len(entries) == 0 {
		return nil
	}
	return fmt.Errorf("remove %s: %w", path, err)
}
