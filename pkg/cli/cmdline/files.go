package cmdline

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
)

// UnquotedFileError is FileError for a flag that people may give a key in place of its file.
func UnquotedFileError(flag string, err error) error {
	var path *fs.PathError
	if !errors.As(err, &path) {
		return err
	}
	return Usagef("the file that --%s names cannot be read (%w): give the name of a file, not what is in it, or - for standard input", flag, path.Err)
}

// ReplaceFile writes a file whole or not at all.
func ReplaceFile(name string, text []byte) error {
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		return err
	}
	partial := filepath.Join(filepath.Dir(name), "."+filepath.Base(name)+".new")
	if err := os.WriteFile(partial, text, 0o644); err != nil {
		return errors.Join(err, os.RemoveAll(partial))
	}
	return os.Rename(partial, name)
}
