package health

import (
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// maxNumber bounds what a task may report, so that thousandths of it can be added up.
const maxNumber = 1e12

// numberIn returns the number in a task's answer, in thousandths: all of the text, or the sum
// of the samples that a dcos.Sample names. Errors quote nothing of the text, which may be a
// page with secrets.
func numberIn(text, sample string) (milli int64, err error) {
	var n float64
	if text = strings.TrimPrefix(text, "\uFEFF"); sample != "" {
		n, err = sumOf(text, sample)
	} else if n, err = strconv.ParseFloat(strings.TrimSpace(text), 64); err != nil {
		err = errors.New("the answer is not a plain number; if it is in Prometheus' format, give the metric's name")
	}
	if err == nil && (math.IsNaN(n) || math.Abs(n) > maxNumber) {
		err = fmt.Errorf("the number is %g, which is out of range", n)
	}
	if err != nil {
		return 0, err
	}
	return int64(math.Round(n * 1000)), nil
}

func sumOf(text, sample string) (sum float64, err error) {
	want, err := dcos.ParseSample(sample)
	if err != nil {
		return 0, err
	}
	found := false
	for line := range strings.Lines(text) {
		if !strings.Contains(line, want.Name) {
			continue
		}
		s, rest, ok := dcos.CutSample(line)
		if !ok || !want.Covers(s) {
			continue
		}
		value := append(strings.Fields(rest), "")[0] // a time may follow
		n, err := strconv.ParseFloat(value, 64)
		if err != nil {
			return 0, fmt.Errorf("a sample %s has no number", want.Name)
		}
		sum, found = sum+n, true
	}
	if !found {
		return 0, fmt.Errorf("the answer has no sample %s", sample)
	}
	return sum, nil
}
