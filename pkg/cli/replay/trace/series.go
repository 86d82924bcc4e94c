package trace

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/dcos-go/dcos/pkg/input"
)

const (
	// fewestSamples gives an hour to learn from and one to be judged by.
	fewestSamples = 24
	// mostUse is how many times its request an instance can use.
	mostUse = 100
)

var errSamples = fmt.Errorf("it has more than %d samples: replay a part of it", MaxSamples)

// readSeries reads a row of samples for each instance. A title above them may name the
// resource and the unit; without one they are percent of the CPUs.
func readSeries(s *input.Sheet) (*Trace, error) {
	first := slices.IndexFunc(s.Rows, func(r input.Row) bool { return !isTitle(s, r) })
	if first < 0 {
		return nil, errUnknown
	}
	rows := slices.DeleteFunc(slices.Clone(s.Rows[first:]), isComment)
	length := 0
	for _, r := range rows {
		length = max(length, len(r.Cells))
	}
	switch {
	case length < fewestSamples:
		return nil, errUnknown
	case length*len(rows) > MaxSamples:
		return nil, errSamples
	}
	kind, whole, named := unitOf(s.Rows[:first])
	t := &Trace{Kind: kind}
	for _, r := range rows {
		use := slices.Repeat([]float32{Missing}, length)
		for i, cell := range r.Cells {
			if cell == "" {
				continue
			}
			if whole == 100 {
				cell = strings.TrimSpace(strings.TrimSuffix(cell, "%"))
			}
			n, err := within(s, cell, mostUse*whole)
			if err == nil && !named && n > 100 {
				err = fmt.Errorf(`%v is more than 100 percent: name the resource and the unit in a first line, like "# memory in permille of the request"`, n)
			}
			if err != nil {
				return nil, fmt.Errorf("line %d, column %d: %w", r.Line, i+1, err)
			}
			use[i] = float32(n / whole)
		}
		t.Series = append(t.Series, Series{Use: use})
	}
	if !named {
		t.Assumed = append(t.Assumed, "No first line names its unit, so its samples are taken as percent of the CPUs.")
	}
	return t, nil
}

// isTitle reports whether a row is a comment, or has more words than numbers.
func isTitle(s *input.Sheet, r input.Row) bool {
	words := 0
	for _, cell := range r.Cells {
		if _, err := s.Number(strings.TrimSpace(strings.TrimSuffix(cell, "%"))); err == nil {
			words--
		} else if cell != "" {
			words++
		}
	}
	return words >= 0 || isComment(r)
}

// unitOf returns the resource that titles name, and the number that stands for the whole request.
func unitOf(titles []input.Row) (kind Kind, whole float64, named bool) {
	var text string
	for _, r := range titles {
		text += strings.ToLower(strings.Join(r.Cells, " ")) + " "
	}
	kind, whole = CPU, 100
	if strings.Contains(text, "permille") {
		whole = 1000
	}
	if strings.Contains(text, "memory") {
		return Memory, whole, true
	}
	return kind, whole, strings.Contains(text, "cpu")
}

// readVMs reads machines with their sizes, and their CPU use in the cell after these.
func readVMs(s *input.Sheet) (*Trace, error) {
	t := &Trace{Kind: CPU}
	cores, kib := column("cores"), column("mem_kib")
	length := 0
	err := eachRow(s, []input.Column{cores, kib}, func(r *row) {
		if len(t.Series) == 0 && len(r.Cells) == 1 { // a title below the comment that names the columns
			return
		}
		var one Series
		one.Asked.CPUs, one.Asked.Mem = r.amount(cores, 1000), r.amount(kib, 1000.0/1024)
		if r.err == nil && one.Asked.CPUs == 0 {
			r.err = errors.New("cores: got 0, expected more")
		}
		if r.err == nil {
			one.Use, r.err = expand(r.Cell(r.at["mem_kib"]+1), MaxSamples/(len(t.Series)+1))
		}
		t.Series = append(t.Series, one)
		if length = max(length, len(one.Use)); length*len(t.Series) > MaxSamples {
			r.err = errSamples
		}
	})
	if err != nil {
		return nil, err
	}
	if length < fewestSamples && len(t.Series) > 0 {
		return nil, fmt.Errorf("its longest series, in the cell after mem_kib, has %d samples, expected at least %d", length, fewestSamples)
	}
	// A missing first sample is a blank at the start of the cell, which readers of sheets drop.
	for i := range t.Series {
		use := &t.Series[i].Use
		*use = append(slices.Repeat([]float32{Missing}, length-len(*use)), *use...)
	}
	return t, nil
}

// expand reads permilles that are separated by one blank. "4x3" is 4 three times, and where the
// number is left out, nothing was measured.
func expand(text string, most int) ([]float32, error) {
	var use []float32
	for run := range strings.SplitSeq(text, " ") {
		number, times, repeated := strings.Cut(run, "x")
		value, count := float32(Missing), uint64(1)
		var bad, badCount error
		if number != "" {
			var n uint64
			n, bad = strconv.ParseUint(number, 10, 16)
			value = float32(n) / 1000
		}
		if repeated {
			count, badCount = strconv.ParseUint(times, 10, 31)
		}
		switch {
		case bad != nil || badCount != nil:
			return nil, fmt.Errorf("sample %d is %.40q, expected a permille like 4, or 4x3 for three of them", len(use)+1, run)
		case int(count) > most-len(use):
			return nil, errSamples
		}
		for range count {
			use = append(use, value)
		}
	}
	return use, nil
}
