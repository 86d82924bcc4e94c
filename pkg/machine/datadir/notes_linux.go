package datadir

import (
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// MastersFile returns the file with the peer addresses of the other masters, by which the next start
// finds them. On a master, an empty file means there are none.
func MastersFile(dataDir string) string { return filepath.Join(dataDir, "masters") }

// Masters returns the addresses in that file.
func Masters(dataDir string) []string { return Words(MastersFile(dataDir)) }

// SaveMasters replaces them.
func SaveMasters(dataDir string, peers []string) error {
	return Write(MastersFile(dataDir), []byte(strings.Join(peers, "\n")+"\n"))
}

// MastersSaver returns a function that calls SaveMasters if the addresses have changed, or if the last
// attempt has failed.
func MastersSaver(dataDir string, log *slog.Logger) func(peers []string) {
	var last []string
	saved := false
	return func(peers []string) {
		if peers = slices.Compact(slices.Sorted(slices.Values(peers))); saved && slices.Equal(peers, last) {
			return
		}
		err := SaveMasters(dataDir, peers)
		if last, saved = peers, err == nil; !saved {
			log.Warn("cannot save the addresses of the masters", "err", err)
		}
	}
}

// rentedFile names the rented machines in the data directory of a master.
const rentedFile = "rented-machines"

// Rented returns a line for each machine that was rented when a master last looked, even if it was killed.
func Rented(dataDir string) string {
	text, _ := os.ReadFile(filepath.Join(dataDir, rentedFile)) // most have none
	return string(text)
}

// SaveRented keeps the answer of Rented true.
func SaveRented(dataDir, text string, log *slog.Logger) {
	if text == Rented(dataDir) {
		return
	}
	if err := Write(filepath.Join(dataDir, rentedFile), []byte(text)); err != nil {
		log.Warn("cannot note which machines are rented", "machines", text, "err", err)
	}
}
