package endpoint

import (
	"net/http"
	"slices"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/client"
)

// Shows describes a route that answers with one T.
func Shows[T any](summary string, params ...api.Param) api.Doc {
	return api.Doc{Summary: summary, Params: params, Answers: api.JSON(http.StatusOK, (*T)(nil))}
}

// Views describes a route that answers with one T from State.View.
func Views[T any](summary string) api.Doc { return Shows[T](summary, api.ViewParams()...) }

// Lists describes a route that answers with a page of rows.
func Lists[T any](summary string, params ...api.Param) api.Doc {
	return Shows[client.List[T]](summary, slices.Concat(params, api.PageParams(), api.ViewParams())...)
}

// Does describes a write that answers without a body. body is nil if it takes none.
func Does(summary string, body any, params ...api.Param) api.Doc {
	return api.Doc{Summary: summary, Params: params, Body: body, Answers: api.NoContent()}
}

// Takes describes a write that takes an In and answers with an Out.
func Takes[In, Out any](summary string, params ...api.Param) api.Doc {
	return api.Doc{Summary: summary, Params: params, Body: (*In)(nil), Answers: api.JSON(http.StatusOK, (*Out)(nil))}
}

// Creates describes a write that takes an In and answers with the new Out.
func Creates[In, Out any](summary string) api.Doc {
	return api.Doc{Summary: summary, Body: (*In)(nil), Answers: api.JSON(http.StatusCreated, (*Out)(nil))}
}

// FlagParam describes a parameter that is true or false.
func FlagParam(name, text string) api.Param { return api.Param{Name: name, Type: false, Text: text} }

// TextParam describes a parameter that takes any text.
func TextParam(name, text string) api.Param { return api.Param{Name: name, Type: "", Text: text} }

// ChoiceParam describes a required parameter with a few values.
func ChoiceParam(name, text string, values ...string) api.Param {
	return api.Param{Name: name, Type: "", Text: text, OneOf: values, Required: true}
}

// ResumeParam describes the header that resumes a stream.
func ResumeParam() api.Param {
	return api.Param{Name: "Last-Event-ID", Header: true, Type: "", Text: "Continue after the event with this id."}
}
