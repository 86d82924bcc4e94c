package input

import (
	"bytes"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"
)

// Sheet is a table of text, as spreadsheets and scripts save it.
type Sheet struct {
	// Rows has no blank rows.
	Rows []Row

	separator rune
	decimal   byte // the decimal mark, or 0 if no cell shows it
	examined  bool // decimal is set
}

// Row is a row of a sheet. Its cells have no blanks around them, and the last is not empty.
type Row struct {
	Line  int // in the file, from 1
	Cells []string
}

// Cell returns the cell in a column, or "" if the row has none there.
func (r Row) Cell(column int) string {
	if column < 0 || column >= len(r.Cells) {
		return ""
	}
	return r.Cells[column]
}

// headRows is how many rows are examined for the separator and the headings.
const headRows = 20

// ReadSheet reads values that are separated by commas, semicolons or tabs. Time and memory
// grow with the length of the file, which the caller bounds.
func ReadSheet(file []byte) (*Sheet, error) {
	if bytes.HasPrefix(file, []byte("PK\x03\x04")) || bytes.HasPrefix(file, []byte("\xD0\xCF\x11\xE0")) {
		return nil, errors.New("it is a workbook or an archive: save it as CSV")
	}
	utf8, err := Text(file)
	if err != nil {
		return nil, err
	}
	text := strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(norm.NFC.String(string(utf8)))
	s := &Sheet{}
	s.separator, text = separatorOf(text)
	r := csv.NewReader(strings.NewReader(text))
	r.Comma, r.FieldsPerRecord, r.TrimLeadingSpace = s.separator, -1, s.separator != '\t'
	for {
		cells, err := r.Read()
		var bad *csv.ParseError
		switch {
		case errors.Is(err, io.EOF):
			return s, nil
		case errors.As(err, &bad):
			return nil, fmt.Errorf("line %d has a quotation mark that is out of place or never closed", bad.StartLine)
		case err != nil:
			return nil, err
		}
		if cells = trimmed(cells); len(cells) > 0 && !strings.HasPrefix(cells[0], "```") {
			line, _ := r.FieldPos(0)
			s.Rows = append(s.Rows, Row{line, cells})
		}
	}
}

func trimmed(cells []string) []string {
	used := 0
	for i := range cells {
		if cells[i] = strings.TrimSpace(cells[i]); cells[i] != "" {
			used = i + 1
		}
	}
	return cells[:used]
}

// separatorOf finds the separator, and returns the text without Excel's line that names it.
// Commas lose a tie, because they may also be decimal marks.
func separatorOf(text string) (rune, string) {
	if first, rest, _ := strings.Cut(text, "\n"); len(first) == 5 && strings.HasPrefix(first, "sep=") && strings.ContainsAny(first[4:], ",;\t|") {
		return rune(first[4]), "\n" + rest
	}
	lines, seen := map[rune]int{}, 0
	for line := range strings.Lines(text) {
		for _, c := range "\t;," {
			if strings.ContainsRune(line, c) {
				lines[c]++
			}
		}
		if seen++; seen == 5*headRows {
			break
		}
	}
	most := max(lines['\t'], lines[';'], lines[','], 1)
	for _, c := range "\t;" {
		if 2*lines[c] > most {
			return c, text
		}
	}
	return ',', text
}

// Heading returns the name of a column without what does not matter: case, blanks and
// punctuation.
func Heading(name string) string {
	return strings.Map(func(c rune) rune {
		if unicode.IsLetter(c) || unicode.IsDigit(c) {
			return unicode.ToLower(c)
		}
		return -1
	}, name)
}

// Column describes a column that a reader looks for.
type Column struct {
	Names    []string // the first is the one that errors use
	Optional bool
}

// Columns finds the row of headings, which may have titles above it. It returns the position
// of each wanted column, -1 for an optional one that is missing, and the rows below.
func (s *Sheet) Columns(want ...Column) (at []int, below []Row, err error) {
	if len(s.Rows) == 0 {
		return nil, nil, errors.New("it is empty")
	}
	var fewest, all []string
	for i, row := range s.Rows[:min(len(s.Rows), headRows)] {
		at, missing, twice := columnsIn(row, want)
		switch {
		case len(missing) == 0 && twice != "":
			return nil, nil, fmt.Errorf("line %d has the column %s twice: remove one", row.Line, twice)
		case len(missing) == 0:
			return at, s.Rows[i+1:], nil
		case fewest == nil || len(missing) < len(fewest):
			fewest = missing
		}
	}
	for _, c := range want {
		if !c.Optional {
			all = append(all, c.Names[0])
		}
	}
	return nil, nil, fmt.Errorf("it has no column %s: its first row must name the columns %s", fewest[0], strings.Join(all, ", "))
}

func columnsIn(row Row, want []Column) (at []int, missing []string, twice string) {
	for _, c := range want {
		is := func(cell string) bool {
			cell = Heading(cell)
			return slices.ContainsFunc(c.Names, func(name string) bool { return Heading(name) == cell })
		}
		i := slices.IndexFunc(row.Cells, is)
		switch {
		case i < 0 && !c.Optional:
			missing = append(missing, c.Names[0])
		case i >= 0 && slices.ContainsFunc(row.Cells[i+1:], is):
			twice = c.Names[0]
		}
		at = append(at, i)
	}
	return at, missing, twice
}
