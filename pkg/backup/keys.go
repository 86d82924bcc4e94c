package backup

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/dcos-go/dcos/pkg/backup/crypt"
	"github.com/dcos-go/dcos/pkg/backup/restic"
	"github.com/dcos-go/dcos/pkg/dcos"
)

const keysFolder = "keys"

// sealed encrypts objects together with their keys, so that none passes for another.
type sealed struct {
	objects
	key     restic.Key
	keyFile []byte
}

func (s *sealed) put(ctx context.Context, key string, data []byte) error {
	return s.objects.put(ctx, key, s.key.Encrypt(nil, append([]byte(key+"\n"), data...)))
}

func (s *sealed) get(ctx context.Context, key string) ([]byte, error) {
	data, err := s.objects.get(ctx, key)
	if err != nil {
		return nil, err
	}
	if data, err = s.key.Open(nil, data); err != nil {
		return nil, restic.Damaged(key, "has the wrong checksum")
	}
	if data, ok := bytes.CutPrefix(data, []byte(key+"\n")); ok {
		return data, nil
	}
	return nil, restic.Damaged(key, "was written under another name")
}

// opens reports whether an object exists, and was sealed with this key.
func (s *sealed) opens(ctx context.Context, key string) (bool, error) {
	data, err := s.objects.get(ctx, key)
	if err != nil && !errors.Is(err, dcos.ErrNotFound) {
		return false, err
	}
	_, err = s.key.Open(nil, data)
	return err == nil, nil
}

// own returns what the key says about itself.
func (s *sealed) own() crypt.KeyFile {
	f, _ := crypt.ParseKeyFile(s.keyFile) // package crypt has made or checked it
	return f
}

// KeyFile says which recovery key opens the series, and under which folder's name. It needs no key.
// The error is dcos.ErrNotFound if the series is not encrypted, and dcos.ErrInvalid if the file is
// damaged or missing; the right key opens the series all the same.
func (s *Series) KeyFile(ctx context.Context) (crypt.KeyFile, error) {
	folder := s.objects
	if s.sealed != nil {
		folder = s.sealed.objects
	}
	names, err := list(ctx, folder, keysFolder)
	if err != nil {
		return crypt.KeyFile{}, err
	}
	fault := fmt.Errorf("%w: the backups are not encrypted", dcos.ErrNotFound)
	if s.sealed == nil {
		if _, err := folder.get(ctx, restic.ConfigFile); err == nil {
			fault = fmt.Errorf("%w: the backups are encrypted, but their key file is missing: give their recovery key, or use another folder", dcos.ErrInvalid)
		}
	}
	for _, name := range slices.DeleteFunc(names, unfinished) {
		data, err := folder.get(ctx, keysFolder+"/"+name)
		if err != nil {
			return crypt.KeyFile{}, err
		}
		// restic dates the passwords that it adds.
		if f, err := crypt.ParseKeyFile(data); err == nil && checksum(data) == name && !bytes.Contains(data, []byte(`"created":`)) {
			return f, nil
		}
		fault = fmt.Errorf("%w: the backups are encrypted, but %s/%.64s is damaged or not from dcos: give their recovery key, or use another folder", dcos.ErrInvalid, keysFolder, name)
	}
	return crypt.KeyFile{}, fault
}

// checkKey returns an error unless the folder is empty, or is encrypted as the series was opened.
func (s *Series) checkKey(ctx context.Context) error {
	if s.sealed != nil {
		if ok, err := s.sealed.opens(ctx, restic.ConfigFile); ok || err != nil {
			return err
		}
	}
	theirs, err := s.KeyFile(ctx)
	switch {
	case errors.Is(err, dcos.ErrNotFound):
		return s.checkContent(ctx)
	case err != nil:
		return err
	case s.sealed == nil:
		return fmt.Errorf("%w: the backups are encrypted: give the recovery key with the id %.16s; nothing else opens them", dcos.ErrDenied, theirs.RecoveryKey)
	}
	switch own := s.sealed.own(); {
	case own.RecoveryKey != theirs.RecoveryKey:
		return fmt.Errorf("%w: wrong recovery key: the backups need the one with the id %.16s, and this is %s", dcos.ErrDenied, theirs.RecoveryKey, own.RecoveryKey)
	case own.Folder != theirs.Folder:
		return fmt.Errorf("%w: the backups were encrypted for a folder named %.200q: give theirs that name again", dcos.ErrDenied, theirs.Folder)
	}
	return nil
}

// checkContent is checkKey for a folder without a key file.
func (s *Series) checkContent(ctx context.Context) error {
	if s.sealed == nil {
		return nil
	}
	for _, folder := range []string{backupsFolder, logsFolder} {
		keys, err := list(ctx, s.objects, folder)
		if keys = slices.DeleteFunc(keys, unfinished); err != nil {
			return err
		} else if len(keys) == 0 {
			continue
		}
		if ok, err := s.sealed.opens(ctx, folder+"/"+keys[0]); ok || err != nil {
			return err
		}
		return fmt.Errorf("%w: the folder has backups that are not encrypted: read them without a key, and write to another folder", dcos.ErrConflict)
	}
	return nil
}

// blameKey keeps a wrong key from passing for damage.
func (s *Series) blameKey(ctx context.Context, err error) error {
	if errors.Is(err, restic.ErrDamaged) {
		return cmp.Or(s.checkKey(ctx), err)
	}
	return err
}

// claim comes before writing. It creates or mends the two files with which restic opens an encrypted
// folder. They follow from the key, so several machines may do that at once.
func (s *Series) claim(ctx context.Context) error {
	if err := s.checkKey(ctx); err != nil || s.sealed == nil {
		return err
	}
	if err := s.sealed.ensure(ctx, keysFolder+"/"+checksum(s.sealed.keyFile), s.sealed.keyFile); err != nil {
		return err
	}
	if ok, err := s.sealed.opens(ctx, restic.ConfigFile); ok || err != nil {
		return err
	}
	return s.sealed.ensure(ctx, restic.ConfigFile, s.sealed.key.Config())
}

func (s *sealed) ensure(ctx context.Context, key string, want []byte) error {
	there := func() bool { got, _ := s.objects.get(ctx, key); return bytes.Equal(got, want) }
	if there() {
		return nil
	}
	if err := s.objects.put(ctx, key, want); err != nil && !there() { // the target may refuse to overwrite what another has just written
		return err
	}
	return nil
}
