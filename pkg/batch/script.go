package batch

import (
	"errors"
	"fmt"
	"strings"
	"unicode"
)

// MaxScript is the size of the largest script in bytes, which is that of all files of a run.
const MaxScript = 256 << 10

// Script is a batch script that has been read.
type Script struct {
	// Text has no byte order mark, and Unix line ends.
	Text string
	// Directives is the number of #SBATCH lines before the first command.
	Directives int
	Options
}

// ReadScript reads the #SBATCH lines of a script. Of several values the last one counts. With an
// error, only Directives is valid.
func ReadScript(text string) (s Script, err error) {
	s.Text = strings.TrimPrefix(text, "\ufeff")
	if first, _, _ := strings.Cut(s.Text, "\n"); strings.HasSuffix(first, "\r") {
		s.Text = strings.ReplaceAll(s.Text, "\r\n", "\n")
	}
	number, header := 0, true
	for line := range strings.Lines(s.Text) {
		number++
		rest, directive := strings.CutPrefix(line, "#SBATCH")
		switch bare := strings.TrimSpace(line); {
		case directive && header:
			s.Directives++
			if failure := s.directive(rest); failure != nil && err == nil {
				err = fmt.Errorf("line %d: %w", number, failure)
			}
		case strings.HasPrefix(bare, "#SBATCH"):
			s.warn("line %d is ignored, as in Slurm: #SBATCH counts only at the start of a line, before the first command", number)
		case bare != "" && bare[0] != '#':
			header = false
		}
	}
	switch {
	case len(text) > MaxScript:
		err = fmt.Errorf("it has more than %d KiB: put it into an image, or on the nodes", MaxScript>>10)
	case !strings.HasPrefix(s.Text, "#!"):
		err = errors.New("its first line must name an interpreter, as in #!/bin/sh")
	}
	return s, err
}

func (s *Script) directive(line string) error {
	words, err := split(line)
	if err == nil {
		words, err = s.read(words, false)
	}
	if len(words) > 0 {
		return fmt.Errorf("%.64q is not an option", words[0])
	}
	return err
}

// split returns the words of a directive, without quotes and its comment.
func split(line string) (words []string, err error) {
	var word strings.Builder
	var quote rune
	begun, escaped := false, false
	for _, c := range strings.TrimSpace(line) {
		switch {
		case escaped:
			escaped = false
			word.WriteRune(c)
		case c == '\\':
			escaped, begun = true, true
		case quote != 0 && c == quote:
			quote = 0
		case quote != 0:
			word.WriteRune(c)
		case c == '"' || c == '\'':
			quote, begun = c, true
		case c == '#' || unicode.IsSpace(c):
			if begun {
				words = append(words, word.String())
			}
			if c == '#' {
				return words, nil
			}
			word.Reset()
			begun = false
		default:
			begun = true
			word.WriteRune(c)
		}
	}
	if quote != 0 {
		return nil, errors.New("a quote is not closed")
	}
	if begun {
		words = append(words, word.String())
	}
	return words, nil
}

// ReadStep reads the arguments of srun. Those that have no effect become warnings.
func ReadStep(args []string) (o Options, command []string, err error) {
	if command, err = o.read(args, true); err == nil && len(command) == 0 {
		err = errors.New("give the program to run")
	}
	return o, command, err
}
