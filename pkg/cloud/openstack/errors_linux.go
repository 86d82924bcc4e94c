package openstack

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/gophercloud/gophercloud/v2"

	"github.com/dcos-go/dcos/pkg/cloud"
	"github.com/dcos-go/dcos/pkg/cloud/account"
)

const forCapacity = "add other flavors or zones to the pool, or another pool"

func (p *project) quote(text string, secrets ...string) string {
	return account.Quote(text, append(p.login.secrets(), secrets...)...)
}

// said returns OpenStack's own words for an error. Its services wrap them in objects of many names.
func (p *project) said(err error, secrets ...string) string {
	var answer gophercloud.ErrUnexpectedResponseCode
	if !errors.As(err, &answer) {
		return p.quote(err.Error(), secrets...)
	}
	var body map[string]struct{ Message string }
	_ = json.Unmarshal(answer.Body, &body) // the words are optional
	words := ""
	for _, inner := range body {
		words = max(words, inner.Message)
	}
	return p.quote(cmp.Or(words, fmt.Sprint("status ", answer.Actual)), secrets...)
}

// explainRead is like explain for a call that changes nothing, whatever has become of it.
func (p *project) explainRead(act string, err error) *cloud.Error {
	e := p.explain(act, err)
	e.Kind = cmp.Or(e.Kind, cloud.Unreachable)
	return e
}

func (p *project) explainLogin(err error) *cloud.Error {
	e := p.explainRead("the login", err)
	if e.Kind == cloud.Invalid || e.Kind == cloud.Permission {
		return cloud.Errorf(cloud.Login, "OpenStack refuses the login (%s): check the identity service's address, and the login's user and project", p.said(err))
	}
	return e
}

// explain turns the SDK's error into a refusal. act completes "OpenStack refuses".
func (p *project) explain(act string, err error, secrets ...string) *cloud.Error {
	var answer gophercloud.ErrUnexpectedResponseCode
	words, call := p.said(err, secrets...), strings.Replace(act, "to ", "the request to ", 1)
	switch unsent := account.Unsent(err); {
	case unsent != nil:
		return cloud.Errorf(cloud.Unreachable, "OpenStack cannot be reached (%s): check the pool's endpoint and ca, and the masters' way to it", p.quote(unsent.Error()))
	case errors.Is(err, context.DeadlineExceeded):
		return cloud.Errorf(cloud.Unsure, "OpenStack has not answered %s in time: check the masters' way to it", call)
	case !errors.As(err, &answer):
		return cloud.Errorf(cloud.Unsure, "OpenStack gives no usable answer to %s (%s): check the pool's endpoint and region", call, words)
	}
	kind, next := p.classify(&answer)
	return cloud.Errorf(kind, "OpenStack refuses %s (%s): %s", act, words, next)
}

// classify returns the kind of an answer, and the next step.
func (p *project) classify(answer *gophercloud.ErrUnexpectedResponseCode) (cloud.Kind, string) {
	const later = "it is tried again later"
	has := func(words string) bool { return strings.Contains(strings.ToLower(string(answer.Body)), words) }
	switch status := answer.Actual; {
	case status == http.StatusUnauthorized && p.pool.Provider.Secret != "":
		return cloud.Login, "store a valid login in the secret " + p.pool.Provider.Secret
	case status == http.StatusUnauthorized:
		return cloud.Login, "correct the masters' login, or name a secret in the pool"
	case status < http.StatusBadRequest:
		return cloud.Unsure, "check the pool's endpoint, and the addresses in the catalog"
	case status == http.StatusRequestTimeout || status >= http.StatusInternalServerError:
		return cloud.Unsure, later
	case has("quota"), has("maximum number of"), has("limit exceeded") && status == http.StatusForbidden:
		return cloud.Quota, "ask for a higher quota, or lower the pool's max"
	case status == http.StatusTooManyRequests, status == http.StatusRequestEntityTooLarge:
		return cloud.Throttled, later
	case status == http.StatusForbidden:
		return cloud.Permission, "give the login the role member in the project"
	case has("is locked"):
		return cloud.Permission, "unlock the server"
	case has("availability zone is not available"), has("no valid host"), has("no more ip addresses"), has("no more fixed ip"):
		return cloud.Capacity, forCapacity
	case has("multiple possible networks"):
		return cloud.Invalid, "name the networks in the pool's file"
	}
	return cloud.Invalid, "correct it at OpenStack, or in the pool's file"
}
