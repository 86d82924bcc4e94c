package input

import (
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

func decodeYAML(doc string) error {
	var into struct {
		Name  string
		Port  int
		Hosts []string
		SSH   struct{ User string }
	}
	d := yaml.NewDecoder(strings.NewReader(doc))
	d.KnownFields(true)
	return d.Decode(&into)
}

func TestMistakesInYAMLAreExplainedInPlainWords(t *testing.T) {
	t.Parallel()
	for doc, want := range map[string]string{
		"name: a\nssh:\n\tuser: b\n":        "line 3 is not YAML: it is indented with a tab: use spaces",
		"name: a\n\tport: 1\n":              "line 2 is not YAML: it is indented with a tab",
		"port: 1\nname: a: b\n":             `line 2 is not YAML: a value that contains ": " must be in quotes`,
		"port: 1\nname: \"a\n":              "is not YAML: a closing quotation mark is missing",
		"port: 1\nhosts: [a, b\n":           "is not YAML: a comma or a closing bracket is missing",
		"port: 1\nname: \"C:\\dir\"\n":      "line 2 is not YAML: a backslash",
		"port: 1\nname: @zone\n":            "line 2 is not YAML: a value that begins with @",
		"port: 1\nname: *all\n":             "line 2 is not YAML: there is no anchor &all",
		"port: 1\nname\nhosts: []\n":        "is not YAML: expected a key, a colon and a space",
		"ssh:\n    user: a\n  name: b\n":    "is not YAML: a line from here on is indented differently",
		"name: a\nport: many\nhosts: one\n": `line 2: got "many", expected a whole number`,
		"hosts: {a: b}\n":                   "line 1: got an object, expected a list",
		"ssh: [root]\n":                     "line 1: got a list, expected an object",
		"name: [a]\n":                       "line 1: got a list, expected text",
		"name: a\nprot: 1\n":                `line 2: unknown field "prot"`,
		"name: a\nname: b\n":                `line 2: "name" is already set in line 1`,
	} {
		if got := YAMLError([]byte(doc), decodeYAML(doc)).Error(); !strings.Contains(got, want) {
			t.Errorf("%q: %s, want %s", doc, got, want)
		}
	}
}

func TestOnlyLikelyMisspellingsCount(t *testing.T) {
	t.Parallel()
	known := strings.Fields("id cmd args mem cpus fence role instances healthChecks timeoutSeconds")
	for name, want := range map[string]string{
		"cpu": "cpus", "CMD": "cmd", "agrs": "args", "health_checks": "healthChecks", "helthCheck": "healthChecks", "instance": "instances", "timeout": "timeoutSeconds",
		"tags": "", "fetch": "", "mode": "", "maintainer": "", "maxInstances": "",
	} {
		if got := Misspelt(name, known); got != want {
			t.Errorf("%s: %q, want %q", name, got, want)
		}
	}
}

func TestRegularExpressionsAreBoundedByTheirSize(t *testing.T) {
	t.Parallel()
	if re, size, err := Regexp(`^[a-z]{1,253}$`); err != nil || size < 253 || !re.MatchString("a") {
		t.Errorf("size %d, %v", size, err)
	}
	for expr, want := range map[string]string{strings.Repeat("(a{10}){100}", 9): "repetitions", "(?!a)": "not a regular expression"} {
		if _, _, err := Regexp(expr); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", expr, err)
		}
	}
}
