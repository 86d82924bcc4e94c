package image

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// Default marks of Collect, and the interval of Run.
const (
	defaultHigh, defaultLow = 85, 75
	collectEvery            = time.Minute
)

// Run calls Collect once a minute until ctx is done.
func (s *Store) Run(ctx context.Context) error {
	t := time.NewTicker(collectEvery)
	defer t.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-t.C: // not earlier: by then, containers that were starting when the last agent ended have their mounts
		}
		s.forgetShared(keepShared)
		if n, err := s.Collect(0); err != nil {
			s.conf.Log.Warn("cannot delete unused images", "why", err)
		} else if n > 0 {
			s.conf.Log.Info("deleted unused images", "images", n)
		}
	}
}

// Collect makes room. If the disk is fuller than the high mark, or has less than
// need bytes free, it deletes unused images, the least recently used first, until
// the disk is no fuller than the low mark and need bytes are free. It keeps
// images that tasks hold or containers run, and layers that these images,
// containers or running pulls need, even if the marks are not reached. The layers
// of containers are read from Config.Used on every call, so they are known after
// a restart of the agent too. Collect returns the number of deleted images.
func (s *Store) Collect(need int64) (int, error) {
	s.prune.Lock()
	defer s.prune.Unlock()
	if full, err := s.over(s.conf.High, need); err != nil || !full {
		return 0, err
	}
	if s.forgetShared(5 * time.Minute); need > 0 { // a rollout may still need the newest
		s.forgetShared(time.Nanosecond)
	}
	return s.clear(func() (bool, error) { return s.over(s.conf.Low, need) })
}

// clear deletes unneeded layers, then unused images while more returns true.
func (s *Store) clear(more func() (bool, error)) (int, error) {
	s.setSpared(make(map[string]bool))
	defer s.setSpared(nil)
	keep, unused, err := s.candidates()
	if err != nil {
		return 0, fmt.Errorf("delete unused images: %w", err)
	}
	deleted := 0
	for {
		if _, err := s.sweepLayers(slices.Concat(keep, unused)); err != nil {
			return deleted, fmt.Errorf("delete unused images: %w", err)
		}
		if ok, err := more(); err != nil || !ok || len(unused) == 0 {
			return deleted, errors.Join(err, s.forgetNames())
		}
		ok, err := s.forgetImage(unused[0])
		if err != nil {
			return deleted, fmt.Errorf("delete unused images: %w", err)
		}
		if !ok {
			keep = append(keep, unused[0])
		} else {
			deleted++
		}
		unused = unused[1:]
	}
}

// over reports whether the disk is fuller than mark percent, in bytes or in
// files, or has less than need bytes free.
func (s *Store) over(mark int, need int64) (bool, error) {
	used, total, err := s.disk()
	if err != nil || total <= 0 {
		return false, err
	}
	return used > total/100*int64(mark) || total-used < need || s.filesTaken() > mark, nil
}

// candidates returns the images to keep and the unused ones, the least recently
// used first.
func (s *Store) candidates() (keep, unused []storedImage, err error) {
	all, err := s.list()
	if err != nil {
		return nil, nil, err
	}
	s.mu.Lock()
	held := make(map[string]bool, len(s.held))
	for _, digests := range s.held {
		for _, digest := range digests {
			held[digest] = true
		}
	}
	s.mu.Unlock()
	// Read after held: a task whose container starts in between still holds its
	// image.
	used, err := s.usedLayers()
	if err != nil {
		return nil, nil, err
	}
	for _, k := range all {
		if held[k.Digest] || k.runsIn(used) {
			keep = append(keep, k)
		} else {
			unused = append(unused, k)
		}
	}
	slices.SortFunc(unused, func(a, b storedImage) int {
		if c := a.used.Compare(b.used); c != 0 {
			return c
		}
		return strings.Compare(a.Digest, b.Digest)
	})
	return keep, unused, nil
}

// usedLayers returns the layers of each container, top first.
func (s *Store) usedLayers() ([][]string, error) {
	if s.conf.Used == nil {
		return nil, nil
	}
	containers, err := s.conf.Used()
	if err != nil {
		return nil, fmt.Errorf("find the layers in use: %w", err)
	}
	used := make([][]string, len(containers))
	for i, paths := range containers {
		for _, p := range paths {
			if filepath.Dir(p) == s.path("layers") {
				used[i] = append(used[i], filepath.Base(p))
			}
		}
	}
	return used, nil
}

// forgetImage deletes an image's record and reports whether it did: it keeps the
// image if a task holds it by now. A task that comes later checks again after it
// holds the image.
func (s *Store) forgetImage(k storedImage) (bool, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, digests := range s.held {
		if slices.Contains(digests, k.Digest) {
			return false, nil
		}
	}
	if err := os.Remove(s.manifestPath(k.Digest)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return false, err
	}
	return true, nil
}

// forgetNames deletes the names of deleted images.
func (s *Store) forgetNames() error {
	var failed error
	err := s.eachFile("names", func(path string, _ os.FileInfo) {
		var t tag
		if readJSON(path, &t) == nil {
			if _, err := os.Lstat(s.manifestPath(t.Digest)); err == nil {
				return
			}
		}
		if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			failed = err
		}
	})
	return errors.Join(err, failed)
}

// dropLayers deletes the layers that are not needed, except those that pulls rely
// on.
func (s *Store) dropLayers(needed map[string]bool) (int, error) {
	entries, err := os.ReadDir(s.path("layers"))
	if err != nil {
		return 0, err
	}
	deleted := 0
	for _, e := range entries {
		if needed[e.Name()] {
			continue
		}
		trash, err := s.trashLayer(e.Name())
		if err != nil {
			return deleted, err
		}
		if trash == "" {
			continue
		}
		if err := os.RemoveAll(trash); err != nil {
			return deleted, err
		}
		deleted++
	}
	return deleted, nil
}

// setSpared starts or ends the record of layers that pulls ask for while images
// are deleted.
func (s *Store) setSpared(layers map[string]bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.spared = layers
}

// trashLayer moves a layer to a temporary directory and returns that, or "" if a
// pull relies on the layer.
func (s *Store) trashLayer(hex string) (string, error) {
	trash, err := os.MkdirTemp(s.path("tmp"), "gone-")
	if err != nil {
		return "", err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.pinned[hex] > 0 || s.spared[hex] {
		return "", os.Remove(trash)
	}
	return trash, errors.Join(os.RemoveAll(s.path("sources", hex)), os.Rename(s.layerPath(hex), filepath.Join(trash, hex)))
}

// sweepLayers deletes the layers that neither these images nor containers nor
// pulls need.
func (s *Store) sweepLayers(images []storedImage) (int, error) {
	stacks, err := s.usedLayers()
	if err != nil {
		return 0, err
	}
	for _, k := range images {
		stacks = append(stacks, k.Layers)
	}
	needed := make(map[string]bool)
	for _, hex := range slices.Concat(stacks...) {
		needed[hex] = true
	}
	return s.dropLayers(needed)
}
