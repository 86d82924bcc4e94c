package check

import (
	"encoding/json"
	"fmt"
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

// The section of a package names its options, and the general sections those that all services
// have. Options in examples are checked by running them.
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
	const reference = "docs/reference/services.md#"
	all := []string{"cassandra", "hdfs", "kafka", "postgres", "spark", "zookeeper"}
	about := map[string][]string{"docs/data.md#services": all, reference + "all-services": all, reference + "postgresql": {"postgres"}}
	about[reference+"postgresql-upgrades"], about[reference+"moving-into-postgresql"] = []string{"postgres"}, []string{"postgres"}
	for _, pkg := range []string{"cassandra", "hdfs", "kafka", "prometheus", "ray", "redis", "spark", "zookeeper"} {
		about[reference+pkg] = []string{pkg}
	}
	eachPage(t, func(p page) (found []string) {
		for _, s := range p.sections() {
			for _, pkg := range about[s.path] {
				found = append(found, unknown(s, pkg)...)
			}
			delete(about, s.path)
		}
		return found
	})
	for place := range about {
		t.Errorf("there is no section %s", place)
	}
	finds(t, func(p page) []string { return unknown(p, "kafka") }, "`nodes.count`", "`brokers.size`", "`kafka.log.retention`")
}

func TestEveryBundledPackageIsListed(t *testing.T) {
	text := read(t, "docs/data.md")
	for pkg := range bundledOptions(t) {
		if !strings.Contains(text, "\n| `"+pkg+"` |") && !strings.Contains(text, "\n| ["+pkg+"]") {
			t.Errorf("docs/data.md has no row for %s", pkg)
		}
	}
}
