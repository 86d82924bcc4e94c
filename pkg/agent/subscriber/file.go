package subscriber

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/table"
)

// The file holds encoded updates, each after its length, and then the CRC-32 of all that.
// It is not synced: a copy that a power loss has damaged is only ignored.

// store replaces the file, or removes it if there are no updates.
func store(path string, updates []table.Update) error {
	if len(updates) == 0 {
		if err := os.Remove(path); !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return nil
	}
	var b []byte
	for _, u := range updates {
		items := make([][]byte, len(u.Put))
		for i, it := range u.Put {
			items[i] = table.Encode(it)
		}
		for _, part := range table.Parts(u.Change, items) {
			b = append(binary.BigEndian.AppendUint32(b, uint32(len(part))), part...)
		}
	}
	err := os.WriteFile(path+".tmp", withSum(b), 0o600)
	if err == nil {
		return os.Rename(path+".tmp", path)
	}
	// An outdated copy could lead to ports that other apps have now.
	return errors.Join(err, store(path+".tmp", nil), store(path, nil))
}

func withSum(b []byte) []byte { return binary.BigEndian.AppendUint32(b, crc32.ChecksumIEEE(b)) }

// load returns the updates in the file, or none if it does not exist.
func load(path string) ([]table.Update, error) {
	b, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	updates, err := parse(b)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return updates, nil
}

func parse(b []byte) ([]table.Update, error) {
	damaged := fmt.Errorf("%w: the file is damaged", dcos.ErrInvalid)
	end := len(b) - crc32.Size
	if end < 0 || crc32.ChecksumIEEE(b[:end]) != binary.BigEndian.Uint32(b[end:]) {
		return nil, damaged
	}
	var updates []table.Update
	for b = b[:end]; len(b) > 0; {
		if len(b) < 4 || uint64(binary.BigEndian.Uint32(b)) > uint64(len(b)-4) {
			return nil, damaged
		}
		n := 4 + int(binary.BigEndian.Uint32(b))
		u, err := table.Decode[table.Update](b[4:n])
		if err != nil {
			return nil, err
		}
		updates, b = append(updates, u), b[n:]
	}
	return updates, nil
}
