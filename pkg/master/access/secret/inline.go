package secret

import (
	"encoding/base64"
	"fmt"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// OpenInline returns the value that a framework has sent with its task.
func OpenInline(keys Keys, ref dcos.SecretRef) ([]byte, error) {
	sealed, err := base64.StdEncoding.DecodeString(ref.Sealed)
	if err == nil {
		var value []byte
		if value, err = keys.OpenSecret(dcos.InlineSecret, sealed); err == nil {
			return value, nil
		}
	}
	return nil, fmt.Errorf("%w: a secret that came with the task was sealed with other keys than this cluster's: launch the task again", dcos.ErrConflict)
}
