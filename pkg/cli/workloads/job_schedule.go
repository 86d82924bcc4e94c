package workloads

import (
	"context"
	"encoding/json"
	"fmt"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/manifest"
)

func jobSchedule(e *cmdline.Env) *cobra.Command {
	return cmdline.CommandGroup("schedule", "Manage the schedule of a job", "",
		schedulePut(e, "add", "Give a job a schedule"), schedulePut(e, "update", "Change the schedule of a job"),
		scheduleSwitch(e, "enable", "Let the schedule of a job start runs again"), scheduleSwitch(e, "disable", "Keep the schedule of a job from starting runs"),
		scheduleRemove(e), cmdline.WithAtFlag(scheduleShow(e)))
}

type putSchedule = func(*client.Client) (client.Schedule, error)

// nextOf says when a schedule starts a run next.
func nextOf(s client.Schedule) string {
	if !s.Enabled {
		return "its schedule is disabled"
	}
	return "it runs next at " + s.NextRunAt
}

// scheduleOf returns the schedule of a job.
func scheduleOf(ctx context.Context, api *client.Client, job string) (client.Schedule, error) {
	all, err := api.Schedules(ctx, job)
	switch {
	case err != nil:
		return client.Schedule{}, jobError(job, err)
	case len(all) == 0:
		return client.Schedule{}, cmdline.NotFound("job "+job+" has no schedule", "dcos job schedule add "+job+" --cron '0 3 * * *'")
	}
	return all[0], nil
}

func schedulePut(e *cmdline.Env, verb, short string) *cobra.Command {
	c := &cobra.Command{
		Use: verb + " JOB [FILE]", Short: short, Args: cmdline.RangeArgs(1, 2), ValidArgsFunction: cmdline.Complete(e, jobNames),
		Long:    short + ", from a JSON or YAML file, from standard input, or from the flags.",
		Example: fmt.Sprintf("  dcos job schedule %s shop.nightly --cron '30 2 * * *' --timezone Europe/Berlin\n  dcos job schedule %[1]s shop.nightly schedule.json", verb),
	}
	given := map[string]*string{
		"cron":     c.Flags().String("cron", "", "minute, hour, day of the month, month and day of the week, as in '0 3 * * *'"),
		"timezone": c.Flags().String("timezone", "", "the time zone, such as Europe/Berlin; a new schedule has UTC"),
	}
	return jobWrite(e, c, func(ctx context.Context, api *client.Client, args []string) (_ putSchedule, err error) {
		var old client.Schedule
		if verb == "update" {
			if old, err = scheduleOf(ctx, api, args[0]); err != nil {
				return nil, err
			}
		}
		doc, err := scheduleDocument(e, old, given, args[1:])
		return func(api *client.Client) (s client.Schedule, err error) {
			if verb == "update" {
				s, err = api.UpdateSchedule(ctx, args[0], old.ID, doc.JSON)
			} else {
				s, err = api.AddSchedule(ctx, args[0], doc.JSON)
			}
			return s, jobError(args[0], inFile(doc, err))
		}, err
	}, func(s client.Schedule) string { return fmt.Sprintf("The job has the schedule %s; %s", s.ID, nextOf(s)) })
}

// scheduleDocument returns the schedule in a file, or old with the fields that flags give.
func scheduleDocument(e *cmdline.Env, old client.Schedule, given map[string]*string, file []string) (doc manifest.Document, err error) {
	fields := map[string]any{}
	for name, value := range given {
		if *value != "" {
			fields[name] = *value
		}
	}
	switch {
	case len(fields) == 0:
		return readJob(e, file)
	case len(file) > 0:
		return doc, cmdline.Usagef("give the schedule either in a file or by --cron and --timezone")
	case old.ID == "":
		doc.JSON, err = json.Marshal(fields)
		return doc, err
	}
	for name, to := range map[string]*string{"cron": &old.Cron, "timezone": &old.Timezone} {
		if *given[name] != "" {
			*to = *given[name]
		}
	}
	doc.JSON, err = json.Marshal(old)
	return doc, err
}

func scheduleSwitch(e *cmdline.Env, verb, short string) *cobra.Command {
	c := &cobra.Command{Use: verb + " JOB", Short: short, Args: cmdline.ExactArgs(1), ValidArgsFunction: cmdline.Complete(e, jobNames)}
	return jobWrite(e, c, func(ctx context.Context, api *client.Client, args []string) (putSchedule, error) {
		s, err := scheduleOf(ctx, api, args[0])
		if err != nil {
			return nil, err
		}
		s.Enabled = verb == "enable"
		doc, err := json.Marshal(s)
		return func(api *client.Client) (client.Schedule, error) { return api.UpdateSchedule(ctx, args[0], s.ID, doc) }, err
	}, func(s client.Schedule) string { return "Changed the job; " + nextOf(s) })
}

func scheduleRemove(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{Use: "remove JOB [SCHEDULE]", Short: "Remove the schedule of a job", Args: cmdline.RangeArgs(1, 2), ValidArgsFunction: cmdline.Complete(e, jobNames)}
	return jobWrite(e, c, func(ctx context.Context, api *client.Client, args []string) (putSchedule, error) {
		s, err := scheduleOf(ctx, api, args[0])
		if len(args) > 1 {
			s.ID = args[1]
		}
		return func(api *client.Client) (client.Schedule, error) {
			return s, jobError(args[0], api.RemoveSchedule(ctx, args[0], s.ID))
		}, err
	}, func(s client.Schedule) string {
		return fmt.Sprintf("Removed the schedule %s: %q in %s", s.ID, s.Cron, s.Timezone)
	})
}

func scheduleShow(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{Use: "show JOB", Short: "Show the schedule of a job", Args: cmdline.ExactArgs(1), ValidArgsFunction: cmdline.Complete(e, jobNames)}
	asJSON := cmdline.JSONFlag(c)
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		all, err := api.Schedules(ctx, args[0])
		if err != nil {
			return jobError(args[0], err)
		}
		t := cmdline.NewTable("ID", "CRON", "ENABLED", "NEXT RUN", "CONCURRENCY POLICY", "TIME ZONE")
		for _, s := range all {
			t.Add(s.ID, s.Cron, strconv.FormatBool(s.Enabled), s.NextRunAt, s.ConcurrencyPolicy, s.Timezone)
		}
		return cmdline.PrintRows(e, *asJSON, all, t, "the job has no schedule")
	})
	return c
}
