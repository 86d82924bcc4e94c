// Package seedtest gives seeds to property tests that draw their own random numbers.
//
// It follows rapid: the variable RAPID_SEED fixes the seeds, without it they are new in
// each run, and a seed that has failed is kept in testdata and runs first from then on.
// Only tests may import it.
package seedtest

import (
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// Seeds yields the kept seeds of a test and then n in a row, from 0 on if RAPID_SEED is 1.
// It ends with the first seed for which t fails, and adds that to testdata/seeds/TEST.
// So the body of the loop must not start parallel subtests.
func Seeds(t testing.TB, n uint64) iter.Seq[uint64] {
	t.Helper()
	file := filepath.Join("testdata", "seeds", t.Name())
	text, err := os.ReadFile(file)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		t.Fatal(err)
	}
	var kept []uint64
	for word := range strings.FieldsSeq(string(text)) {
		kept = append(kept, number(t, file, word))
	}
	first := uint64(rand.Uint32())
	if fixed := os.Getenv("RAPID_SEED"); fixed != "" && fixed != "0" {
		first = (number(t, "RAPID_SEED", fixed) - 1) * n
	}
	all := slices.Clone(kept)
	for i := range n {
		all = append(all, first+i)
	}
	return func(yield func(uint64) bool) {
		for _, seed := range all {
			if t.Failed() || !try(t, seed, yield, func() { keep(t, file, kept, seed) }) {
				return
			}
		}
	}
}

// try yields a seed, and calls failed if the test fails or panics with it.
func try(t testing.TB, seed uint64, yield func(uint64) bool, failed func()) bool {
	returned := false
	defer func() {
		if !returned || t.Failed() {
			failed()
		}
	}()
	more := yield(seed)
	returned = true
	return more
}

func keep(t testing.TB, file string, kept []uint64, seed uint64) {
	if !slices.Contains(kept, seed) {
		kept = append(kept, seed)
	}
	var text []byte
	for _, s := range kept {
		text = fmt.Appendln(text, s)
	}
	if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, text, 0o644)); err != nil {
		t.Errorf("keep seed %d, which has failed: %v", seed, err)
		return
	}
	t.Logf("seed %d has failed, and runs first from now on: commit %s with the fix", seed, file)
}

func number(t testing.TB, source, word string) uint64 {
	n, err := strconv.ParseUint(word, 0, 64)
	if err != nil {
		t.Fatalf("%s: %v", source, err)
	}
	return n
}
