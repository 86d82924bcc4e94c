package saver

import (
	"os"
	"testing"
)

func TestNothingIsSavedToAMountPointThatHasLostItsMount(t *testing.T) {
	t.Parallel()
	target, folders := t.TempDir(), []string{"data"}
	err := makeFolders(target, folders, true)
	if made, _ := os.ReadDir(target); err == nil || len(made) > 0 {
		t.Errorf("got %v, %v; want an error and no folders", made, err)
	}
	for _, used := range []bool{false, true} {
		if err := makeFolders(target, folders, used); err != nil {
			t.Error(err)
		}
	}
}
