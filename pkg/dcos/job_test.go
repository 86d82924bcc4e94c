package dcos_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
)

func TestArraysAreReadOrRefusedWithTheReason(t *testing.T) {
	for text, want := range map[string]string{
		"1-1000%50": "1-1000%50", "0-99999": "0-99999", "7": "7-7",
		"1-1000000": "1000000 elements, expected at most 100000", "5-4": "the last number", "1-5000%1001": "at most 1000",
		"1-5%0": "expected FIRST-LAST", "": "expected FIRST-LAST", "1-99999999999": "expected FIRST-LAST", "1,2": "expected FIRST-LAST",
	} {
		a, err := dcos.ParseArray(text)
		if err == nil && a.String() != want || err != nil && !(errors.Is(err, dcos.ErrInvalid) && strings.Contains(err.Error(), want)) {
			t.Errorf("%q: %v, %v, want %q", text, a, err, want)
		}
	}
}

func TestJobIDsAreWrittenWithDotsOrSlashes(t *testing.T) {
	for text, want := range map[string]dcos.JobID{"shop.nightly": "shop.nightly", "/shop/night--ly": "shop.night--ly", "Shop": "", "a..b": "", "/": "", "a/": ""} {
		if id, err := dcos.ParseJobID(text); (err == nil) != (want != "") || err == nil && id != want {
			t.Errorf("%q: %q, %v, want %q", text, id, err, want)
		}
	}
}

func FuzzArraysAndRunsReadWhatTheyWrite(f *testing.F) {
	f.Add("1-1000%50")
	f.Fuzz(func(t *testing.T, text string) {
		if a, err := dcos.ParseArray(text); err == nil {
			if back, err := dcos.ParseArray(a.String()); err != nil || *back != *a || a.Window() == 0 {
				t.Errorf("%q is %+v, and then %+v, %v", text, a, back, err)
			}
		}
		run := dcos.NewRunID(1_800_000_000_000, text)
		if task := dcos.NewTaskID("/a.instance-b/"+dcos.AppID(run), 1, 2, 3); run.Check() != nil || task.Run() != run {
			t.Errorf("task %s belongs to %q, want %q", task, task.Run(), run)
		}
	})
}
