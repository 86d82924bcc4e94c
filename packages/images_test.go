package packages_test

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/packages"
	"github.com/dcos-go/dcos/pkg/catalog"
)

// A bundle has only the binary and the images that packages declare.
func TestShipPackagesNeedNothingThatABundleLacks(t *testing.T) {
	t.Parallel()
	all, err := catalog.Load(packages.Source, packages.Files())
	if err != nil {
		t.Fatal(err)
	}
	literal, fetches := regexp.MustCompile(`\bimage"?: "?(\w[^"\s]*)`), regexp.MustCompile(`\b(uris|fetch|artifacts)(":|:\s*[-[])`)
	for _, newest := range all.Search("") {
		for _, release := range all.Versions(newest.Name) {
			p, err := all.Get(release.Name, release.Version)
			if err != nil {
				t.Fatal(err)
			}
			text := p.Service + string(p.Resource)
			if p.Marathon != nil {
				text += string(p.Marathon.V2AppMustacheTemplate)
			}
			if fetches.MatchString(text) || strings.Contains(text, "image:") && len(p.Images()) == 0 {
				t.Errorf("%s %s fetches files, or declares no image", p.Name, p.Version)
			}
			for _, m := range literal.FindAllStringSubmatch(text, -1) {
				if !slices.Contains(p.Images(), m[1]) {
					t.Errorf("%s %s runs %s, but declares %q", p.Name, p.Version, m[1], p.Images())
				}
			}
		}
	}
}
