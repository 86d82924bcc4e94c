package workloads

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// sparkFile is a file of this machine that a job needs.
type sparkFile struct {
	path string
	name string // in the driver's working directory
}

// sparkFiles collects the files of this machine that a job needs.
type sparkFiles struct {
	all []sparkFile
	err error // the first one
}

// address matches what Spark itself can read: local:/opt/app.jar, hdfs://hdfs/app.jar.
var address = regexp.MustCompile(`^[A-Za-z][A-Za-z0-9+.-]+:`)

// add returns how the driver calls a file: an address as it is, and a file of this
// machine by its name.
func (s *sparkFiles) add(file string) string {
	if address.MatchString(file) || file == "spark-internal" {
		return file
	}
	name := filepath.Base(file)
	info, err := os.Stat(file)
	switch {
	case s.err != nil:
	case errors.Is(err, os.ErrNotExist):
		s.err = cmdline.Usagef("there is no file %s on this machine; one in the image is local:/PATH", file)
	case err != nil:
		s.err = cmdline.FileError(err)
	case !info.Mode().IsRegular():
		s.err = cmdline.Usagef("%s is not a file; pack a folder as zip", file)
	case strings.ContainsAny(name, ",#%") || strings.HasPrefix(name, "-"):
		s.err = cmdline.Usagef("%s: Spark cannot read a file with this name; it must not contain a comma, # or %%, or begin with a dash", file)
	default:
		same := func(f sparkFile) bool { return f.name == name }
		if at := slices.IndexFunc(s.all, same); at < 0 {
			s.all = append(s.all, sparkFile{file, name})
		} else if filepath.Clean(s.all[at].path) != filepath.Clean(file) {
			s.err = cmdline.Usagef("%s and %s have the same name, and would go into the same folder", s.all[at].path, file)
		}
	}
	return name
}

// addAll adds lists that are separated by commas.
func (s *sparkFiles) addAll(lists []string) []string {
	out := []string{}
	for _, list := range lists {
		for path := range strings.SplitSeq(list, ",") {
			if path = strings.TrimSpace(path); path != "" {
				out = append(out, s.add(path))
			}
		}
	}
	return out
}

// MaxInline is how many bytes of files a job may carry in its options.
const MaxInline = 64 << 10

// inlineFiles puts the files into a job's options if they are small and its package takes them
// there: the job then begins without this command. It returns the files that remain to be sent.
func inlineFiles(ctx context.Context, api *client.Client, req client.PackageRequest, options map[string]any, files []sparkFile) ([]sparkFile, error) {
	job, ok := options["job"].(map[string]any)
	if len(files) == 0 || !ok {
		return files, nil
	}
	var lines strings.Builder
	left := int64(MaxInline)
	for _, f := range files {
		content, err := readUpTo(f.path, left+1)
		if left -= int64(len(content) + len(f.name)); err != nil || left < 0 {
			return files, err
		}
		fmt.Fprintln(&lines, base64.StdEncoding.EncodeToString([]byte(f.name)), base64.StdEncoding.EncodeToString(content))
	}
	if takes, err := takesInline(ctx, api, req.Package); err != nil || !takes {
		return files, err
	}
	job["inline"], job["wait"] = lines.String(), false
	return nil, nil
}

func readUpTo(path string, n int64) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, cmdline.FileError(err)
	}
	defer f.Close()
	return io.ReadAll(io.LimitReader(f, n))
}

// takesInline reports whether a release of the package has the option job.inline, which the
// first one lacks. Without a definition it looks at the newest release.
func takesInline(ctx context.Context, api *client.Client, definition json.RawMessage) (bool, error) {
	if len(definition) == 0 {
		newest, err := api.DescribePackage(ctx, sparkPackage, "")
		if err != nil {
			return false, err
		}
		definition = newest.Package
	}
	type schema struct{ Properties map[string]*schema }
	var p struct{ Config schema }
	if err := json.Unmarshal(definition, &p); err != nil {
		return false, fmt.Errorf("read the definition of package %s: %w", sparkPackage, err)
	}
	job := p.Config.Properties["job"]
	return job != nil && job.Properties["inline"] != nil, nil
}

// The driver's working directory is job. It waits for the file complete.
const (
	receiveFile = `mkdir -p "$MESOS_SANDBOX/job" && cat >"$MESOS_SANDBOX/job/$1" && sha256sum <"$MESOS_SANDBOX/job/$1"`
	allReceived = `touch "$MESOS_SANDBOX/complete"`
)

// sendTries is how often a file is sent before the job is given up.
const sendTries = 3

// sendFiles copies files to the driver, a running task, and lets it begin.
func sendFiles(ctx context.Context, api *client.Client, driver client.Task, files []sparkFile, say func(format string, args ...any)) error {
	for _, f := range files {
		sum, size, err := sumFile(f.path)
		if err != nil {
			return err
		}
		say("sending %s (%s)", f.path, cmdline.Mebibytes(size))
		for try := 1; ; try++ {
			err = sendFile(ctx, api, driver, f, sum)
			if err == nil {
				break
			}
			if try == sendTries || ctx.Err() != nil || !errors.Is(err, dcos.ErrUnavailable) {
				return fmt.Errorf("send %s: %w", f.path, err)
			}
		}
	}
	_, err := runInDriver(ctx, api, driver, nil, "sh", "-c", allReceived)
	return err
}

func sumFile(path string) (sum string, size int64, err error) {
	f, err := os.Open(path)
	if err != nil {
		return "", 0, cmdline.FileError(err)
	}
	defer f.Close()
	h := sha256.New()
	size, err = io.Copy(h, f)
	return hex.EncodeToString(h.Sum(nil)), size, err
}

func sendFile(ctx context.Context, api *client.Client, driver client.Task, f sparkFile, sum string) error {
	in, err := os.Open(f.path)
	if err != nil {
		return cmdline.FileError(err)
	}
	defer in.Close()
	out, err := runInDriver(ctx, api, driver, in, "sh", "-c", receiveFile, "sh", f.name)
	if err == nil && !strings.HasPrefix(out, sum) {
		return errors.New("the driver has received something else; has the file been changed meanwhile?")
	}
	return err
}

// runInDriver runs a program beside the driver and returns its output.
func runInDriver(ctx context.Context, api *client.Client, driver client.Task, in io.Reader, command ...string) (string, error) {
	var out, errs bytes.Buffer
	code, err := api.Exec(ctx, driver.Node, driver.ID, client.Console{
		ConsoleStart: client.ConsoleStart{Command: command, Input: in != nil}, In: in, Out: &out, Errors: &errs,
	})
	if err == nil && code != 0 {
		err = fmt.Errorf("the driver answers: %s (exit code %d)", strings.TrimSpace(errs.String()), code)
	}
	return out.String(), err
}
