package v1

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/client"
)

// shows describes a route that answers with one T.
func shows[T any](summary string, params ...api.Param) api.Doc {
	return api.Doc{Summary: summary, Params: params, Answers: api.JSON(http.StatusOK, (*T)(nil))}
}

// views describes a route that answers with one T from State.View.
func views[T any](summary string) api.Doc { return shows[T](summary, api.ViewParams()...) }

// lists describes a route that answers with a page of rows.
func lists[T any](summary string, params ...api.Param) api.Doc {
	return shows[client.List[T]](summary, slices.Concat(params, api.PageParams(), api.ViewParams())...)
}

// does describes a write that answers without a body. body is nil if it takes none.
func does(summary string, body any, params ...api.Param) api.Doc {
	return api.Doc{Summary: summary, Params: params, Body: body, Answers: api.NoContent()}
}

// Takes describes a write that takes an In and answers with an Out.
func Takes[In, Out any](summary string, params ...api.Param) api.Doc {
	return api.Doc{Summary: summary, Params: params, Body: (*In)(nil), Answers: api.JSON(http.StatusOK, (*Out)(nil))}
}

// creates describes a write that takes an In and answers with the new Out.
func creates[In, Out any](summary string) api.Doc {
	return api.Doc{Summary: summary, Body: (*In)(nil), Answers: api.JSON(http.StatusCreated, (*Out)(nil))}
}

func flagParam(name, text string) api.Param { return api.Param{Name: name, Type: false, Text: text} }
func textParam(name, text string) api.Param { return api.Param{Name: name, Type: "", Text: text} }

func choiceParam(name, text string, values ...string) api.Param {
	return api.Param{Name: name, Type: "", Text: text, OneOf: values, Required: true}
}

func resumeParam() api.Param {
	return api.Param{Name: "Last-Event-ID", Header: true, Type: "", Text: "Continue after the event with this id."}
}

const useGrants = "Apps and groups need the grant `/apps=read`, everything else `/nodes=read`."

func useHistoryDoc() api.Doc {
	d := shows[client.UseHistory]("Show what the cluster, a node, an app or a group has used",
		choiceParam("of", "The kind of thing.", "cluster", "node", "app", ofGroup),
		textParam("id", "The id of the node, app or group. A group is the sum of its present apps that the user can read."),
		choiceParam("span", "How far to look back.", "hour", "day", "month"))
	d.Details = useGrants
	return d
}

func useNowDoc() api.Doc {
	d := shows[client.UseNow]("Show what each node or app uses now", choiceParam("of", "The kind of thing.", "node", "app"))
	d.Details = useGrants
	return d
}

func streamDoc() api.Doc {
	var grants []string
	for _, t := range topics {
		grants = append(grants, fmt.Sprintf("%s (`%s=%s`)", t.name, t.need.Path, t.need.Action))
	}
	return api.Doc{
		Summary: "Follow changes",
		Details: "The topics, and the grant that each needs: " + strings.Join(grants, ", ") + ".",
		Params: []api.Param{
			{Name: "topics", Type: "", Required: true, Text: "The topics, separated by commas."},
			textParam("app", "Only the tasks of this app."),
			textParam("object", "For the topic events: only those of this object."),
			textParam("show", "For the topic events: all (the default), failures or changes."),
			textParam("since", "The same as Last-Event-ID, for clients that cannot send it."),
			resumeParam(),
		},
		Answers: []api.Answer{{Status: http.StatusOK, Media: "text/event-stream", Body: (*client.Event)(nil), Many: true}},
	}
}

func logsDoc() api.Doc {
	return api.Doc{
		Summary: "Read the logs of several tasks, merged by time",
		Details: fmt.Sprintf("Name at least one app or task, and at most %d logs. The answer has one JSON document on each line. "+
			"With `Accept: text/event-stream` it is a stream of events, which follows the logs.", maxMerged),
		Params: append([]api.Param{
			{Name: "app", Type: []string{}, Text: "The live tasks of this app."},
			{Name: "task", Type: []string{}, Text: "This task."},
			flagParam("ended", "Include the ended tasks of the apps."),
			{Name: "group", Type: []string{}, Text: "A group, for the tasks of all apps and runs in it."},
			{Name: "stream", Type: "", OneOf: []string{"stdout", "stderr", "all"}, Text: "Which logs of each task; stdout by default."},
			{Name: "lines", Type: 0, Text: fmt.Sprintf("Only the last lines, at most %d.", maxLines)},
			textParam("since", "Only lines from this time on, written as for t."),
			textParam("until", "Only lines up to this time. Refused when following."),
			textParam("grep", "Only lines that match this regular expression."),
			flagParam("download", "Answer with a text file."),
			resumeParam(),
		}, api.ViewParams()...),
		Answers: []api.Answer{
			{Status: http.StatusOK, Media: "application/json", Body: (*client.LogEntry)(nil), Many: true},
			{Status: http.StatusOK, Media: "text/event-stream", Body: (*client.LogEntry)(nil), Many: true},
			{Status: http.StatusOK, Media: "text/plain"},
		},
	}
}
