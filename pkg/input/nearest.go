package input

import "strings"

// Nearest returns the known name that is most similar to a mistyped one, or "" if
// all differ in more than two letters.
func Nearest(name string, known []string) string {
	best, least := "", 3
	for _, k := range known {
		if d := distance(name, k, least); d < least {
			best, least = k, d
		}
	}
	return best
}

// maxNameForHint limits the cost of a hostile name.
const maxNameForHint = 64

// distance returns the edit distance between two names, ignoring case, or limit if
// that is smaller.
func distance(a, b string, limit int) int {
	if len(a) > maxNameForHint || max(len(a)-len(b), len(b)-len(a)) >= limit {
		return limit
	}
	row := make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}
	for i := range len(a) {
		diagonal := row[0]
		row[0] = i + 1
		for j := range len(b) {
			cost := diagonal
			if lower(a[i]) != lower(b[j]) {
				cost++
			}
			diagonal = row[j+1]
			row[j+1] = min(cost, row[j]+1, row[j+1]+1)
		}
	}
	return min(row[len(b)], limit)
}

func lower(c byte) byte {
	if c >= 'A' && c <= 'Z' {
		return c + 'a' - 'A'
	}
	return c
}

// Misspelt returns the known name of which name is very likely a misspelling, or "".
// It is stricter than Nearest, for callers that refuse a name only for this reason:
// case, dashes and underscores aside, the two differ in one letter or in the order of
// two. If name is long, they may differ in two letters, or name may lack the end.
func Misspelt(name string, known []string) string {
	name = strings.NewReplacer("_", "", "-", "", " ", "").Replace(name)
	best, least := "", 2
	if len(name) >= longName {
		least = 3
	}
	for _, k := range known {
		d := distance(name, k, 3)
		if d == 2 && swapped(name, k) {
			d = 1
		} else if d > 2 && len(k) > len(name) && strings.EqualFold(k[:len(name)], name) {
			d = 2
		}
		if d < least {
			best, least = k, d
		}
	}
	return best
}

// longName is the length from which two other letters rarely make another word.
const longName = 7

// swapped reports whether two names differ in the order of two neighbouring letters.
func swapped(a, b string) bool {
	for i := 0; len(a) == len(b) && i+1 < len(a); i++ {
		if lower(a[i]) != lower(b[i]) {
			return lower(a[i]) == lower(b[i+1]) && lower(a[i+1]) == lower(b[i]) && strings.EqualFold(a[i+2:], b[i+2:])
		}
	}
	return false
}
