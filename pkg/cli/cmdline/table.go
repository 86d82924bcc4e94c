package cmdline

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/client"
)

// Table is a table for people: upper-case headers, two spaces between columns,
// no borders, numbers aligned to the right.
type Table struct {
	head []string
	Rows [][]string
}

// NewTable returns a table with headings and no rows.
func NewTable(head ...string) *Table { return &Table{head: head} }

// Add adds a row. Each cell becomes one printable line, and an empty one a dash.
func (t *Table) Add(cells ...string) {
	for i, c := range cells {
		cells[i] = strings.ReplaceAll(Printable(c), "\n", " ")
		if c == "" {
			cells[i] = "-"
		}
	}
	t.Rows = append(t.Rows, cells)
}

// Write prints the table. If it has no rows, it prints empty to standard error
// instead, so that standard output only holds data. Lines are cut to the width
// of the terminal.
func (t *Table) Write(e *Env, empty string) error {
	if len(t.Rows) == 0 {
		fmt.Fprintln(e.Err, empty)
		return nil
	}
	width, right := t.columns()
	w := bufio.NewWriter(e.Out)
	for _, row := range append([][]string{t.head}, t.Rows...) {
		var line strings.Builder
		for i, cell := range row {
			if i > 0 {
				line.WriteString("  ")
			}
			pad := strings.Repeat(" ", width[i]-utf8.RuneCountInString(cell))
			if right[i] {
				line.WriteString(pad + cell)
			} else {
				line.WriteString(cell + pad)
			}
		}
		fmt.Fprintln(w, Truncate(strings.TrimRight(line.String(), " "), e.Width))
	}
	return w.Flush()
}

func (t *Table) columns() (width []int, right []bool) {
	width, right = make([]int, len(t.head)), make([]bool, len(t.head))
	for i, head := range t.head {
		width[i] = utf8.RuneCountInString(head)
		numbers := 0
		right[i] = true
		for _, row := range t.Rows {
			width[i] = max(width[i], utf8.RuneCountInString(row[i]))
			if row[i] == "-" {
				continue
			}
			if _, err := strconv.ParseFloat(row[i], 64); err != nil {
				right[i] = false
			}
			numbers++
		}
		right[i] = right[i] && numbers > 0
	}
	return width, right
}

// Truncate cuts a line to the width of a terminal; 0 means no limit.
func Truncate(s string, width int) string {
	if width <= 1 || utf8.RuneCountInString(s) <= width {
		return s
	}
	return string([]rune(s)[:width-1]) + "\u2026"
}

// excerptWidth is the width of a column of free text.
const excerptWidth = 60

// Excerpt shortens a text of any length, such as a script, to a cell of a table.
func Excerpt(s string) string { return Truncate(strings.Join(strings.Fields(s), " "), excerptWidth) }

// FormatNumber formats a number with as few digits as possible.
func FormatNumber(f float64) string { return strconv.FormatFloat(f, 'f', -1, 64) }

// Fraction formats a part of a whole, as in 1.5/4.
func Fraction(part, whole float64) string {
	return FormatNumber(part) + "/" + FormatNumber(whole)
}

// JSONFlag adds --json.
func JSONFlag(c *cobra.Command) *bool {
	return c.Flags().Bool("json", false, "print JSON, as returned by the API")
}

// PrintRows prints a list as JSON or as a table. Without rows, empty replaces
// the table.
func PrintRows[T any](e *Env, asJSON bool, rows []T, t *Table, empty string) error {
	if asJSON {
		if rows == nil {
			rows = []T{}
		}
		return PrintJSON(e, rows)
	}
	return t.Write(e, empty)
}

// Mebibytes formats a number of bytes.
func Mebibytes(n int64) string { return fmt.Sprintf("%.1f MiB", float64(n)/(1<<20)) }

// PrintJSON writes indented JSON to standard output.
func PrintJSON(e *Env, v any) error {
	var line, out bytes.Buffer
	enc := json.NewEncoder(&line)
	enc.SetEscapeHTML(false)
	if err := enc.Encode(v); err != nil {
		return err
	}
	if err := json.Indent(&out, client.MarathonJSON(line.Bytes()), "", "  "); err != nil {
		return err
	}
	_, err := out.WriteTo(e.Out)
	return err
}

// PrintJSONLine prints a value as JSON on one line, for streams.
func PrintJSONLine(e *Env, v any) error {
	enc := json.NewEncoder(e.Out)
	enc.SetEscapeHTML(false)
	return enc.Encode(v)
}
