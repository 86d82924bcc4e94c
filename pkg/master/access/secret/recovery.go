package secret

import (
	"fmt"
	"io"

	"github.com/dcos-go/dcos/pkg/backup/crypt"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// AddRecoveryKey returns the command that stores the recovery key in a text.
func AddRecoveryKey(keys Keys, text string, random io.Reader) (state.AddRecoveryKey, error) {
	key, err := crypt.ParseRecoveryKey(text)
	if err != nil {
		return state.AddRecoveryKey{}, err
	}
	sealed, err := keys.SealSecret(dcos.RecoverySecret, key[:], random)
	return state.AddRecoveryKey{ID: key.ID(), Sealed: sealed}, err
}

// FolderKey returns the key of a folder of backups that were made with a recovery key.
func FolderKey(v state.View, keys Keys, recoveryKey, folder string) (*crypt.FolderKey, error) {
	if row, ok := v.RecoveryKey(recoveryKey); ok {
		if key, err := keys.OpenSecret(dcos.RecoverySecret, row.Sealed); err == nil && len(key) == len(crypt.RecoveryKey{}) {
			return crypt.RecoveryKey(key).ForFolder(folder), nil
		}
	}
	return nil, fmt.Errorf("%w: the masters lack the recovery key %s of the backups in %s: restore with --from and --recovery-key", dcos.ErrConflict, recoveryKey, folder)
}
