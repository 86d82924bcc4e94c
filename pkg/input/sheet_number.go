package input

import (
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"unicode"
)

// Number reads a cell as a finite number. Points and commas mean what they plainly mean in the
// sheet's other cells. If nothing shows whether 1.234 is a fraction, Number refuses it, unless
// commas separate the cells.
func (s *Sheet) Number(cell string) (float64, error) {
	if cell == "" {
		return 0, errors.New("the cell is empty")
	}
	plain := cell
	if strings.ContainsFunc(cell, func(c rune) bool { return c < '0' || c > '9' }) {
		var err error
		if plain, err = s.plain(cell); err != nil {
			return 0, err
		}
	}
	n, err := strconv.ParseFloat(plain, 64)
	if err != nil || math.IsInf(n, 0) {
		return 0, notNumber(cell)
	}
	return n, nil
}

func notNumber(cell string) error { return fmt.Errorf("%.40q is not a number", cell) }

// plain rewrites a number without separators of thousands and with a decimal point.
func (s *Sheet) plain(cell string) (string, error) {
	if !numeric(cell) {
		return "", notNumber(cell)
	}
	mark := markOf(cell)
	if mark == 0 && strings.ContainsAny(cell, ".,") {
		if mark = s.mark(); mark == 0 {
			return "", fmt.Errorf("%.40q may be a fraction or thousands: write it without separators of thousands, or with four decimals", cell)
		}
	}
	whole, fraction := cell, ""
	if at := strings.IndexByte(cell, mark); at >= 0 {
		whole, fraction = cell[:at], "."+cell[at+1:]
	}
	groups := strings.FieldsFunc(whole, separates)
	for i, g := range groups {
		if i > 0 && len(g) != 3 || i == 0 && !strings.HasPrefix(whole, g) {
			return "", notNumber(cell)
		}
	}
	return strings.Join(groups, "") + fraction, nil
}

func separates(c rune) bool {
	return c == '.' || c == ',' || c == '\'' || c == '’' || unicode.IsSpace(c)
}

func numeric(cell string) bool {
	return !strings.ContainsFunc(cell, func(c rune) bool { return !separates(c) && !strings.ContainsRune("0123456789+-eE", c) })
}

// markOf returns the decimal mark that a number shows by itself, or 0.
func markOf(number string) byte {
	last := strings.LastIndexAny(number, ".,")
	if last < 0 {
		return 0
	}
	mark, whole, rest := number[last], strings.TrimLeft(number[:last], "+-"), number[last+1:]
	switch {
	case strings.IndexByte(whole, mark) >= 0: // it separates thousands
		return '.' + ',' - mark
	case len(rest) != 3 || strings.ContainsAny(rest, "eE") || whole == "" || whole[0] == '0' || len(whole) > 3:
		return mark
	}
	return 0
}

// mark returns the decimal mark of the sheet, or 0 if its cells show none, or both.
func (s *Sheet) mark() byte {
	if s.examined {
		return s.decimal
	}
	shown := map[byte]bool{}
	for _, row := range s.Rows {
		for _, cell := range row.Cells {
			cell = strings.Trim(cell, "$€£ \u00a0")
			// With two points and no comma, it is more likely a date than a number.
			if numeric(cell) && (strings.Count(cell, ".") < 2 || strings.Contains(cell, ",")) {
				shown[markOf(cell)] = true
			}
		}
	}
	switch s.examined = true; {
	case shown[','] && shown['.']:
	case shown[',']:
		s.decimal = ','
	case shown['.'] || s.separator == ',':
		s.decimal = '.'
	}
	return s.decimal
}
