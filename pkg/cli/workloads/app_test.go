package workloads

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func FuzzFields(f *testing.F) {
	f.Add("instances=3")
	f.Add("cmd=true")
	f.Add(`env={"a":"b"}`)
	f.Add("=")
	f.Fuzz(func(t *testing.T, pair string) {
		fields, err := parseFields([]string{pair})
		if err != nil {
			return
		}
		doc, err := json.Marshal(fields)
		if err != nil {
			t.Fatalf("%q becomes %q, which is not JSON: %v", pair, fields, err)
		}
		var back map[string]json.RawMessage
		if err := json.Unmarshal(doc, &back); err != nil || len(back) != 1 {
			t.Fatalf("%q becomes %s: %v", pair, doc, err)
		}
	})
}

func TestFieldsAreJSONOrText(t *testing.T) {
	t.Parallel()
	got, err := parseFields([]string{"instances=3", "cmd=true", `env={"A":"b"}`, "labels=x y", "id=7"})
	if err != nil {
		t.Fatal(err)
	}
	text := map[string]string{}
	for name, value := range got {
		text[name] = string(value)
	}
	want := map[string]string{"instances": "3", "cmd": `"true"`, "env": `{"A":"b"}`, "labels": `"x y"`, "id": `"7"`}
	if d := cmp.Diff(want, text); d != "" {
		t.Errorf("(-want +got)\n%s", d)
	}
	if _, err := parseFields([]string{"a=1", "a=2"}); err == nil || !strings.Contains(err.Error(), "given twice") {
		t.Errorf("a field given twice was accepted, or the error is another: %v", err)
	}
}
