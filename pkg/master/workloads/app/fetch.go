package app

import (
	"fmt"
	"strings"

	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/problem"
)

// artifacts returns the list in v and clears the app's artifacts. fetch and uris
// are two forms of the same field, of which other is the one not being read: the
// definition may have both, but only one of them with artifacts.
func (d *draft) artifacts(path string, v any, other string) []any {
	list := d.list(path, v)
	switch {
	case d.given[other] && len(list) == 0:
		return nil
	case d.given[other] && len(d.app.Fetch) > 0:
		d.rule(path, "must not be given together with %s", other)
		return nil
	}
	d.app.Fetch = nil
	if len(list) > dcos.MaxArtifacts {
		d.rule(path, "got %d artifacts, expected at most %d", len(list), dcos.MaxArtifacts)
		return nil
	}
	return list
}

// fetch reads artifacts in Marathon's form. Their field checksum is dcos's own.
func (d *draft) fetch(path string, v any) {
	list := d.artifacts(path, v, "uris")
	d.app.Fetch = append(d.app.Fetch, d.artifactsOf(path, list)...)
}

func (d *draft) artifactsOf(path string, list []any) (out []dcos.Artifact) {
	for i, e := range list {
		at := fmt.Sprintf("%s(%d)", path, i)
		o, ok := d.object(at, e)
		if !ok {
			continue
		}
		a := dcos.Artifact{Extract: true}
		d.onlyFields(at, o, "uri", "extract", "executable", "cache", "destPath", "checksum")
		if o.values["uri"] == nil {
			d.schema(at+"/uri", "error.path.missing")
			continue
		}
		for _, key := range o.keys {
			v := o.values[key]
			if v == nil {
				continue
			}
			switch field := at + "/" + key; key {
			case "uri":
				a.URI, _ = d.text(field, v)
			case "destPath":
				a.Dest, _ = d.text(field, v)
			case "checksum":
				a.Checksum, _ = d.text(field, v)
			case "extract":
				a.Extract = d.flag(field, v)
			case "executable":
				a.Executable = d.flag(field, v)
			case "cache":
				a.Cache = d.flag(field, v)
			}
		}
		if d.artifact(at, a) {
			out = append(out, a)
		}
	}
	return out
}

// uris reads the deprecated form, in which archives are recognized by their name
// and extracted.
func (d *draft) uris(path string, v any) {
	for i, e := range d.artifacts(path, v, "fetch") {
		at := fmt.Sprintf("%s(%d)", path, i)
		s, ok := d.text(at, e)
		if a := (dcos.Artifact{URI: s, Extract: knownArchive(s)}); ok && d.artifact(at, a) {
			d.app.Fetch = append(d.app.Fetch, a)
		}
	}
}

// knownArchive reports whether a URI names an archive. It ignores the query, as
// the fetcher does.
func knownArchive(uri string) bool {
	if u, err := dcos.ParseArtifactURI(uri); err == nil {
		uri = u.Path
	}
	for _, ending := range []string{".tgz", ".tar.gz", ".tbz2", ".tar.bz2", ".txz", ".tar.xz", ".zip"} {
		if strings.HasSuffix(uri, ending) {
			return true
		}
	}
	return false
}

// artifact checks an artifact and reports whether it is valid.
func (d *draft) artifact(path string, a dcos.Artifact) bool {
	err := a.Check()
	if err != nil {
		d.rule(path, "%s", problem.Words(err, dcos.ErrInvalid))
	}
	return err == nil
}

func renderFetch(all []dcos.Artifact) []client.Artifact {
	var out []client.Artifact
	for _, a := range all {
		out = append(out, client.Artifact{URI: a.URI, Extract: a.Extract, Executable: a.Executable, Cache: a.Cache, DestPath: a.Dest, Checksum: a.Checksum})
	}
	return out
}
