package health

import (
	"math"
	"regexp"
	"strconv"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// figuresIn returns those figures that a text has as finite numbers, by name.
func figuresIn(text string, figures []dcos.Figure) map[string]float64 {
	out := map[string]float64{}
	for _, f := range figures {
		if n, ok := figureIn(text, f); ok && !math.IsNaN(n) && !math.IsInf(n, 0) {
			out[f.Name] = n
		}
	}
	return out
}

// maxMatches bounds the memory that a pattern can take.
const maxMatches = 10_000

func figureIn(text string, f dcos.Figure) (sum float64, ok bool) {
	if f.Match == "" {
		sum, err := sumOf(text, f.Sample)
		return sum, err == nil
	}
	re, err := regexp.Compile(f.Match)
	if err != nil || re.NumSubexp() != 1 {
		return 0, false
	}
	found := re.FindAllStringSubmatch(text, maxMatches+1)
	for _, m := range found {
		n, err := strconv.ParseFloat(m[1], 64)
		if err != nil {
			return 0, false
		}
		sum += n
	}
	return sum, len(found) > 0 && len(found) <= maxMatches
}
