//go:build unix

package packages_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/packages"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
)

func TestPostgreSQLWritesNoSecretToADiskAndQuotesIt(t *testing.T) {
	t.Parallel()
	p, err := load(t).Get("postgresql", "")
	if err != nil {
		t.Fatal(err)
	}
	doc, err := p.Render(packages.Source, []byte(`{"postgresql": {"password": {"secret": "/key"}}}`), "")
	if err != nil {
		t.Fatal(err)
	}
	a, err := app.Parse(doc)
	if err != nil || a.SecretEnv["POSTGRES_PASSWORD"] == "" {
		t.Fatalf("%v\n%s", err, doc)
	}
	sandbox := t.TempDir()
	if err := os.Mkdir(filepath.Join(sandbox, "data"), 0o700); err != nil {
		t.Fatal(err)
	}
	// The stand-in for the server prints the statements that it gets.
	const standIns = `initdb() { mkdir "$2"; }; postgres() { cat; }; sync() { :; }; `
	cmd := exec.CommandContext(t.Context(), "sh", "-c", standIns+strings.Replace(a.Cmd, "exec postgres", "grep -rlF \"Z'Z\" . || :", 1))
	cmd.Env = append(os.Environ(), "MESOS_SANDBOX="+sandbox, "PORT0=1", "MARATHON_APP_RESOURCE_MEM=256.0", "POSTGRES_CONFIG=", "POSTGRES_PASSWORD=Z'Z")
	if out, err := cmd.CombinedOutput(); err != nil || string(out) != `ALTER ROLE postgres PASSWORD E'\x5a\x27\x5a'`+"\n" {
		t.Errorf("want only the statement, and no name of a file with the value: %v\n%s", err, out)
	}
}
