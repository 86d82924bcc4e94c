package build

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/lazy"
)

// buildctl builds and pushes the image, and returns its digest.
func (r *run) buildctl(ctx context.Context) (string, error) {
	const tries = 4
	if err := r.writeInputs(); err != nil {
		return "", err
	}
	for try := 1; ; try++ {
		digest, err := r.solve(ctx)
		if err == nil || try == tries || !ofAnotherBuild().MatchString(err.Error()) {
			return digest, err
		}
		fmt.Fprintln(os.Stderr, "The build that was fetching the base image has ended: trying again")
	}
}

// ofAnotherBuild finds the registry of another build in an error; relay has renamed this one's.
// BuildKit fetches a base image once for all builds that run, by way of the first.
var ofAnotherBuild = lazy.Regexp(`127\.0\.0\.1:\d+/v2/` + Bases + `|no active session`)

func (r *run) solve(ctx context.Context) (string, error) {
	cmd := exec.CommandContext(ctx, "buildctl", r.arguments()...)
	cmd.Dir, cmd.Env = r.dir, append(os.Environ(), "DOCKER_CONFIG="+r.dir)
	output, err := cmd.StderrPipe()
	if err = cmp.Or(err, cmd.Start()); err != nil {
		return "", err
	}
	why := r.relay(os.Stderr, output)
	if err := cmd.Wait(); err != nil {
		return "", errors.New(cmp.Or(why, "buildctl: "+err.Error()))
	}
	var made struct {
		Digest string `json:"containerimage.digest"`
	}
	text, err := os.ReadFile(r.path("made.json"))
	err = cmp.Or(err, json.Unmarshal(text, &made))
	return made.Digest, err
}

// stableSyntax finds the directive that asks for what BuildKit has built in.
var stableSyntax = lazy.Regexp(`(?i)\A(#.*\n)*?#\s*syntax\s*=\s*(docker\.io/)?docker/dockerfile(:latest|:1[.\d]*)?\s`)

func (r *run) arguments() []string {
	name, _ := dcos.OwnImage(r.Image)
	args := []string{
		"--wait", "--timeout=60", "build", "--progress=plain", "--frontend=dockerfile.v0", "--local=context=context", "--local=dockerfile=dockerfile",
		"--source-policy-file=policy.json", "--metadata-file=made.json", "--opt=target=" + r.Target,
		"--output=type=image,push=true,push-by-digest=true,name=" + r.registry + "/" + name.Repository,
	}
	if stableSyntax().MatchString(r.Dockerfile) { // spares the way to Docker Hub
		args = append(args, "--opt=cmdline=")
	}
	if r.NoCache {
		args = append(args, "--no-cache")
	}
	if os.Getenv("HTTP_PROXY") != "" { // steps get these without an ARG, and images do not keep them
		for _, name := range []string{"HTTP_PROXY", "HTTPS_PROXY", "NO_PROXY"} {
			args = append(args, "--opt", "build-arg:"+name+"="+os.Getenv(name))
		}
	}
	for name, value := range r.Args {
		args = append(args, "--opt", "build-arg:"+name+"="+value)
	}
	for name := range r.Secrets {
		args = append(args, fmt.Sprintf("--secret=id=%s,src=secret-%[1]s", name))
	}
	return args
}

func (r *run) writeInputs() error {
	var logins struct {
		Auths map[string]map[string]any `json:"auths"` // helpers, which are programs, are left out
	}
	if s, given := r.Secrets[Logins]; !given {
		logins.Auths = map[string]map[string]any{}
	} else if json.Unmarshal(s.Value, &logins) != nil || len(logins.Auths) == 0 {
		return fmt.Errorf("secret %s: expected Docker's config.json, with auths", Logins)
	}
	logins.Auths[r.registry] = map[string]any{"auth": []byte("dcos:" + r.password)}
	config, _ := json.Marshal(logins) // it was decoded
	err := cmp.Or(
		os.Mkdir(r.path("dockerfile"), 0o700),
		os.WriteFile(r.path("dockerfile", "Dockerfile"), []byte(r.Dockerfile), 0o600),
		os.WriteFile(r.path("dockerfile", "Dockerfile.dockerignore"), []byte("# The context is filtered already.\n"), 0o600),
		os.WriteFile(r.path("policy.json"), r.policy(), 0o600),
		inMemory(r.path("config.json"), config),
	)
	for name, s := range r.Secrets {
		err = cmp.Or(err, inMemory(r.path("secret-"+name), s.Value))
	}
	return err
}

// inMemory makes a file whose contents reach no disk, and end with this process.
func inMemory(name string, data []byte) error {
	fd, err := unix.MemfdCreate("secret", unix.MFD_CLOEXEC)
	if err != nil {
		return err
	}
	at := fmt.Sprintf("/proc/%d/fd/%d", os.Getpid(), fd)
	return cmp.Or(os.WriteFile(at, data, 0o600), os.Symlink(at, name))
}

// policy returns the rules by which BuildKit takes base images from the master. It applies the first
// that changes a name, until none does.
func (r *run) policy() []byte {
	const scheme = "docker-image://"
	rule := func(from, to string) any {
		return map[string]any{
			"action":   "CONVERT",
			"selector": map[string]string{"identifier": "^" + scheme + from + "$", "match_type": "REGEX"},
			"updates":  map[string]string{"identifier": scheme + to},
		}
	}
	var rules []any
	for original, own := range r.Copies {
		rules = append(rules, rule(strings.Replace(regexp.QuoteMeta(original), "@", "(:[^@]+)?@", 1), own))
	}
	bases := r.registry + "/" + Bases
	rules = append(rules,
		rule("(?:"+regexp.QuoteMeta(bases)+")?([a-z0-9._:-]+/.*)", bases+"$1"), // other hosts cannot be a part of a path
		rule(regexp.QuoteMeta(bases)+`([^/:]+):(\d+/.*)`, bases+"${1}_$2"),
	)
	text, _ := json.Marshal(map[string]any{"rules": rules}) // it has only texts
	return text
}

// relay passes on the output of buildctl in the user's words, without secrets. It returns the error that it ends with.
func (r *run) relay(to io.Writer, from io.Reader) (why string) {
	const shortestSecret = 6
	pairs := []string{r.registry + "/" + Bases, "", Bases + dcos.OwnRegistry + "/", "", r.registry, dcos.OwnRegistry}
	for _, s := range r.Secrets {
		for line := range strings.Lines(string(s.Value)) {
			if line = strings.TrimSpace(line); len(line) >= shortestSecret {
				pairs = append(pairs, line, "***")
			}
		}
	}
	for lines, plain := bufio.NewReader(from), strings.NewReplacer(pairs...); ; {
		line, err := lines.ReadString('\n') // BuildKit bounds the output of each step
		if rest, last := strings.CutPrefix(plain.Replace(line), "error: "); last {
			why = strings.TrimSpace(strings.TrimPrefix(rest, "failed to solve: "))
		} else if rest != "" {
			fmt.Fprint(to, rest)
		}
		if err != nil {
			return why
		}
	}
}
