package client

import (
	"bytes"
	"encoding/json"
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

// Variables are the variables of a definition in Marathon's JSON, where each is a text or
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

// Split adds the variables to two maps, which it makes if they are needed. It is the reverse
// of JoinVariables.
func (all Variables) Split(plain, secret *map[string]string) {
	for name, v := range all {
		to, other, value := plain, secret, v.text
		if v.secret != "" {
			to, other, value = secret, plain, v.secret
		}
		if *to == nil {
			*to = map[string]string{}
		}
		(*to)[name] = value
		delete(*other, name)
	}
}

// unescaped encodes a value, and leaves the escaping of HTML to the outermost encoder.
func unescaped(v any) ([]byte, error) {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	err := e.Encode(v)
	return bytes.TrimSuffix(b.Bytes(), []byte("\n")), err
}

// MarshalJSON writes SecretEnv into env.
func (a App) MarshalJSON() ([]byte, error) {
	type fields App
	if len(a.SecretEnv) == 0 {
		return unescaped((*fields)(&a))
	}
	return unescaped(struct {
		fields
		Env Variables `json:"env"`
	}{fields(a), JoinVariables(a.Env, a.SecretEnv)})
}

// UnmarshalJSON reads env into Env and SecretEnv.
func (a *App) UnmarshalJSON(b []byte) error {
	type fields App
	in := struct {
		*fields
		Env Variables `json:"env"`
	}{fields: (*fields)(a)}
	err := json.Unmarshal(b, &in)
	in.Env.Split(&a.Env, &a.SecretEnv)
	return err
}

// MarshalJSON writes SecretEnv into environment.
func (p Pod) MarshalJSON() ([]byte, error) {
	type fields Pod
	if len(p.SecretEnv) == 0 {
		return unescaped((*fields)(&p))
	}
	return unescaped(struct {
		fields
		Environment Variables `json:"environment"`
	}{fields(p), JoinVariables(p.Environment, p.SecretEnv)})
}

// UnmarshalJSON reads environment into Environment and SecretEnv.
func (p *Pod) UnmarshalJSON(b []byte) error {
	type fields Pod
	in := struct {
		*fields
		Environment Variables `json:"environment"`
	}{fields: (*fields)(p)}
	err := json.Unmarshal(b, &in)
	in.Environment.Split(&p.Environment, &p.SecretEnv)
	return err
}

// MarshalJSON writes SecretEnv into environment.
func (c PodContainer) MarshalJSON() ([]byte, error) {
	type fields PodContainer
	if len(c.SecretEnv) == 0 {
		return unescaped((*fields)(&c))
	}
	return unescaped(struct {
		fields
		Environment Variables `json:"environment"`
	}{fields(c), JoinVariables(c.Environment, c.SecretEnv)})
}

// UnmarshalJSON reads environment into Environment and SecretEnv.
func (c *PodContainer) UnmarshalJSON(b []byte) error {
	type fields PodContainer
	in := struct {
		*fields
		Environment Variables `json:"environment"`
	}{fields: (*fields)(c)}
	err := json.Unmarshal(b, &in)
	in.Environment.Split(&c.Environment, &c.SecretEnv)
	return err
}
