package service

import (
	"errors"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/dcos-go/dcos/pkg/dcos"
)

const store = `
client-files:
  store.conf: |
    servers = {{ addresses "index" "rpc" | join "," }}
pods:
  index:
    count: 2
    image: store:1
    ports: {rpc: 8020}
    commands: {members: 'echo {{ hosts "data" | join " " }}'}
  data: {count: "{{ .options.data }}", image: store:1, joined: index.members, leave: index.members}
`

func storeConfig(spec string) *dcos.ServiceConfig {
	return &dcos.ServiceConfig{Service: "/store", Number: 1, Spec: spec, Options: []byte(`{"data":3}`)}
}

func TestClientsGetFilesWithNamesAndPorts(t *testing.T) {
	t.Parallel()
	d := open(t, storeConfig(store))
	s := &dcos.Service{ID: "/store", Ports: map[string]uint16{"index.rpc": 8021}}
	if err := d.Check(s); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff([]string{"store.conf"}, d.ClientFiles()); diff != "" {
		t.Error(diff)
	}
	got, err := d.ClientFile(s, "store.conf")
	if want := "servers = index-0.store.dcos:8021,index-1.store.dcos:8021\n"; err != nil || got != want {
		t.Errorf("got %q, %v, want %q", got, err, want)
	}
	if _, err := d.ClientFile(s, "other.conf"); !errors.Is(err, dcos.ErrNotFound) {
		t.Errorf("another file: %v", err)
	}
}

func TestFilesForClientsContainNoSecrets(t *testing.T) {
	t.Parallel()
	cfg := storeConfig("client-files: {a.conf: '{{ secret \"password\" }}'}\npods: {web: {image: i}}")
	cfg.Secrets = map[string][]byte{"password": []byte("sealed")}
	if err := open(t, cfg).Check(&dcos.Service{ID: "/store"}); err == nil || !strings.Contains(err.Error(), "a secret can only be in one of the files") {
		t.Errorf("a secret was accepted, or the error is another: %v", err)
	}
}
