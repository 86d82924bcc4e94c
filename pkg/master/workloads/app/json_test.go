package app

import (
	"bytes"
	"encoding/json"
	"reflect"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/input"
)

// withMaps replaces the objects of a tree by their maps.
func withMaps(v any) any {
	switch v := v.(type) {
	case *object:
		for key, inner := range v.values {
			v.values[key] = withMaps(inner)
		}
		return v.values
	case []any:
		for i, inner := range v {
			v[i] = withMaps(inner)
		}
	}
	return v
}

func FuzzDocumentsAreReadAsByTheStandardLibrary(f *testing.F) {
	for _, doc := range []string{
		`{}`, `1`, `"a"`, `null`, `[]`, `{"a":`, `{"a":1,"a":{"":""}}`,
		" {\r\n\t\"a\" : [ 1 , -2.5E+3,true,false,null,[],{ },[{}],\"x\" ] , \"b\":0}\n",
		`{"\"\\":"\u00e9\ud83d\ude00\ud800\n\\","é":" ,:]}","c":{"d":{}},"e":[0]}`,
	} {
		f.Add([]byte(doc))
	}
	f.Fuzz(func(t *testing.T, doc []byte) {
		got, err := readObject(doc, false)
		if len(doc) > maxDocument || err != nil && strings.Contains(err.Error(), "nested deeper") {
			return
		}
		var want map[string]any
		text, _ := input.Text(doc)
		d := json.NewDecoder(bytes.NewReader(text))
		d.UseNumber()
		valid := json.Valid(text) && d.Decode(&want) == nil && want != nil
		if valid != (err == nil) || valid && !reflect.DeepEqual(withMaps(got), want) {
			t.Errorf("%q gives %v, %v, want %v", doc, got, err, want)
		}
	})
}

func TestErrorsOfDocumentsNameTheByte(t *testing.T) {
	t.Parallel()
	deep := `{"a": ` + strings.Repeat("[", maxDepth) + strings.Repeat("]", maxDepth) + "}"
	for doc, want := range map[string]string{`{"a":1, "a" :2}`: "given twice, at byte 11", deep: "deeper than 64 at byte 70"} {
		if _, err := readObject([]byte(doc), true); err == nil || !strings.HasSuffix(err.Error(), want) {
			t.Errorf("%s gives %v, want %s", doc, err, want)
		}
	}
}
