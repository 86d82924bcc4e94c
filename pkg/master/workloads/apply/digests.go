package apply

import (
	"fmt"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/access/secret"
	"github.com/dcos-go/dcos/pkg/state"
)

// Lookup is a tag in a registry outside the cluster. Env.LookUp sets Digest or Err.
type Lookup struct {
	dcos.TagLookup
	App    dcos.AppID // one that has it
	Digest string
	Err    error
}

// tagged is an image that a document names without a digest.
type tagged struct {
	dcos.ContainerImage
	of    *thing
	tag   string
	runs  string // the digest that its tasks have, "" if that is unknown
	found *Lookup
}

// noteTags gives the tags of a definition the digests that were last released for them.
func (p *planner) noteTags(t *thing) {
	stored := p.view.Definition(t.target)
	for _, image := range t.def.Task().Images() {
		if p.keepBuilt(image, stored.Task()); strings.Contains(*image.Name, "@") {
			continue
		}
		g := &tagged{ContainerImage: image, of: t, tag: *image.Name}
		for _, old := range stored.Task().Images() {
			if tag, digest, _ := strings.Cut(*old.Name, "@"); tag == g.tag && (g.runs == "" || old.Container == g.Container) {
				*g.Name, g.runs = *old.Name, digest
				if row, ok := p.view.App(t.target.ID); ok && stored.App != nil && digest == "" {
					g.runs = dcos.PinnedDigest(row.Pins, stored.App, old.Container)
				}
			}
		}
		p.tags = append(p.tags, g)
	}
}

// keepBuilt leaves a container the name that it has if changed files have given the same image.
func (p *planner) keepBuilt(image dcos.ContainerImage, stored *dcos.App) {
	name, own := dcos.OwnImage(*image.Name)
	if !own || !dcos.IsSourceTag(name.Tag) {
		return
	}
	built, ok := p.view.Image(name)
	for _, old := range stored.Images() {
		if was, own := dcos.OwnImage(*old.Name); ok && own && old.Container == image.Container && was.Repository == built.Repository && was.Digest == built.Digest {
			*image.Name = *old.Name
		}
	}
}

// release gives each tag the digest that it stands for now. A definition that is stored with a
// bare tag gets one only if its tasks restart anyway, or if the tag has moved.
func (p *planner) release() {
	if len(p.problems) > 0 || p.denied != nil { // the user may not be allowed to ask that registry
		return
	}
	p.lookUp()
	moved := map[string]bool{}
	for _, g := range p.tags {
		if g.runs != "" && g.found.Digest != "" && g.found.Digest != g.runs {
			moved[g.tag], g.of.note = true, "the tag of its image has moved"
		}
	}
	for _, g := range p.tags {
		change, differs := p.view.ChangeBy(g.of.def)
		switch {
		case g.found.Digest == "" && g.runs != "":
			p.warn(g.of.at, fmt.Sprintf("%s may have moved, but could not be looked up: %v", g.tag, g.found.Err))
		case g.found.Digest == "": // its first task tries, and says what is wrong
		case moved[g.tag], differs && change != dcos.ActionScale, g.ForcePull && !p.request.KeepImages:
			*g.Name = dcos.Pinned(g.tag, g.found.Digest)
		}
	}
}

// lookUp asks for each tag once, so that an app and its migration get the same image.
func (p *planner) lookUp() {
	var all []*Lookup
	asked := map[dcos.TagLookup]*Lookup{}
	for _, g := range p.tags {
		a := g.of.def.Task()
		q := &Lookup{App: a.ID, TagLookup: dcos.TagLookup{Image: g.tag, Isolated: a.Isolated}}
		if g.PullSecret != "" {
			logins, err := secret.Value(p.view, p.Keys, a.ID, a.Secrets[g.PullSecret].ID())
			q.Logins, q.Err = string(logins), err
		}
		switch name, own := dcos.OwnImage(p.view.ImageSource(g.tag)); {
		case p.request.KeepImages && g.runs != "":
			q.Digest = g.runs
		case own:
			if image, ok := p.view.Whole().Image(name); ok {
				q.Digest = image.Digest
			} else if q.Err = state.NoImage(name); g.runs == "" && (!p.DryRun || !dcos.IsSourceTag(name.Tag)) {
				p.fail(g.of.at, q.Err)
			}
		case q.Err != nil:
		case asked[q.TagLookup] != nil:
			q = asked[q.TagLookup]
		default:
			asked[q.TagLookup], all = q, append(all, q)
		}
		g.found = q
	}
	if p.LookUp != nil {
		p.LookUp(all)
	}
}
