package catalog

import (
	"bytes"
	"compress/flate"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/input"
	"github.com/dcos-go/dcos/pkg/problem"
)

// maxRelease is the maximum size of a release in a repository's document. Its parts
// have a limit of their own in the source layout.
const maxRelease = 4 << 20

// maxReleases is the maximum number of releases in a document, valid or not. Universe
// had 1235.
const maxReleases = 10_000

// Flaw is a package that was left out of a catalog, and the reason.
type Flaw struct {
	Package string // its name and version, or its position
	Err     error
}

// Error returns the reason with the package.
func (f Flaw) Error() string {
	return f.Package + ": " + problem.Words(f.Err, dcos.ErrInvalid)
}

// errNoDocument is the error for anything that is not a repository's document.
var errNoDocument = fmt.Errorf(`%w: this is not a repository's document, expected JSON that begins with {"packages": [`, dcos.ErrInvalid)

// ReadDocument reads a repository in the format in which Universe serves it:
// {"packages": [...]}. Packages that are not valid are left out and returned as
// flaws. It holds one package after the other in memory, and the result needs a
// fraction of the document's size.
func ReadDocument(source string, r io.Reader) (*Catalog, []Flaw, error) {
	d := json.NewDecoder(&filling{r})
	c, flaws, found := &Catalog{Source: source}, []Flaw(nil), false
	if err := expect(d, json.Delim('{')); err != nil {
		return nil, nil, err
	}
	for d.More() {
		key, err := d.Token()
		if err != nil {
			return nil, nil, documentError(err)
		}
		if key != "packages" || found {
			var other json.RawMessage
			if err := d.Decode(&other); err != nil {
				return nil, nil, documentError(err)
			}
			continue
		}
		found = true
		if flaws, err = c.readPackages(d); err != nil {
			return nil, nil, err
		}
	}
	if err := expect(d, json.Delim('}')); err != nil {
		return nil, nil, err
	}
	if _, err := d.Token(); !errors.Is(err, io.EOF) {
		return nil, nil, documentError(cause(err, errors.New("data after the end of the document")))
	}
	if !found {
		return nil, nil, errNoDocument
	}
	c.sort()
	return c, flaws, nil
}

// filling fills the buffer in every call of Read. The decoder looks at a run of white
// space again after each call, which would take hours for 64 MB in small pieces.
type filling struct{ r io.Reader }

// Read implements io.Reader.
func (f *filling) Read(p []byte) (n int, err error) {
	for n < len(p) && err == nil {
		var m int
		m, err = f.r.Read(p[n:])
		n += m
	}
	return n, err
}

func (c *Catalog) readPackages(d *json.Decoder) (flaws []Flaw, err error) {
	if err := expect(d, json.Delim('[')); err != nil {
		return nil, err
	}
	for n := 1; d.More(); n++ {
		if n > maxReleases {
			return nil, fmt.Errorf("%w: the document has more than %d releases of packages: split it into several repositories", dcos.ErrInvalid, maxReleases)
		}
		var doc json.RawMessage
		if err := d.Decode(&doc); err != nil {
			return nil, documentError(err)
		}
		p, err := readRelease(doc)
		if err != nil {
			name := fmt.Sprintf("package %d", n)
			if validName().MatchString(p.Name) && len(p.Name) <= maxName {
				name = strings.TrimSpace(fmt.Sprintf("%s %.40s", p.Name, p.Version))
			}
			flaws = append(flaws, Flaw{Package: name, Err: err})
			continue
		}
		c.packages = append(c.packages, p)
	}
	return flaws, expect(d, json.Delim(']'))
}

// readRelease reads a package of a document. Unknown fields are ignored, since later
// versions of the format have more. With an error it returns what could be read.
func readRelease(doc []byte) (*Package, error) {
	p := &Package{}
	if len(doc) > maxRelease {
		return p, fmt.Errorf("%w: it has %d bytes, expected at most %d", dcos.ErrInvalid, len(doc), maxRelease)
	}
	if err := json.Unmarshal(doc, p); err != nil {
		return p, fmt.Errorf("%w: %s", dcos.ErrInvalid, input.Explain(doc, err))
	}
	p.normalise()
	if err := p.checkFields(); err != nil {
		return p, err
	}
	return p, p.pack()
}

// normalise treats parts that are null as missing.
func (p *Package) normalise() {
	p.Config, p.Resource, p.Manager, p.Command = present(p.Config), present(p.Resource), present(p.Manager), present(p.Command)
}

// present returns nil for a JSON null.
func present(doc json.RawMessage) json.RawMessage {
	if string(doc) == "null" {
		return nil
	}
	return doc
}

func expect(d *json.Decoder, want json.Delim) error {
	switch t, err := d.Token(); {
	case err != nil:
		return documentError(err)
	case t != want:
		return errNoDocument
	}
	return nil
}

// documentError explains an error of the decoder. Errors of the reader keep their
// kind.
func documentError(err error) error {
	var syntax *json.SyntaxError
	switch {
	case errors.Is(err, io.ErrUnexpectedEOF), errors.Is(err, io.EOF), err.Error() == "unexpected end of JSON input": // the last after More
		return fmt.Errorf("%w: the document ends too early", dcos.ErrInvalid)
	case errors.As(err, &syntax) && syntax.Offset <= 1:
		return errNoDocument
	case errors.As(err, &syntax):
		return fmt.Errorf("%w: the document is not JSON at byte %d: %w", dcos.ErrInvalid, syntax.Offset, err)
	}
	return err
}

func cause(err, otherwise error) error {
	if err != nil {
		return err
	}
	return otherwise
}

// Document returns packages as a repository's document.
func Document(packages []*Package) []byte {
	var b bytes.Buffer
	b.WriteString(`{"packages":[`)
	for i, p := range packages {
		if i > 0 {
			b.WriteByte(',')
		}
		b.WriteString("\n")
		b.Write(p.Definition())
	}
	b.WriteString("\n]}\n")
	return b.Bytes()
}

// large are the parts of a package that are needed only for its installation.
type large struct {
	Config   json.RawMessage
	Marathon *Template
	Service  string
	Command  json.RawMessage
	Scripts  map[string]string
}

// pack compresses the large parts of a package: a repository may have a thousand
// releases, and few of them are ever installed.
func (p *Package) pack() error {
	doc, err := json.Marshal(large{p.Config, p.Marathon, p.Service, p.Command, p.Scripts})
	if err != nil {
		return fmt.Errorf("%w: %w", dcos.ErrInvalid, err)
	}
	var b bytes.Buffer
	w, err := flate.NewWriter(&b, flate.BestSpeed)
	if err != nil {
		return err
	}
	if _, err := w.Write(doc); err != nil {
		return err
	}
	if err := w.Close(); err != nil {
		return err
	}
	p.packed = slices.Clip(b.Bytes())
	p.Config, p.Marathon, p.Service, p.Command, p.Scripts = nil, nil, "", nil, nil
	return nil
}

// unpacked returns the package with all its parts.
func (p *Package) unpacked() (*Package, error) {
	if p.packed == nil {
		return p, nil
	}
	var parts large
	if err := json.NewDecoder(flate.NewReader(bytes.NewReader(p.packed))).Decode(&parts); err != nil {
		return nil, fmt.Errorf("package %s %s: %w", p.Name, p.Version, err)
	}
	full := *p
	full.Config, full.Marathon, full.Service, full.Command, full.packed = present(parts.Config), parts.Marathon, parts.Service, present(parts.Command), nil
	full.Scripts = parts.Scripts
	return &full, nil
}

// Merge returns the packages of several repositories. The newest release of a package
// is that of the first repository that has the package.
func Merge(all ...*Catalog) *Catalog {
	out := &Catalog{}
	for _, c := range all {
		out.packages = append(out.packages, c.packages...)
	}
	slices.SortStableFunc(out.packages, func(a, b *Package) int { return strings.Compare(a.Name, b.Name) })
	type release struct{ name, version string }
	seen := make(map[release]bool, len(out.packages))
	out.packages = slices.DeleteFunc(out.packages, func(p *Package) bool {
		key := release{p.Name, p.Version}
		twice := seen[key]
		seen[key] = true
		return twice
	})
	return out
}

// Len returns the number of packages, whatever the number of their releases.
func (c *Catalog) Len() int {
	n := 0
	for i, p := range c.packages {
		if i == 0 || c.packages[i-1].Name != p.Name {
			n++
		}
	}
	return n
}

// Parse reads a single package in the format of a repository's document, and checks
// it in full.
func Parse(source string, doc []byte) (*Package, error) {
	p := &Package{}
	if err := json.Unmarshal(doc, p); err != nil {
		return nil, fmt.Errorf("%w: %s", dcos.ErrInvalid, input.Explain(doc, err))
	}
	p.normalise()
	p.Source = source
	return p, p.check()
}
