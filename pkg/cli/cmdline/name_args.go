package cmdline

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// nameUse says how a command that sends an id to the cluster takes a name for it.
type nameUse struct {
	flag string // holds the name; "" means the first argument
	jobs bool   // it must be a job
	// fullOnly is for commands that remove, and for Marathon's, with which scripts ask whether an id
	// exists. Their error names the id that may be meant.
	fullOnly bool
	// filters means that the cluster answers an unknown name with an empty list.
	filters bool
	// task, if set, returns what to send for a task.
	task func(client.Task) string
	// has, if set, reports whether the command has an answer for the name as it is, such as that of a
	// node or of a removed app. That comes before the end of an id.
	has func(ctx context.Context, api *client.Client, name string) bool
}

// nameUseOf returns false for commands that take no such name, or call resolve themselves.
func nameUseOf(cmd *cobra.Command) (nameUse, bool) {
	command := strings.TrimPrefix(cmd.CommandPath(), "dcos ")
	switch command {
	case "why":
		return nameUse{has: hasWhy, task: func(k client.Task) string { return k.App }}, true
	case "export", "rightsize":
		return nameUse{has: IsGroup}, true
	case "timeline":
		return nameUse{has: hasPast, filters: !cmd.Flags().Changed("follow"), task: func(k client.Task) string { return string(dcos.TaskID(k.ID).Row()) }}, true
	case "events":
		return nameUse{flag: "of", has: hasPast, filters: true}, true
	case "report", "marathon deployment list", "marathon group history":
		return nameUse{has: hasPast, filters: !cmd.Flags().Changed("month")}, true
	case "backup set", "backup now", "backup list":
		return nameUse{has: hasBackups, filters: command == "backup list"}, true
	case "run":
		return nameUse{flag: "like"}, true
	case "whatif":
		return nameUse{flag: "scale"}, true
	case "app remove", "backup stop", "backup forget", "backup restore":
		return nameUse{fullOnly: true}, true
	}
	if strings.HasPrefix(command, "job ") {
		return nameUse{jobs: true, fullOnly: cmd.Name() == "remove"}, strings.Contains(cmd.Use, "JOB")
	}
	return nameUse{fullOnly: true}, strings.HasPrefix(command, "marathon ") && cmd.Name() != "add"
}

// withFullNames runs the body of a command with full ids in the place of the names that it was given.
func withFullNames(cmd *cobra.Command, api *client.Client, args []string, body clientFunc) (err error) {
	ctx := cmd.Context()
	switch use, ok := nameUseOf(cmd); {
	case use.flag != "":
		err = use.expandFlag(ctx, api, cmd.Flag(use.flag).Value)
	case !ok || len(args) == 0:
	case use.fullOnly:
		if err = body(ctx, api, args); IsNotFound(err) {
			if id, other := use.expand(ctx, api, args[0]); other == nil && id != args[0] {
				return Explanation{What: Explain(err).What, Next: "the full id, if you mean " + id, Err: err}
			}
		}
		return err
	default:
		args = slices.Clone(args)
		args[0], err = use.expand(ctx, api, args[0])
	}
	if err != nil {
		return err
	}
	return body(ctx, api, args)
}

// expandFlag expands a flag's NAME, or each NAME=VALUE of one that can be repeated.
func (u nameUse) expandFlag(ctx context.Context, api *client.Client, flag pflag.Value) error {
	list, repeated := flag.(pflag.SliceValue)
	if !repeated {
		id, err := u.expand(ctx, api, flag.String())
		if err != nil {
			return err
		}
		return flag.Set(id)
	}
	values := list.GetSlice()
	for i, value := range values {
		name, _, _ := strings.Cut(value, "=")
		id, err := u.expand(ctx, api, name)
		if err != nil {
			return err
		}
		values[i] = id + value[len(name):]
	}
	return list.Replace(values)
}

// expand returns the id that a name stands for, or else the name, for the command to judge.
func (u nameUse) expand(ctx context.Context, api *client.Client, name string) (string, error) {
	if name == "" || strings.Contains(name, "://") || strings.HasPrefix(name, "/") && !u.filters {
		return name, nil
	}
	rows, jobs, err := knownNames(ctx, api)
	if errors.Is(err, dcos.ErrDenied) { // the command may need other grants
		return name, nil
	}
	if err != nil {
		return "", err
	}
	found := Candidates(name, rows, jobs)
	if u.jobs {
		found = EndingIn(jobs, strings.ReplaceAll(name, ".", "/"))
	}
	switch {
	case slices.Contains(found, AppName(name)), u.has != nil && u.has(ctx, api, name):
		return name, nil
	case len(found) > 1:
		return "", Ambiguous(name, found)
	case len(found) == 1 && u.jobs:
		id, err := dcos.ParseJobID(found[0])
		return string(id), err
	case len(found) == 1:
		return found[0], nil
	case u.task == nil && !u.filters:
		return name, nil
	}
	n, err := resolveTask(ctx, api, name)
	if err == nil && n.Kind == NamesTask && u.task != nil {
		return u.task(n.Tasks[0]), nil
	}
	if IsNotFound(err) && !u.filters {
		return name, nil
	}
	return name, err
}

// IsGroup reports whether the user can read a group of that name.
func IsGroup(ctx context.Context, api *client.Client, name string) bool {
	_, err := api.Group(ctx, AppName(name))
	return err == nil
}

func hasWhy(ctx context.Context, api *client.Client, name string) bool {
	if _, err := WhyAppOrFramework(ctx, api, name); !IsNotFound(err) && !errors.Is(err, dcos.ErrInvalid) && !errors.Is(err, dcos.ErrDenied) {
		return true
	}
	_, ok := WhyPoolOrNode(ctx, api, name)
	return ok
}

func hasPast(ctx context.Context, api *client.Client, name string) bool {
	page, err := api.Events(ctx, client.Query{Object: name, Show: client.ShowAll, Limit: 1})
	return err == nil && len(page.Items) > 0 || IsGroup(ctx, api, name) || hasWhy(ctx, api, name)
}

func hasBackups(ctx context.Context, api *client.Client, name string) bool {
	all, err := client.All(ctx, api.Backups, client.Query{})
	return err != nil || slices.ContainsFunc(all, func(s client.BackupSeries) bool { return s.Of == AppName(name) })
}
