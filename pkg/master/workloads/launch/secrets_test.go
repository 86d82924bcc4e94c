package launch

import (
	"errors"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/dcos-go/dcos/pkg/dcos"
)

var twoSecrets = map[string]dcos.SecretRef{"a": {Source: "a"}, "b": {Source: "/shop/b", InPlace: true}}

// withSecrets returns the whole launch of an app. The value of each secret is its path.
func withSecrets(t *testing.T, a *dcos.App) dcos.Launch {
	t.Helper()
	n := &dcos.Node{Hostname: "h1"}
	l := New(a, &dcos.Task{ID: "a.instance-1._app.1", App: a.ID}, n)
	err := errors.Join(Files(&l, a, n, nil, nil, nil), Secrets(&l, a, func(r dcos.SecretRef) ([]byte, error) { return []byte(r.ID()), nil }))
	if f := Needs(a); err != nil || f.Since != 4 {
		t.Fatalf("needs %+v: %v", f, err)
	}
	return l
}

func TestAnAppGetsSecretsAsVariablesFilesAndLogins(t *testing.T) {
	t.Parallel()
	l := withSecrets(t, &dcos.App{
		Secrets: twoSecrets, SecretEnv: map[string]string{"A": "a"}, Files: []dcos.File{{Path: "/conf", Parts: []dcos.FilePart{{Text: "x"}}}},
		Container: &dcos.Container{Image: "i", PullSecret: "a", Volumes: []dcos.VolumeMount{{ContainerPath: "b", Secret: "b"}, {ContainerPath: "/h", HostPath: "/h"}}},
	})
	want := dcos.Launch{
		SecretEnv: map[string]string{"A": "/a"}, Logins: []byte("/a"), Mounts: []dcos.Mount{{Target: "/h", HostPath: "/h"}},
		Files: []dcos.LaunchFile{{Path: "/conf", Mode: 0o444, Text: []byte("x"), Plain: true}, {Path: "b", Mode: 0o444, Text: []byte("/shop/b"), InPlace: true}},
	}
	if d := cmp.Diff(want, dcos.Launch{SecretEnv: l.SecretEnv, Logins: l.Logins, Mounts: l.Mounts, Files: l.Files}); d != "" {
		t.Errorf("(-want +got):\n%s", d)
	}
}

func TestAContainerGetsOnlyItsOwnSecretsAndThoseOfItsPod(t *testing.T) {
	t.Parallel()
	l := withSecrets(t, &dcos.App{
		Secrets: twoSecrets, Env: map[string]string{"PLAIN": "x"}, SecretEnv: map[string]string{"POD": "a", "HOST": "a"},
		Pod: &dcos.Pod{Volumes: []dcos.VolumeMount{{ContainerPath: "v", Secret: "b"}}, Containers: []dcos.PodContainer{
			{Name: "one", PullSecret: "a", SecretEnv: map[string]string{"POD": "b", "PLAIN": "b"}, Mounts: []dcos.PodMount{{Volume: "v", Path: "key"}}},
			{Name: "two", Env: map[string]string{"POD": "own"}},
			{Name: "three"},
		}},
	})
	for i, want := range []dcos.Launch{
		{SecretEnv: map[string]string{"POD": "/shop/b", "PLAIN": "/shop/b"}, Logins: []byte("/a"), Files: []dcos.LaunchFile{{Path: "key", Mode: 0o444, Text: []byte("/shop/b"), InPlace: true}}},
		{},
		{SecretEnv: map[string]string{"POD": "/a"}},
	} {
		c := l.Containers[i].Launch
		if d := cmp.Diff(want, dcos.Launch{SecretEnv: c.SecretEnv, Logins: c.Logins, Mounts: c.Mounts, Files: c.Files}); d != "" {
			t.Errorf("container %d (-want +got):\n%s", i, d)
		}
	}
}

func TestAVariableCannotHoldBytesThatAreNoText(t *testing.T) {
	t.Parallel()
	for _, value := range []string{"s3cret\x00", "s3cret\xff"} {
		a := &dcos.App{Secrets: twoSecrets, SecretEnv: map[string]string{"KEY": "a"}}
		err := Secrets(&dcos.Launch{}, a, func(dcos.SecretRef) ([]byte, error) { return []byte(value), nil })
		if !errors.Is(err, dcos.ErrInvalid) || !strings.Contains(err.Error(), "variable KEY") || strings.Contains(err.Error(), "s3cret") {
			t.Errorf("%q: %v", value, err)
		}
	}
}
