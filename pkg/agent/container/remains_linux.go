package container

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"

	"github.com/opencontainers/cgroups"

	"github.com/dcos-go/dcos/pkg/agent/sandbox"
	"github.com/dcos-go/dcos/pkg/dcos"
)

const (
	// formerDir, in a memory directory, holds the texts that files had before they changed in
	// place. The task may still print them.
	formerDir = "former"
	// maxFormer bounds their number. Once it is reached, the task's secrets count as unknown.
	maxFormer = 256
)

// Memory returns the most bytes that a task has held, with cached files, and its limit; 0 means
// unknown. It may be called until Remove.
func (r *Runtime) Memory(id dcos.TaskID) (peak, limit int64) {
	if !r.caps.Memory {
		return 0, 0
	}
	m, err := r.group(sandbox.RelPath(id), &cgroups.Resources{SkipDevices: true})
	if err != nil {
		return 0, 0
	}
	peakFile, limitFile := "memory.max_usage_in_bytes", "memory.limit_in_bytes"
	if r.caps.CgroupVersion == 2 {
		peakFile, limitFile = "memory.peak", "memory.max"
	}
	peak, _ = readNumber(filepath.Join(r.dirOf(m, "memory"), peakFile))
	if limit, _ = readNumber(filepath.Join(r.dirOf(m, "memory"), limitFile)); limit >= 1<<62 { // version 1's word for none
		limit = 0
	}
	return peak, limit
}

// Secrets returns the secret variables and files that a task, or any container of its pod, has or
// had. It may be called until Remove.
func (r *Runtime) Secrets(id dcos.TaskID) (all [][]byte, err error) {
	dirs := []string{r.taskDir(id)}
	if id != id.Row() {
		if dirs, err = sandbox.Containers(r.taskDir(id.Row())); err != nil {
			return nil, fmt.Errorf("list the containers of %s: %w", id.Row(), err)
		}
	}
	for _, dir := range dirs {
		if _, err := os.Lstat(filepath.Join(dir, memoryLink)); errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if all, err = appendSecrets(all, dir); err != nil {
			return nil, fmt.Errorf("read the secrets of %s: %w", id, err)
		}
	}
	return all, nil
}

func appendSecrets(all [][]byte, dir string) ([][]byte, error) {
	memory := filepath.Join(dir, memoryLink)
	if _, err := os.Stat(memory); err != nil {
		return nil, err
	}
	env, err := readSecretEnv(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	for _, value := range env {
		all = append(all, []byte(value))
	}
	for _, folder := range []string{filesDir, formerDir} {
		files, err := os.ReadDir(filepath.Join(memory, folder))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		if folder == formerDir && len(files) >= maxFormer {
			return nil, fmt.Errorf("%w: its files have changed %d times or more", dcos.ErrExhausted, maxFormer)
		}
		for _, f := range files {
			if within, err := os.ReadFile(secretsOfFile(memory, folder, f.Name())); err == nil {
				all = append(all, bytes.Split(bytes.TrimSuffix(within, []byte{0}), []byte{0})...)
				continue
			}
			text, err := os.ReadFile(filepath.Join(memory, folder, f.Name()))
			if err != nil {
				return nil, err
			}
			all = append(all, text)
		}
	}
	return all, nil
}

// secretsOfFile returns where dcos.LaunchFile.Secrets is kept, if the file has any.
func secretsOfFile(memory, folder, name string) string {
	return filepath.Join(memory, folder+"-"+name+".secrets")
}

// keepFormer keeps a file that is about to be replaced.
func keepFormer(memory, file string) error {
	dir := filepath.Join(memory, formerDir)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	kept, err := os.ReadDir(dir)
	if err != nil || len(kept) >= maxFormer {
		return err
	}
	return os.Link(file, filepath.Join(dir, strconv.Itoa(len(kept))))
}
