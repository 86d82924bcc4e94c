package input

import (
	"fmt"
	"math"
	"strings"
	"testing"
)

// readPairs reads the columns name and size of a sheet.
func readPairs(file string) (string, error) {
	s, err := ReadSheet([]byte(file))
	if err != nil {
		return "", err
	}
	at, rows, err := s.Columns(Column{Names: []string{"name"}}, Column{Names: []string{"size_mib", "size"}}, Column{Names: []string{"gpus"}, Optional: true})
	if err != nil {
		return "", err
	}
	var out []string
	for _, r := range rows {
		n, err := s.Number(r.Cell(at[1]))
		if err != nil || math.IsNaN(n) || math.IsInf(n, 0) {
			return "", fmt.Errorf("line %d: %w", r.Line, err)
		}
		out = append(out, fmt.Sprint(r.Cell(at[0]), r.Cell(at[2]), "=", n))
	}
	return strings.Join(out, " "), nil
}

func TestSheetsAsPeopleSaveThem(t *testing.T) {
	for _, file := range []string{
		"name,size_mib\nä,0.5\nb,1234\n",
		"\uFEFFName , Size MiB\r\n\r\na\u0308, 5e-1\r\n  \r\nb, \"1,234\"\r\n,,\r\n",
		"size\tname\t\r0.5\tä\t\r1234.0\tb",
		"sep=;\nname;size\nä;0,5\nb;1.234\n",
		"Sizes, as of today\n\nname;size;note\nä;0,500;x\nb;1\u00a0234;24.12.2026\n",
		"```csv\nname,size\nä,\"0,5\"\nb,\"1.234,0\"\n```\n",
	} {
		if got, err := readPairs(file); got != "ä=0.5 b=1234" || err != nil {
			t.Errorf("%q: %s, %v", file, got, err)
		}
	}
}

func TestSheetsThatAreRefused(t *testing.T) {
	for file, want := range map[string]string{
		"":                                  "empty",
		"PK\x03\x04":                        "save it as CSV",
		"name,size\n\xe4,1":                 "Windows-1252",
		"name,weight\na,1":                  "no column size_mib",
		"name,size,Size\na,1,2":             "size_mib twice",
		"name,size\n\"a,1\nb,2":             "line 2 has a quotation mark",
		"name,size\n\na,":                   "line 3: the cell is empty",
		"name,size\na,NaN":                  `"NaN" is not a number`,
		"name,size\na,1e999":                "not a number",
		"name,size\na,0x10":                 "not a number",
		"name,size\na,1 2":                  "not a number",
		"name,size\na,24.12.2026":           "not a number",
		"name;size\na;262.144":              "a fraction or thousands",
		"name;size\na;0,5\nb;0.5\nc;1,234;": "line 4",
	} {
		if got, err := readPairs(file); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %s, %v; want %s", file, got, err, want)
		}
	}
}

func FuzzSheet(f *testing.F) {
	f.Add("sep=;\nname;size\nä;0,5\nb;1.234\n")
	f.Add("name,size\n\"a\",\"1,234.5e3\"")
	f.Fuzz(func(t *testing.T, file string) {
		if _, err := readPairs(file); err != nil && strings.Contains(err.Error(), "%!w") {
			t.Errorf("%q gives a number that is not finite", file)
		}
	})
}
