package catalog

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/input"
)

// Catalog holds the packages of a repository, sorted by name and then by
// release, newest first.
type Catalog struct {
	Source   string // origin of the packages, shown to users
	packages []*Package
}

// Load reads a repository in Universe's source layout:
// <Initial>/<name>/<release>/{package.json,config.json,marathon.json.mustache,resource.json},
// with service.yaml instead of the template for software in several pods.
// repo maps paths to file contents. It returns an error that names the folder
// of the first invalid package.
func Load(source string, repo map[string][]byte) (*Catalog, error) {
	dirs := map[string]bool{}
	for name := range repo {
		if strings.Count(name, "/") == 4 && path.Base(path.Dir(name)) == ScriptsFolder {
			name = path.Dir(name)
		}
		if strings.Count(name, "/") != 3 {
			return nil, fmt.Errorf("%w: %s is not at <Initial>/<name>/<release>/<part>", dcos.ErrInvalid, name)
		}
		dirs[path.Dir(name)] = true
	}
	c := &Catalog{Source: source}
	for _, dir := range slices.Sorted(maps.Keys(dirs)) {
		p, err := loadRelease(repo, dir)
		if err != nil {
			return nil, fmt.Errorf("read package %s: %w", dir, err)
		}
		c.packages = append(c.packages, p)
	}
	c.sort()
	return c, nil
}

// sort sorts the packages and notes where they come from.
func (c *Catalog) sort() {
	for _, p := range c.packages {
		p.Source = c.Source
	}
	slices.SortStableFunc(c.packages, func(a, b *Package) int {
		return cmp.Or(strings.Compare(a.Name, b.Name), cmp.Compare(b.Release, a.Release))
	})
}

func loadRelease(repo map[string][]byte, dir string) (*Package, error) {
	release, err := strconv.ParseInt(path.Base(dir), 10, 64)
	if err != nil {
		return nil, fmt.Errorf("%w: the folder must be named after the release number", dcos.ErrInvalid)
	}
	p, err := read(repo, dir)
	if err != nil {
		return nil, err
	}
	p.Release = release
	if want := path.Base(path.Dir(dir)); p.Name != want {
		return nil, fmt.Errorf("%w: package.json has the name %q, but the folder is called %q", dcos.ErrInvalid, p.Name, want)
	}
	return p, p.check()
}

// Read reads a single package that need not be in a repository yet. files maps the
// names of its files to their contents.
func Read(files map[string][]byte) (*Package, error) {
	p, err := read(files, "")
	if err != nil {
		return nil, err
	}
	return p, p.check()
}

func read(repo map[string][]byte, dir string) (*Package, error) {
	doc, err := readPart(repo, dir, "package.json")
	if err != nil {
		return nil, err
	}
	p, err := decodePackage(doc)
	if err != nil {
		return nil, fmt.Errorf("%w: package.json: %w", dcos.ErrInvalid, err)
	}
	if p.Config, err = readJSON(repo, dir, "config.json"); err != nil {
		return nil, err
	}
	if p.Resource, err = readJSON(repo, dir, "resource.json"); err != nil {
		return nil, err
	}
	if _, ok := repo[path.Join(dir, "service.yaml")]; ok {
		spec, err := readPart(repo, dir, "service.yaml")
		if err != nil {
			return nil, err
		}
		if spec, err = input.Text(spec); err != nil {
			return nil, fmt.Errorf("%w: service.yaml: %w", dcos.ErrInvalid, err)
		}
		p.Service = string(spec)
		if p.Scripts, err = readScripts(repo, dir); err != nil {
			return nil, err
		}
	}
	if _, ok := repo[path.Join(dir, "marathon.json.mustache")]; ok {
		template, err := readPart(repo, dir, "marathon.json.mustache")
		if err != nil {
			return nil, err
		}
		p.Marathon = &Template{template}
	}
	return p, nil
}

func readPart(repo map[string][]byte, dir, name string) ([]byte, error) {
	b, ok := repo[path.Join(dir, name)]
	if !ok {
		return nil, fmt.Errorf("%w: %s is missing", dcos.ErrInvalid, name)
	}
	if len(b) > maxDocument {
		return nil, fmt.Errorf("%w: %s has %d bytes, expected at most %d", dcos.ErrInvalid, name, len(b), maxDocument)
	}
	return b, nil
}

// readJSON reads an optional part. It returns nil if the part does not exist.
func readJSON(repo map[string][]byte, dir, name string) (json.RawMessage, error) {
	if _, ok := repo[path.Join(dir, name)]; !ok {
		return nil, nil
	}
	b, err := readPart(repo, dir, name)
	if err != nil {
		return nil, err
	}
	if err := input.CheckJSON(b); err != nil {
		return nil, fmt.Errorf("%w: %s: %w", dcos.ErrInvalid, name, err)
	}
	var compact bytes.Buffer
	if err := json.Compact(&compact, b); err != nil {
		return nil, fmt.Errorf("%w: %s: %w", dcos.ErrInvalid, name, err)
	}
	return compact.Bytes(), nil
}

// decodePackage decodes a package.json. It refuses an unknown field only if it looks
// like a misspelt one.
func decodePackage(doc []byte) (*Package, error) {
	p, all := &Package{}, map[string]json.RawMessage{}
	if err := cmp.Or(json.Unmarshal(doc, p), json.Unmarshal(doc, &all)); err != nil {
		return nil, errors.New(input.Explain(doc, err))
	}
	var known []string
	for f := range reflect.TypeFor[Package]().Fields() {
		if name, _, _ := strings.Cut(f.Tag.Get("json"), ","); len(name) > 1 {
			known = append(known, name)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(all)) {
		switch near := input.Misspelt(name, known); {
		case strings.EqualFold(name, near) && near != "": // encoding/json has read it
		case near != "":
			return nil, fmt.Errorf("unknown field %.80q, did you mean %q?", name, near)
		case len(p.unread) < maxFindings:
			p.unread = append(p.unread, name)
		}
	}
	return p, nil
}

// Get returns the given version of a package, or the newest one for "". The
// error tells whether the package or the version does not exist.
func (c *Catalog) Get(name, version string) (*Package, error) {
	var newest *Package
	for _, p := range c.packages {
		if p.Name != name {
			continue
		}
		if p.Version == version || version == "" {
			return p.unpacked()
		}
		newest = p
	}
	if newest != nil {
		return nil, &NotFound{Name: name, Version: version}
	}
	return nil, &NotFound{Name: name}
}

// NotFound is the error for a package or a version that is not in the catalog.
type NotFound struct {
	Name    string
	Version string // "" if the package does not exist
}

// Error returns Cosmos' message.
func (e *NotFound) Error() string {
	if e.Version != "" {
		return fmt.Sprintf("Version [%s] of package [%s] not found", e.Version, e.Name)
	}
	return fmt.Sprintf("Package [%s] not found", e.Name)
}

// Unwrap returns dcos.ErrNotFound.
func (e *NotFound) Unwrap() error { return dcos.ErrNotFound }

// Versions returns all releases of a package, newest first. They may lack their
// large parts: Config, Marathon, Service, Scripts and Command.
func (c *Catalog) Versions(name string) []*Package {
	first, _ := slices.BinarySearchFunc(c.packages, name, func(p *Package, name string) int { return strings.Compare(p.Name, name) })
	var out []*Package
	for _, p := range c.packages[first:] {
		if p.Name != name {
			break
		}
		out = append(out, p)
	}
	return out
}

// Search returns the newest release of each package that matches, possibly without
// its large parts, as Versions does. A query with
// a * is a pattern; any other query is searched for in names, descriptions and
// tags, ignoring case. "" matches all packages. Selected packages come first,
// then the order is by name.
func (c *Catalog) Search(query string) []*Package {
	match := matcher(query)
	var out []*Package
	for i, p := range c.packages {
		if i > 0 && c.packages[i-1].Name == p.Name {
			continue // an older release
		}
		if match(p.Name) || match(p.Description) || slices.ContainsFunc(p.Tags, match) {
			out = append(out, p)
		}
	}
	slices.SortStableFunc(out, func(a, b *Package) int {
		switch {
		case a.Selected == b.Selected:
			return strings.Compare(a.Name, b.Name)
		case a.Selected:
			return -1
		}
		return 1
	})
	return out
}

func matcher(query string) func(string) bool {
	if parts := strings.Split(query, "*"); len(parts) > 1 {
		return func(text string) bool {
			text, ok := strings.CutPrefix(text, parts[0])
			for i := 1; ok && i < len(parts)-1; i++ {
				_, text, ok = strings.Cut(text, parts[i])
			}
			return ok && strings.HasSuffix(text, parts[len(parts)-1])
		}
	}
	word := strings.ToLower(query)
	return func(text string) bool { return strings.Contains(strings.ToLower(text), word) }
}
