package rss

import (
	"os"
	"strconv"
	"strings"
	"testing"
)

func TestAProgramRunsOnWithFewerPagesOfItsBinary(t *testing.T) {
	before := mappedFiles(t)
	if err := UnmapBinary(); err != nil {
		t.Fatal(err)
	}
	if after := mappedFiles(t); after >= before {
		t.Errorf("%d kB of files are mapped, %d kB were before", after, before)
	}
}

// mappedFiles returns how much file-backed memory this process has touched, in
// kB.
func mappedFiles(t *testing.T) int {
	t.Helper()
	b, err := os.ReadFile("/proc/self/status")
	if err != nil {
		t.Fatal(err)
	}
	_, line, _ := strings.Cut(string(b), "\nRssFile:")
	n, err := strconv.Atoi(strings.Fields(line)[0])
	if err != nil {
		t.Fatal(err)
	}
	return n
}
