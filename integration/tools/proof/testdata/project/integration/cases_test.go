// Package integration has a test for each way to end.
package integration

import (
	"os"
	"path"
	"testing"
)

var status int

func TestMain(m *testing.M) {
	code := m.Run()
	if status != 0 && code != 0 {
		println("leaked: the shared cluster: busy")
	}
	os.Exit(max(code, status))
}

func firstTime(t *testing.T) bool { return os.Mkdir("../bin/"+path.Base(t.Name()), 0o700) == nil }

func failOnce(t *testing.T, text string) {
	if firstTime(t) {
		t.Error(text)
	}
}

func TestFlaky(t *testing.T)            { failOnce(t, "too slow") }
func TestBadAlways(t *testing.T)        { t.Error("always") }
func TestBadSkip(t *testing.T)          { t.SkipNow() }
func TestBadRace(t *testing.T)          { failOnce(t, "WARNING: DATA RACE") }
func TestBadLeavesNothing(t *testing.T) { failOnce(t, "a file") }
func TestBadMount(t *testing.T)         { t.Run("sub", func(t *testing.T) { failOnce(t, "leaked: a mount") }) }
func TestDirty(*testing.T)              { status = 1 }

func TestMixedDirty(*testing.T)   { status = 1 }
func TestMixedFlaky(t *testing.T) { failOnce(t, "too slow") }

func TestCrash(t *testing.T) {
	if firstTime(t) {
		os.Exit(2)
	}
}

func TestSlowFirst(*testing.T) {}

func TestSlowSecond(t *testing.T) {
	if os.Getenv("GO_ON") == "" {
		<-t.Context().Done()
	}
}
