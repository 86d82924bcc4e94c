package apitest

import (
	"encoding/base64"
	"fmt"

	"golang.org/x/crypto/argon2"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// User returns a user whose password hash costs next to nothing to make and to verify.
func User(id, password string, grants []dcos.Grant) dcos.User {
	salt, enc := []byte("the salt of "+id), base64.RawStdEncoding.EncodeToString
	key := argon2.IDKey([]byte(password), salt, 1, 8, 1, 32)
	return dcos.User{ID: id, Grants: grants, PasswordHash: fmt.Sprintf("$argon2id$v=%d$m=8,t=1,p=1$%s$%s", argon2.Version, enc(salt), enc(key))}
}
