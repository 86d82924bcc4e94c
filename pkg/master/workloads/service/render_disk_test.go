package service

import (
	"fmt"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
)

func TestVolumesOfServicesChooseDisks(t *testing.T) {
	t.Parallel()
	for keys, want := range map[string]string{
		`type: "", profile: ""`:     "<nil>",
		`type: root`:                "<nil>",
		`type: path`:                "Whole:false",
		`type: MOUNT, profile: ssd`: "Whole:true Profile:ssd",
		`type: nfs`:                 "root, path or mount",
		`profile: ssd`:              "unless the type",
	} {
		var a dcos.App
		d, err := Open(atLevel4(storeConfig("pods:\n  web: {image: i, volumes: {data: {path: /data, size: 1GiB, " + keys + "}}}\n")))
		if err == nil {
			a, err = d.Pod(&dcos.Service{ID: "/store"}, Instance{Member: dcos.Member{Service: "/store", Pod: "web"}, Count: 1})
		}
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprintf("%+v", a.Persistent()[0].Persistent.Disk)
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", keys, got, want)
		}
	}
}
