package compose

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// whoHasWhat lists the volumes that apps keep (+) and share. Idle apps have a star.
func (l loaded) whoHasWhat() string {
	var all []string
	add := func(a dcos.App) {
		line := string(a.ID)
		if a.Idle() {
			line += "*"
		}
		for _, m := range a.VolumeMounts() {
			if m.Persistent != nil {
				line += " +" + m.ContainerPath
			} else if m.From != nil {
				line += " " + string(m.From.App) + "#" + m.From.Volume
			}
		}
		all = append(all, strings.ReplaceAll(line, "/shop/", ""))
	}
	for _, a := range l.apps {
		add(a)
	}
	for _, j := range l.jobs {
		add(j.Work.Task)
	}
	slices.Sort(all)
	return strings.Join(all, "; ")
}

func TestShipServicesFindTheirDataWhoeverKeepsIt(t *testing.T) {
	type cluster = []client.Volume
	has := func(app, name, sharers string) client.Volume {
		return client.Volume{ID: "id", App: "/shop/" + app, Path: name, SizeMiB: 9, Sharers: sharers, OfProject: sharers != ""}
	}
	for name, c := range map[string]struct {
		services string
		volumes  cluster
		want     string
	}{
		"subsets":         {"a [xx:/xx];b [xx:/xx, yy:/yy];c ['yy:/yy:ro'];d [zz:/zz]", nil, "a xx-volume#xx; b xx-volume#xx xx-volume#yy; c xx-volume#yy; d +zz; xx-volume* +xx +yy"},
		"a job":           {"a [xx:/xx], deploy: {mode: replicated-job}", nil, "a xx-volume#xx; xx-volume* +xx"},
		"a directory":     {"a ['./d:/p:ro'];b [./d:/q]", nil, "a directory-d-volume#directory-d; b directory-d-volume#directory-d; directory-d-volume* +directory-d"},
		"a second user":   {"a [xx:/xx];b [xx:/xx]", cluster{has("b", "xx", "")}, "a b#xx; b +xx"},
		"of a directory":  {"a [./d:/p];b [./d:/q]", cluster{has("b", "q", "")}, "a b#q; b +q"},
		"keeper renamed":  {"a [xx:/xx];c [xx:/xx]", cluster{has("b", "xx", "/shop/a")}, "a b#xx; b* +xx; c b#xx"},
		"keeper lets go":  {"a [xx:/xx];b []", cluster{has("b", "xx", "/shop/a")}, "a b#xx; b +xx"},
		"keeper is off":   {"a [xx:/xx];b [xx:/xx], profiles: [p]", cluster{has("b", "xx", "/shop/a")}, "a b#xx"},
		"one is left":     {"c [yy:/yy]", cluster{has("k", "xx", "/shop/a"), has("k", "yy", "/shop/a")}, "c k#yy; k* +xx +yy"},
		"beside a copy":   {"a [xx:/xx];b [xx:/xx]", cluster{has("copy", "xx", "/shop/zz"), has("k", "xx", "/shop/a")}, "a k#xx; b k#xx; k* +xx"},
		"a stranger's":    {"a [xx:/xx]", cluster{has("other", "xx", "")}, "a +xx"},
		"two with data":   {"a [xx:/xx];b [xx:/xx, yy:/yy]", cluster{has("a", "xx", ""), has("b", "yy", "")}, "/shop/a and /shop/b each have data"},
		"one volume more": {"a [xx:/xx];b [xx:/xx, yy:/yy]", cluster{has("a", "xx", "")}, "cannot gain the volume yy"},
		"lost directory":  {"a [./d:/p]", cluster{has("b", "q", "/shop/a")}, "/shop/b keeps the data of this service in [q]"},
	} {
		text := "volumes: {xx: {}, yy: {}, zz: {}}\nservices:\n"
		for s := range strings.SplitSeq(c.services, ";") {
			text += "  " + strings.Replace(s, " ", ": {image: i, volumes: ", 1) + "}\n"
		}
		l, err := try(t, map[string]string{"compose.yaml": text}, Options{Volumes: func() (cluster, error) { return c.volumes, nil }})
		if got := l.whoHasWhat(); got != c.want && (err == nil || !strings.Contains(l.said, c.want)) {
			t.Errorf("%s: got %q, %v; want %q", name, got, err, c.want)
		}
	}
	if _, err := try(t, web("volumes: [./d:/d]"), Options{Volumes: func() (cluster, error) { return nil, errors.New("away") }}); err == nil {
		t.Error("without an answer, the cluster was taken to be empty")
	}
}

func TestShipFilesTuneTheCheckOfTheImage(t *testing.T) {
	for check, want := range map[string]string{"{}": `"on"`, "{disable: true}": `"off"`, "{test: [NONE]}": `"off"`, "{test: x}": "null", "{interval: 5s, retries: 2}": `"on interval=5s retries=2"`} {
		mustLoad(t, web("healthcheck: "+check)).has(t, "/shop/web", "labels/DCOS_IMAGE_HEALTHCHECK", want)
	}
}
