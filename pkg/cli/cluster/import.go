package cluster

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/cli/move"
	"github.com/dcos-go/dcos/pkg/cli/workloads"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/english"
)

// What an import writes beside the definitions. apply reads neither.
const (
	heldFolder    = ".held"
	decisionsFile = "DECISIONS.txt"
)

// importing holds the flags of dcos import.
type importing struct {
	from                            move.Source
	passwordFile, tokenFile, caFile string
	dir, group                      string
	force                           bool
}

// imported is what dcos import prints as JSON.
type imported struct {
	Folder    string          `json:"folder"`
	DryRun    bool            `json:"dryRun"`
	Ready     []string        `json:"ready"`
	Held      []string        `json:"held"`
	Decisions []move.Decision `json:"decisions"`
}

// ImportCommand returns `dcos import`.
func ImportCommand(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "import URL [FOLDER]", Short: "Convert the definitions of a Marathon or DC/OS cluster to files for dcos apply", GroupID: "use", Args: cmdline.RangeArgs(1, 2),
		Long: "Read the apps, pods, groups and jobs of a running Marathon or DC/OS, write them to a folder for dcos apply, and list\n" +
			"what needs a decision. It changes no cluster, and sends only the login that its flags name. The default folder is imported.",
		Example: "  dcos import http://marathon.example.com:8080 old/\n" +
			"  dcos import https://dcos.example.com old/ --username ann --ca-certs dcos-ca.crt",
		ValidArgsFunction: cobra.FixedCompletions(nil, cobra.ShellCompDirectiveFilterDirs),
	}
	i, f := &importing{}, c.Flags()
	f.StringVarP(&i.dir, "output", "o", "imported", "the `folder` to write, in place of FOLDER")
	f.StringVar(&i.group, "group", "/", "read only what is in this `group`")
	f.StringVar(&i.from.User, "username", "", "user of DC/OS, or of Marathon's basic authentication")
	f.StringVar(&i.passwordFile, "password-file", "", "file that holds the password; - reads standard input")
	f.StringVar(&i.tokenFile, "token-file", "", "file that holds a token of DC/OS; - reads standard input")
	f.StringVar(&i.caFile, "ca-certs", "", "file with the CA certificates to trust")
	f.BoolVar(&i.from.Insecure, "insecure", false, "trust any certificate")
	f.StringVar(&i.from.Jobs, "metronome", "", "the `URL` of a Metronome outside DC/OS; it gets the same login")
	f.BoolVar(&i.force, "force", false, "overwrite files that have other contents")
	c.MarkFlagsMutuallyExclusive("username", "token-file")
	c.MarkFlagsMutuallyExclusive("ca-certs", "insecure")
	dry, asJSON := cmdline.DryRunFlag(c), cmdline.JSONFlag(c)
	c.RunE = func(c *cobra.Command, args []string) error {
		if i.from.URL = args[0]; len(args) > 1 && f.Changed("output") {
			return cmdline.Usagef("give the folder once: either FOLDER or --output")
		} else if len(args) > 1 {
			i.dir = args[1]
		}
		return i.run(c.Context(), e, *dry, *asJSON)
	}
	return c
}

func (i *importing) run(ctx context.Context, e *cmdline.Env, dry, asJSON bool) error {
	if err := i.readLogin(ctx, e); err != nil {
		return err
	}
	all, err := move.Fetch(ctx, i.from)
	if err != nil {
		return err
	}
	r := move.Convert(all, i.group, dcos.TimeOf(time.Now()))
	text := decisionsText(r.Decisions)
	switch {
	case len(r.Ready)+len(r.Held) == 0:
		fmt.Fprintf(e.Err, "There is nothing to import in the group %s\n", cmdline.Printable(i.group))
	case dry:
		fmt.Fprintf(e.Err, "Would write %s to %s, and hold back %d\n", english.Count(len(r.Ready), "file"), i.dir, len(r.Held))
	default:
		if err := i.write(e, r, text); err != nil {
			return err
		}
		defer fmt.Fprintf(e.Err, "Next: dcos diff %s\n", i.dir)
	}
	if asJSON {
		return cmdline.PrintJSON(e, imported{i.dir, dry, origins(r.Ready), origins(r.Held), append([]move.Decision{}, r.Decisions...)})
	}
	_, err = fmt.Fprint(e.Out, text)
	return err
}

// readLogin reads the files that the flags name. It looks at no variable and no profile: those
// hold the login of another cluster.
func (i *importing) readLogin(ctx context.Context, e *cmdline.Env) (err error) {
	read := func(name string) string {
		var text []byte
		if name != "" && err == nil {
			text, err = cmdline.ReadFileOrStdin(e, name)
		}
		return string(text)
	}
	i.from.Token, i.from.Password = strings.TrimSpace(read(i.tokenFile)), strings.TrimRight(read(i.passwordFile), "\r\n")
	if i.caFile != "" {
		i.from.CA = []byte(read(i.caFile))
	}
	switch asks := i.from.User != "" && i.passwordFile == ""; {
	case err != nil:
	case i.from.User == "" && i.passwordFile != "":
		err = cmdline.Usagef("--password-file needs --username")
	case asks && !e.TTY:
		err = cmdline.Usagef("the password is missing: use --password-file FILE, or - for standard input")
	case asks:
		i.from.Password, err = cmdline.AskPassword(ctx, e, "Password of "+i.from.User+" in the old cluster: ")
	}
	return err
}

// write writes the folder. A new one is its user's alone: definitions may hold passwords.
func (i *importing) write(e *cmdline.Env, r move.Result, decisions string) error {
	files := map[string][]byte{decisionsFile: []byte(decisions)}
	if err := workloads.AddDocuments(files, "", r.Ready); err != nil {
		return err
	}
	if err := workloads.AddDocuments(files, heldFolder, r.Held); err != nil {
		return err
	}
	if err := os.MkdirAll(i.dir, 0o700); err != nil {
		return cmdline.FileError(err)
	}
	if err := workloads.WriteFiles(i.dir, files, i.force); err != nil {
		return err
	}
	fmt.Fprintf(e.Err, "Wrote %s to %s\n", english.Count(len(r.Ready), "definition"), i.dir)
	if len(r.Held) > 0 {
		fmt.Fprintf(e.Err, "Held back %s in %s, which apply does not read\n", english.Count(len(r.Held), "definition"), filepath.Join(i.dir, heldFolder))
	}
	return nil
}

func decisionsText(all []move.Decision) string {
	var b strings.Builder
	for n, d := range all {
		if n == 0 || d.Topic != all[n-1].Topic {
			fmt.Fprintf(&b, "\n%s\n", d.Topic.Advice())
		}
		fmt.Fprintf(&b, "  %s\n", cmdline.OneLine(strings.TrimPrefix(d.ID+": "+d.Text, ": ")))
	}
	if len(all) == 0 {
		return "Nothing needs a decision\n"
	}
	return b.String()[1:]
}

func origins(docs []client.Document) []string {
	ids := []string{}
	for _, d := range docs {
		ids = append(ids, d.Origin)
	}
	return ids
}
