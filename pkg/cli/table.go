package cli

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

// table is a table for people: upper-case headers, two spaces between columns,
// no borders, numbers aligned to the right.
type table struct {
	head []string
	rows [][]string
}

func newTable(head ...string) *table { return &table{head: head} }

func (t *table) add(cells ...string) {
	for i, c := range cells {
		cells[i] = strings.ReplaceAll(printable(c), "\n", " ")
		if c == "" {
			cells[i] = "-"
		}
	}
	t.rows = append(t.rows, cells)
}

// write prints the table. If it has no rows, it prints empty to standard error
// instead, so that standard output only holds data. Lines are cut to the width
// of the terminal.
func (t *table) write(e *Env, empty string) error {
	if len(t.rows) == 0 {
		fmt.Fprintln(e.Err, empty)
		return nil
	}
	width, right := t.columns()
	w := bufio.NewWriter(e.Out)
	for _, row := range append([][]string{t.head}, t.rows...) {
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
		fmt.Fprintln(w, truncate(strings.TrimRight(line.String(), " "), e.Width))
	}
	return w.Flush()
}

func (t *table) columns() (width []int, right []bool) {
	width, right = make([]int, len(t.head)), make([]bool, len(t.head))
	for i, head := range t.head {
		width[i] = utf8.RuneCountInString(head)
		numbers := 0
		right[i] = true
		for _, row := range t.rows {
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

// truncate cuts a line to the width of a terminal; 0 means no limit.
func truncate(s string, width int) string {
	if width <= 1 || utf8.RuneCountInString(s) <= width {
		return s
	}
	return string([]rune(s)[:width-1]) + "\u2026"
}

// excerptWidth is the width of a column of free text.
const excerptWidth = 60

// excerpt shortens a text of any length, such as a script, to a cell of a table.
func excerpt(s string) string { return truncate(strings.Join(strings.Fields(s), " "), excerptWidth) }

// formatNumber formats a number with as few digits as possible.
func formatNumber(f float64) string { return strconv.FormatFloat(f, 'f', -1, 64) }

// count formats a number of things: "1 task", "2 tasks".
func count(n int, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return strconv.Itoa(n) + " " + noun
}

// fraction formats a part of a whole, as in 1.5/4.
func fraction(isLogSegment, whole float64) string {
	return formatNumber(isLogSegment) + "/" + formatNumber(whole)
}

// jsonFlag adds --json.
func jsonFlag(c *cobra.Command) *bool {
	return c.Flags().Bool("json", false, "print JSON, as returned by the API")
}

// printRows prints a list as JSON or as a table. Without rows, empty replaces
// the table.
func printRows[T any](e *Env, asJSON bool, rows []T, t *table, empty string) error {
	if asJSON {
		if rows == nil {
			rows = []T{}
		}
		return printJSON(e, rows)
	}
	return t.write(e, empty)
}

func mebibytes(n int64) string { return fmt.Sprintf("%.1f MiB", float64(n)/(1<<20)) }

func printJSON(e *Env, v any) error {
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

// printJSONLine prints a value as JSON on one line, for streams.
func printJSONLine(e *Env, v any) error {
	enc := json.NewEncoder(e.Out)
	enc.SetEscapeHTML(false)
	return enc.Encode(v)
}
