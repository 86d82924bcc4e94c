// Package catalog reads and searches repositories of packages in the Universe
// format, and renders a package with a user's options into an app definition.
//
// Rendering depends only on the package and the options. Templates follow the
// dialect of mustache.java, as those in Universe expect. Options that violate the
// package's schema are rejected with a list of all violations. The work that a
// template or a schema can cause is bounded. The package does no I/O: its caller
// passes the contents of the files.
package catalog

import (
	"encoding/json"
	"fmt"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/lazy"
)

// Package is one release of a package.
type Package struct {
	PackagingVersion string   `json:"packagingVersion"`
	Name             string   `json:"name"`
	Version          string   `json:"version"`
	Release          int64    `json:"releaseVersion"`
	Maintainer       string   `json:"maintainer"`
	Description      string   `json:"description"`
	Tags             []string `json:"tags"`
	Selected         bool     `json:"selected,omitempty"`
	SCM              string   `json:"scm,omitempty"`
	Website          string   `json:"website,omitempty"`
	Framework        bool     `json:"framework,omitempty"`
	PreInstall       string   `json:"preInstallNotes,omitempty"`
	PostInstall      string   `json:"postInstallNotes,omitempty"`
	PostUninstall    string   `json:"postUninstallNotes,omitempty"`
	Licenses         []struct {
		Name string `json:"name"`
		URL  string `json:"url"`
	} `json:"licenses,omitempty"`
	MinRelease     string   `json:"minDcosReleaseVersion,omitempty"`
	UpgradesFrom   []string `json:"upgradesFrom,omitempty"`
	DowngradesTo   []string `json:"downgradesTo,omitempty"`
	HasKnownIssues bool     `json:"hasKnownIssues,omitempty"`
	LastUpdated    int64    `json:"lastUpdated,omitempty"`

	// Config is the JSON schema of the options; nil if there are none.
	Config json.RawMessage `json:"config,omitempty"`
	// Resource lists images, files and icons to download.
	Resource json.RawMessage `json:"resource,omitempty"`
	Marathon *Template       `json:"marathon,omitempty"`
	// Service is the service.yaml of software in several pods. Such a package has no
	// template of an app.
	Service string `json:"service,omitempty"`
	// Scripts are the files that Service can show to its containers as they are, by name.
	Scripts map[string]string `json:"scripts,omitempty"`
	// ServiceIf lets a package have both after all. It is installed as a service if the user
	// sets one of these options to true, and otherwise as an app.
	ServiceIf []string `json:"serviceIf,omitempty"`
	// Command is what old packages installed on the user's machine. It is never
	// run; the field exists so that their documents can be read.
	Command json.RawMessage `json:"command,omitempty"`
	// Manager names another package that installs this one. It is not supported.
	Manager json.RawMessage `json:"manager,omitempty"`

	// Source is the origin of the package, shown to users.
	Source string `json:"-"`
	// packed holds the large parts of a package of a Catalog, see pack.
	packed []byte
	stop   func() error // see Until; may be nil
	unread []string     // the unknown fields of package.json, see Warnings
}

// Template is the Mustache template of the app definition.
type Template struct {
	V2AppMustacheTemplate []byte `json:"v2AppMustacheTemplate"` // base64 in JSON
}

var (
	validName    = lazy.Regexp(`^[a-z][a-z0-9-]*[a-z0-9]$`)
	validVersion = lazy.Regexp(`^[-a-zA-Z0-9.]+$`)
)

// Maximum sizes of a package's parts.
const (
	maxDocument = 1 << 20
	maxName     = 128
)

// check returns an error if a release is not valid in Universe's packaging format,
// or if the schema of its options does not compile.
func (p *Package) check() error {
	if err := p.checkFields(); err != nil || p.Config == nil {
		return err
	}
	_, err := p.schema()
	return err
}

// checkFields is check without the schema of the options, which takes long to
// check.
func (p *Package) checkFields() error {
	switch {
	case len(p.Name) > maxName || !validName().MatchString(p.Name):
		return fmt.Errorf("%w: package name %q, expected lower-case letters, digits and dashes", dcos.ErrInvalid, p.Name)
	case len(p.Version) > maxName || !validVersion().MatchString(p.Version):
		return fmt.Errorf("%w: package %s: version %q, expected letters, digits, dots and dashes", dcos.ErrInvalid, p.Name, p.Version)
	case p.Release < 0:
		return fmt.Errorf("%w: package %s %s: releaseVersion %d is negative", dcos.ErrInvalid, p.Name, p.Version, p.Release)
	case p.Description == "" || p.Maintainer == "":
		return fmt.Errorf("%w: package %s %s has no description or no maintainer", dcos.ErrInvalid, p.Name, p.Version)
	}
	switch p.PackagingVersion {
	case "2.0", "3.0", "4.0", "5.0":
	default:
		return fmt.Errorf("%w: package %s %s: packagingVersion %q, expected 2.0, 3.0, 4.0 or 5.0", dcos.ErrInvalid, p.Name, p.Version, p.PackagingVersion)
	}
	if p.Service != "" && p.Marathon != nil && len(p.ServiceIf) == 0 {
		return fmt.Errorf("%w: package %s %s has both a service.yaml and a marathon.json.mustache, expected one of them", dcos.ErrInvalid, p.Name, p.Version)
	}
	return p.checkScripts()
}

// Warnings names what a package contains without effect: unknown fields of
// package.json, and keywords of config.json that check nothing.
func (p *Package) Warnings() []string {
	var out []string
	for _, name := range p.unread {
		out = append(out, fmt.Sprintf("package.json: unknown field %.80q is ignored", name))
	}
	if p.Config == nil {
		return out
	}
	if s, err := p.schema(); err == nil { // whoever uses the package gets the error
		out = append(out, s.idleKeywords()...)
	}
	return out
}

// Definition returns the package as one JSON document, as shown by describe and
// stored with an installation.
func (p *Package) Definition() []byte {
	b, err := json.Marshal(p)
	if err != nil {
		panic("catalog: a package that was read does not encode: " + err.Error())
	}
	return b
}
