package client

import (
	"bytes"
	"encoding/json"
	"strings"
)

// The parts of definitions that name secrets and hold files.
type (
	// SecretSource is an entry of a definition's secrets.
	SecretSource struct {
		Source string `json:"source"`
		// OnChange "update" changes the files of running tasks when the secret gets a new
		// value, instead of replacing the tasks; not part of Marathon's API.
		OnChange string `json:"onChange,omitempty"`
	}
	// SecretKey names an entry of a definition's secrets.
	SecretKey struct {
		Secret string `json:"secret"`
	}
	// AppFile is a file that is written before a task starts. It has one of Text and Base64.
	AppFile struct {
		Path   string  `json:"path"`
		Text   *string `json:"text,omitempty"`
		Base64 []byte  `json:"base64,omitempty"`
		Mode   string  `json:"mode,omitempty"` // in octal; "0444" by default
	}
)

// variable is the value of a variable in JSON: a text, or a SecretKey.
type variable struct{ text, secret string }

// MarshalJSON writes the one of the two forms that applies.
func (v variable) MarshalJSON() ([]byte, error) {
	if v.secret != "" {
		return unescaped(SecretKey{v.secret})
	}
	return unescaped(v.text)
}

// UnmarshalJSON reads both forms.
func (v *variable) UnmarshalJSON(b []byte) error {
	if !bytes.HasPrefix(b, []byte("{")) {
		return json.Unmarshal(b, &v.text)
	}
	var key SecretKey
	err := json.Unmarshal(b, &key)
	v.secret = key.Secret
	return err
}

// Variables are the variables of a job in Metronome's JSON, where each is a text or
// names a secret.
type Variables map[string]variable

// JoinVariables returns plain variables together with those that have the key of a secret.
func JoinVariables(plain, secret map[string]string) Variables {
	out := make(Variables, len(plain)+len(secret))
	for name, text := range plain {
		out[name] = variable{text: text}
	}
	for name, key := range secret {
		out[name] = variable{secret: key}
	}
	return out
}

// unescaped encodes a value, and leaves the escaping of HTML to the outermost encoder.
func unescaped(v any) ([]byte, error) {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	err := e.Encode(v)
	return bytes.TrimSuffix(b.Bytes(), []byte("\n")), err
}

// In apps and pods, all variables are texts. One that names a secret is this mark and the key. No
// other value can have a zero byte. Masters take it back, so a program keeps such variables when it
// changes others, even if it knows nothing of secrets.
const (
	secretMark     = "\x00secret:"
	secretMarkJSON = `":"\u0000secret:` // with the end of the variable's name
)

// HeaderVariables asks a master, with the value "text", to write the variables of apps and pods as
// SecretVariable does. A Client sends it.
const HeaderVariables = "X-Dcos-Variables"

// SecretVariable returns the value that stands for {"secret": key} in App.Env and in the
// Environment of pods and their containers.
func SecretVariable(key string) string { return secretMark + key }

// SecretOf is the reverse of SecretVariable. It reports false for a plain value.
func SecretOf(value string) (key string, ok bool) {
	if key, ok = strings.CutPrefix(value, secretMark); !ok || key == "" {
		return "", false
	}
	return key, true
}

// MarathonJSON returns a result of json.Marshal with {"secret": KEY} for each SecretVariable in
// its apps and pods. It leaves labels and other texts as they are.
func MarathonJSON(doc []byte) []byte {
	if !bytes.Contains(doc, []byte(secretMarkJSON)) {
		return doc
	}
	out := make([]byte, 0, len(doc))
	inVariables := false
	for {
		start := bytes.IndexByte(doc, '"')
		if start < 0 {
			return append(out, doc...)
		}
		end := start + 1
		for ; end < len(doc) && doc[end] != '"'; end++ {
			if doc[end] == '\\' {
				end++
			}
		}
		end = min(end+1, len(doc))
		before, text := doc[:start], doc[start:end]
		doc, out = doc[end:], append(out, before...)
		inVariables = inVariables && bytes.IndexByte(before, '}') < 0
		if key, marked := bytes.CutPrefix(text, []byte(secretMarkJSON[2:])); marked && inVariables && string(before) == ":" {
			out = append(append(append(out, `{"secret":"`...), key...), '}')
			continue
		}
		out = append(out, text...)
		if bytes.HasPrefix(doc, []byte(`:{"`)) {
			inVariables = string(text) == `"env"` || string(text) == `"environment"`
		}
	}
}
