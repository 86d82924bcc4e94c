package service

import (
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
)

func TestMistakesInFiguresAndScriptsAreNamed(t *testing.T) {
	t.Parallel()
	for keys, want := range map[string]string{
		`figures: {values: {a: {}}}`:                                  "exactly one of",
		`figures: {file: /f, command: c, values: {a: {}}}`:            "exactly one of",
		`figures: {file: /f}`:                                         "got 0 values",
		`figures: {file: f, values: {a: {}}}`:                         "an absolute path",
		`figures: {http: web, values: {a: {}}}`:                       `no port "web"`,
		`figures: {http: {path: /}, values: {a: {}}}`:                 `no port ""`,
		`figures: {file: /f, values: {a: {match: a}}}`:                "with one group",
		`figures: {file: /f, values: {a: {sample: "a b"}}}`:           "expected a name like",
		`figures: {file: /f, values: {a: {sample: a, match: "(a)"}}}`: "not both",
		`scripts: [../a.sh]`:                                          `no file "../a.sh"`,
	} {
		d, err := Open(&dcos.ServiceConfig{Service: "/s", Number: 1, Spec: "level: 4\npods: {node: {image: i, " + keys + "}}"})
		if err == nil {
			err = d.Check(&dcos.Service{ID: "/s"})
		}
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", keys, err, want)
		}
	}
}

func TestFiguresScriptsAndTheBinaryNeedLevelFour(t *testing.T) {
	t.Parallel()
	_, err := parseSpec("reads-metrics: true\npods: {node: {image: i, scripts: [a], dcos-binary: true, figures: {file: /f, values: {a: {}}}}}")
	if err == nil || strings.Count(err.Error(), "needs `level: 4`") != 4 {
		t.Error(err)
	}
}
