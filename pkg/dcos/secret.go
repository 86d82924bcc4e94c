package dcos

import (
	"path"
	"strings"
)

// SecretID is the absolute path of a secret, like "/shop/db-password".
type SecretID string

// OpenTo reports whether the tasks of an app may have the secret: it lies in the app's
// group or in one above, or directly below the app's own id.
func (id SecretID) OpenTo(app AppID) bool {
	group := path.Dir(string(id))
	return group == "/" || string(app) == group || strings.HasPrefix(string(app), group+"/")
}

// SecretRef is an entry of a definition's secrets. Variables, volumes and images name it
// by its key.
type SecretRef struct {
	// Source is the secret's path as the definition gives it. It starts at the root, with
	// or without a slash.
	Source string `cbor:"1,keyasint" since:"4"`
	// InPlace means that a new value changes the files of running tasks. Otherwise it
	// replaces the tasks.
	InPlace bool `cbor:"2,keyasint,omitempty" since:"4"`
}

// ID returns the secret that the entry names.
func (r SecretRef) ID() SecretID { return SecretID(path.Join("/", r.Source)) }
