package manifest

import (
	"encoding/json"
	"path"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/input"
)

// Build says how an image is made. Masters never see it: the image's name takes its place.
type Build struct {
	// Context is a path from the folder of the file that has the build, and Dockerfile one from the context.
	Context, Dockerfile, Target string
	Args                        map[string]string
	Secrets                     map[string]BuildSecret
	// Inline is the text of a Dockerfile, and Repository the place of the image in the cluster.
	Inline, Repository string `json:"-"`
	// At is where it is written.
	At Problem `json:"-"`
}

// BuildSecret names one of the cluster's secrets, a local file or a variable of the shell, or has a value.
type BuildSecret struct {
	Source, File, Env string
	Value             []byte `json:"-"`
}

// Builder returns the name that the image of a build has, or will have.
type Builder func(Build) (string, error)

// RepositoryFor returns where the images of an app or a job go, given its path. Those of a group
// share a repository, so equal builds give one image.
func RepositoryFor(id string) string {
	if id = path.Join("/", id); path.Dir(id) != "/" {
		id = path.Dir(id)
	}
	return strings.TrimPrefix(path.Join(id, "build"), "/")
}

// takeBuilds replaces the builds in a value with the names of their images. id is that of the
// definition around it.
func (r Reader) takeBuilds(file string, v *value, s *shape, id string) *mistake {
	if s == nil {
		return nil
	}
	if own := v.get("id"); own != nil && slices.Contains(Kinds(), Kind(s.name)) {
		if id = path.Join(id, own.text); path.IsAbs(own.text) {
			id = own.text
		} else if Kind(s.name) == Job {
			id = string(dcos.JobID(own.text).Path())
		}
	}
	if how := s.field("build"); s.name != "map" && how != nil && v.get("build") != nil {
		return r.takeBuild(file, v, s, id)
	}
	for i, item := range v.items {
		inner := s.item()
		if v.form == object {
			inner = s.field(v.keys[i])
		}
		if m := r.takeBuilds(file, item, inner, id); m != nil {
			return m
		}
	}
	return nil
}

func (r Reader) takeBuild(file string, v *value, s *shape, id string) *mistake {
	how, field := v.take("build"), "image"
	if s.field(field) == nil {
		field = "id"
	}
	b := Build{Context: how.text, Repository: RepositoryFor(id), At: Problem{File: file, Line: how.line}}
	if named := v.take(field); named != nil {
		var own bool
		if b.Repository, own = strings.CutPrefix(named.text, dcos.OwnRegistry+"/"); !own || strings.ContainsAny(named.text, ":@") {
			return mistakef(named.line, "%s: beside build, expected nothing, or a name without a tag like %s/shop/web", field, dcos.OwnRegistry)
		}
	}
	if how.form == object || how.form == list {
		e := encoder{lines: map[string]int{}}
		e.value(how, "", s.field("build"))
		strict := json.NewDecoder(strings.NewReader(string(e.out)))
		strict.DisallowUnknownFields()
		if err := strict.Decode(&b); err != nil {
			return mistakef(how.line, "build: %s", input.Explain(e.out, err))
		}
	}
	image, err := r.Builder(b)
	if err != nil {
		return mistakef(how.line, "build: %v", err)
	}
	v.add(field, &value{form: quoted, line: how.line, text: image})
	return nil
}
