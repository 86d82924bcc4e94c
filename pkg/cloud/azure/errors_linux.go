package azure

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"strings"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/runtime"
	"github.com/Azure/azure-sdk-for-go/sdk/azidentity"

	"github.com/dcos-go/dcos/pkg/cloud"
	"github.com/dcos-go/dcos/pkg/cloud/account"
)

// The calls, named as in a role.
const (
	readSet       = "Microsoft.Compute/virtualMachineScaleSets/read"
	writeSet      = "Microsoft.Compute/virtualMachineScaleSets/write"
	deleteMembers = "Microsoft.Compute/virtualMachineScaleSets/delete/action"
	readUniform   = "Microsoft.Compute/virtualMachineScaleSets/virtualMachines/read"
	readFlexible  = "Microsoft.Compute/virtualMachines/read"
	readSKUs      = "Microsoft.Compute/skus/read"
	readSizes     = "Microsoft.Compute/locations/vmSizes/read"

	readUniformNICs  = "Microsoft.Compute/virtualMachineScaleSets/networkInterfaces/read"
	readFlexibleNICs = "Microsoft.Network/networkInterfaces/read"
)

func (s *scaleSet) quote(text string) string { return account.Quote(text, s.secrets...) }

// code returns the name that Azure has given an error, or "".
func code(err error) string {
	if answer := (*azcore.ResponseError)(nil); errors.As(err, &answer) {
		return answer.ErrorCode
	}
	return ""
}

// explainRead is like explain for a call that changes nothing, whatever has become of it.
func (s *scaleSet) explainRead(action string, err error) *cloud.Error {
	e := s.explain(action, err)
	return &cloud.Error{Kind: cmp.Or(e.Kind, cloud.Unreachable), Words: e.Words}
}

// explain turns the SDK's error into a refusal.
func (s *scaleSet) explain(action string, err error) *cloud.Error {
	var (
		own    *cloud.Error
		answer *azcore.ResponseError
	)
	switch unsent := account.Unsent(err); {
	case errors.As(err, &own):
		return own
	case unsent != nil:
		return cloud.Errorf(cloud.Unreachable, "Azure cannot be reached (%s): check the pool's endpoint and ca, and the masters' way out", s.quote(unsent.Error()))
	case errors.Is(err, context.DeadlineExceeded):
		return cloud.Errorf(cloud.Unsure, "Azure has not answered %s in time: check the masters' way out", action)
	case !errors.As(err, &answer):
		return cloud.Errorf(cloud.Unsure, "Azure's answer to %s cannot be read (%s): check the pool's endpoint, and the masters' way out", action, s.quote(err.Error()))
	}
	var body struct{ Error struct{ Message string } }
	payload(answer.RawResponse, &body)
	kind, next := s.classify(answer.ErrorCode, body.Error.Message, answer.StatusCode)
	words := cmp.Or(answer.ErrorCode, fmt.Sprint("status ", answer.StatusCode))
	// Growing also needs permissions on the subnet and the image, which come late in a long message.
	if denied := regexp.MustCompile(`action(?:\(s\))? '([\w./,]{1,200})'`).FindAllStringSubmatch(body.Error.Message, -1); kind == cloud.Permission && denied != nil {
		action = denied[len(denied)-1][1]
	} else if body.Error.Message != "" {
		words += ": " + body.Error.Message
	}
	return cloud.Errorf(kind, "Azure refuses %s (%s): %s", action, s.quote(words), next)
}

// payload decodes as much of an answer as it can.
func payload(r *http.Response, into any) {
	if r == nil {
		return
	}
	if body, err := runtime.Payload(r); err == nil {
		_ = json.Unmarshal(body, into) // the words are optional
	}
}

// classify returns the kind of an error, and the next step. The status is 0 for the failure of an
// operation that Azure had accepted.
func (s *scaleSet) classify(code, message string, status int) (cloud.Kind, string) {
	const later = "it is tried again later"
	switch {
	case status == http.StatusTooManyRequests, status == http.StatusPreconditionFailed:
		return cloud.Throttled, later
	case status == http.StatusUnauthorized:
		return cloud.Login, "check that the login is of the subscription's tenant, and the pool's audience"
	case code == "RequestDisallowedByPolicy", code == "ScopeLocked", strings.Contains(code, "DisabledSubscription"):
		return cloud.Permission, "ask the owner of the subscription"
	case status == http.StatusForbidden:
		return cloud.Permission, "allow it in the login's role"
	case strings.Contains(code, "Quota"), code == "OperationNotAllowed" && strings.Contains(strings.ToLower(message), "quota"):
		return cloud.Quota, "ask Azure for a higher quota, or lower the pool's max"
	case strings.Contains(code, "Allocation"), code == "SkuNotAvailable":
		return cloud.Capacity, "add a pool with another size or other zones"
	case code == "SubnetIsFull":
		return cloud.Capacity, "give the scale set a larger subnet"
	case strings.Contains(code, "ApiVersion"), code == "NoRegisteredProviderFound", code == "InvalidResourceType":
		return cloud.Invalid, "set the pool's apiVersion to one that this cloud has"
	case status == http.StatusConflict && (strings.Contains(code, "Conflict") || strings.Contains(code, "Operation")):
		return cloud.Throttled, later
	case status == 0, status >= http.StatusBadRequest && status < http.StatusInternalServerError && status != http.StatusRequestTimeout:
		return cloud.Invalid, "correct it at Azure, or in the pool's file"
	}
	return cloud.Unsure, later
}

// explainLogin turns the error of a credential into a refusal.
func (s *scaleSet) explainLogin(err error) *cloud.Error {
	var failed *azidentity.AuthenticationFailedError
	switch {
	case !errors.As(err, &failed) && s.pool.Provider.Secret == "":
		return cloud.Errorf(cloud.Login, "the leader has no login to Azure: give the masters a managed identity, or name a secret in the pool")
	case failed == nil || failed.RawResponse == nil:
		words, _, _ := strings.Cut(err.Error(), "To troubleshoot")
		return cloud.Errorf(cloud.Unreachable, "the login to Azure gets no answer (%s): check the pool's authority and ca, and the masters' way out", s.quote(words))
	}
	var body struct {
		Description string `json:"error_description"`
	}
	payload(failed.RawResponse, &body)
	words, _, _ := strings.Cut(cmp.Or(body.Description, fmt.Sprint("status ", failed.RawResponse.StatusCode)), "Trace ID")
	if status := failed.RawResponse.StatusCode; status == http.StatusTooManyRequests || status >= http.StatusInternalServerError {
		return cloud.Errorf(cloud.Throttled, "the login to Azure fails (%s): it is tried again later", s.quote(words))
	}
	return s.refusedLogin(words)
}

func (s *scaleSet) refusedLogin(why string) *cloud.Error {
	next := "correct the masters' login, or name a secret in the pool"
	if path := s.pool.Provider.Secret; path != "" {
		next = "store a valid login in the secret " + path
	}
	return cloud.Errorf(cloud.Login, "Azure refuses the login (%s): %s", s.quote(why), next)
}
