package launch

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/quote"
)

// Files adds the files of an app, or of a pod's containers, to its launch, with the facts
// filled in. racks are those of its service, and identity the facts of its certificate.
// open decrypts the secrets.
func Files(l *dcos.Launch, a *dcos.App, n *dcos.Node, racks, identity map[string]string, open func(sealed []byte) ([]byte, error)) error {
	if a.ID.IsBuilder() { // each build runs it
		l.Files = append(l.Files, dcos.LaunchFile{Path: dcos.BinaryPath, Mode: dcos.DefaultFileMode, Binary: true, Plain: true})
	}
	if len(l.Containers) == 0 && len(a.Files) == 0 {
		return nil
	}
	known := facts(n)
	if a.Member != nil {
		addRacks(known, a.Member, racks)
		maps.Copy(known, identity)
	}
	for i := range l.Containers {
		c := &a.Pod.Containers[i]
		if err := addFiles(&l.Containers[i].Launch, c.Files, known, open); err != nil {
			return fmt.Errorf("container %s: %w", c.Name, err)
		}
	}
	return addFiles(l, a.Files, known, open)
}

// maxNamedSecrets bounds the bytes that dcos.LaunchFile.Secrets adds to a launch.
const maxNamedSecrets = 4 << 10

func addFiles(l *dcos.Launch, files []dcos.File, facts map[string]string, open func([]byte) ([]byte, error)) error {
	for i := range files {
		f := &files[i]
		text, secrets, err := fill(f, facts, open)
		if err != nil {
			return fmt.Errorf("file %s: %w", f.Path, err)
		}
		if len(secrets) > maxNamedSecrets {
			secrets = nil
		}
		l.Files = append(l.Files, dcos.LaunchFile{
			Path: f.Path, Mode: cmp.Or(f.Mode, dcos.DefaultFileMode), Text: text, Binary: f.Binary, Secrets: secrets,
			Plain: !slices.ContainsFunc(f.Parts, func(p dcos.FilePart) bool { return len(p.Secret) > 0 }),
		})
		protectIdentity(&l.Files[len(l.Files)-1], f)
	}
	return nil
}

// protectIdentity keeps a key off the disk and from other users, and lets renewals replace a certificate.
// A rotation replaces the key and the CA too.
func protectIdentity(to *dcos.LaunchFile, f *dcos.File) {
	if f.HasFact(dcos.FactKey) {
		to.Plain, to.Mode = false, 0o400
	}
	if f.HasFact(dcos.FactCertificate) || f.HasFact(dcos.FactKey) || f.HasFact(dcos.FactAuthority) {
		to.Plain, to.InPlace, to.Secrets = false, true, nil
	}
}

// addRacks adds the facts about the racks of an instance and its peers. One that has no
// rack yet gets the zone of its node.
func addRacks(known map[string]string, m *dcos.Member, racks map[string]string) {
	own := cmp.Or(racks[fmt.Sprintf("%s-%d", m.Pod, m.Index)], known[dcos.FactZone])
	all := map[string]bool{own: true}
	for name, rack := range racks {
		if at := strings.LastIndexByte(name, '-'); at >= 0 && name[:at] == m.Pod {
			all[rack] = true
		}
	}
	known[dcos.FactRack], known[dcos.FactRacks] = own, strconv.Itoa(len(all))
}

// FileText returns the text of a file with its facts and secrets.
func FileText(f *dcos.File, facts map[string]string, open func([]byte) ([]byte, error)) ([]byte, error) {
	text, _, err := fill(f, facts, open)
	return text, err
}

// fill is FileText, and also returns the secrets, both plain and escaped, for dcos.LaunchFile.
func fill(f *dcos.File, facts map[string]string, open func([]byte) ([]byte, error)) (text, secrets []byte, err error) {
	for _, p := range f.Parts {
		value, what := facts[p.Fact], "the fact "+p.Fact
		if len(p.Secret) > 0 {
			secret, err := open(p.Secret)
			if err != nil {
				return nil, nil, fmt.Errorf("a secret in it cannot be read: %w", err)
			}
			value, what = string(secret), "a secret"
		}
		raw := value
		for _, name := range p.Escapes {
			format, ok := quote.Named(name)
			if !ok {
				return nil, nil, fmt.Errorf("%w: this build does not know the format %q", dcos.ErrInvalid, name)
			}
			if value, err = format.Escape(value); err != nil {
				return nil, nil, fmt.Errorf("%w: %s cannot be written into it: %w", dcos.ErrInvalid, what, err)
			}
		}
		if len(p.Secret) > 0 {
			for _, form := range slices.Compact([]string{raw, value}) {
				secrets = append(append(secrets, form...), 0)
			}
		}
		text = append(append(text, p.Text...), value...)
	}
	return text, secrets, nil
}

// facts returns what files and the variables of services can say about a node.
func facts(n *dcos.Node) map[string]string {
	return map[string]string{
		dcos.FactIP: n.IP, dcos.FactHostname: n.Hostname, dcos.FactNode: string(n.ID),
		dcos.FactZone: cmp.Or(n.Zone, "default"), dcos.FactRegion: cmp.Or(n.Region, "default"),
	}
}

// usesBinary reports whether a file of an app or pod is the agent's program.
func usesBinary(a *dcos.App) bool {
	binary := func(f dcos.File) bool { return f.Binary }
	return slices.ContainsFunc(a.Files, binary) ||
		a.Pod != nil && slices.ContainsFunc(a.Pod.Containers, func(c dcos.PodContainer) bool { return slices.ContainsFunc(c.Files, binary) })
}
