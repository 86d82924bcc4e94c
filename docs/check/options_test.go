package check

import (
	"encoding/json"
	"fmt"
	"path"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

// has reports whether a schema lists an option. The name of a property may contain dots.
func (s schema) has(option string) bool {
	for name, below := range s.Properties {
		if rest, ok := strings.CutPrefix(option, name+"."); option == name || ok && below.has(rest) {
			return true
		}
	}
	return false
}

// bundledOptions returns the schemas of the newest releases of the bundled packages by name.
func bundledOptions(t *testing.T) map[string]schema {
	t.Helper()
	all, newest := map[string]schema{}, map[string]int{}
	for name, text := range readAll(t, `^packages/.*/config\.json$`) {
		var s schema
		if err := json.Unmarshal([]byte(text), &s); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		parts := strings.Split(name, "/")
		release, err := strconv.Atoi(parts[3])
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if pkg := parts[2]; release >= newest[pkg] {
			all[pkg], newest[pkg] = s, release
		}
	}
	return all
}

// The page of a package names its options, and services.md those that all packages with a
// page have. Options in examples are checked by running them.
func TestOptionsAreThoseOfThePackages(t *testing.T) {
	dotted, fileOrHost := regexp.MustCompile(`^\w+(\.\w+)+$`), regexp.MustCompile(`\.(cfg|conf|crt|dcos|ini|json|properties|py|utf8|xml|yaml)$`)
	schemas := bundledOptions(t)
	unknown := func(p page, pkg string) (found []string) {
		for _, s := range p.spans {
			if dotted.MatchString(s) && !fileOrHost.MatchString(s) && !schemas[pkg].has(s) {
				found = append(found, fmt.Sprintf("`%s`: %s has no such option", s, pkg))
			}
		}
		return found
	}
	eachPage(t, func(p page) (found []string) {
		for pkg := range schemas {
			if own := path.Join("docs", pkg+".md"); p.path == own || p.path == "docs/services.md" && strings.Contains(read(t, p.path), "\n| ["+pkg+"]("+pkg+".md)") {
				found = append(found, unknown(p, pkg)...)
			}
		}
		return found
	})
	finds(t, func(p page) []string { return unknown(p, "kafka") }, "`nodes.count`", "`brokers.size`", "`kafka.log.retention`")
}

func TestEveryBundledPackageIsListed(t *testing.T) {
	text := read(t, "docs/services.md")
	for pkg := range bundledOptions(t) {
		if !strings.Contains(text, "\n| `"+pkg+"` |") && !strings.Contains(text, "\n| ["+pkg+"]") {
			t.Errorf("docs/services.md has no row for %s", pkg)
		}
	}
}
