package aws

import (
	"context"
	"errors"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws/retry"
	"github.com/aws/smithy-go"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"github.com/dcos-go/dcos/pkg/cloud"
	"github.com/dcos-go/dcos/pkg/cloud/account"
)

// code returns the name that AWS has given an error, or "" if it has not answered with one.
func code(err error) string {
	if said := smithy.APIError(nil); errors.As(err, &said) && said.ErrorCode() != "UnknownError" {
		return said.ErrorCode()
	}
	return ""
}

// explain turns the SDK's error into a refusal. The action is named as in an IAM policy.
func (s *session) explain(action string, err error, secrets ...string) *cloud.Error {
	secrets = append(secrets, s.secrets...)
	var (
		own    *cloud.Error
		said   smithy.APIError
		answer *smithyhttp.ResponseError
	)
	switch unsent := account.Unsent(err); {
	case errors.As(err, &own):
		return own
	case unsent != nil:
		return cloud.Errorf(cloud.Unreachable, "AWS cannot be reached (%s): check the pool's region, endpoint and ca, and the masters' way out", account.Quote(unsent.Error()))
	case errors.Is(err, context.DeadlineExceeded):
		return cloud.Errorf(cloud.Unsure, "AWS has not answered %s in time: check the masters' way out", action)
	case !errors.As(err, &answer) || answer.HTTPStatusCode() == 0:
		return cloud.Errorf(cloud.Unsure, "AWS has not answered %s (%s): check the masters' way out", action, account.Quote(cause(err).Error(), secrets...))
	case code(err) == "" && answer.HTTPStatusCode() >= http.StatusInternalServerError:
		return cloud.Errorf(cloud.Unsure, "AWS has failed at %s (status %d): it is tried again later", action, answer.HTTPStatusCode())
	case code(err) == "" || !errors.As(err, &said):
		return cloud.Errorf(cloud.Unsure, "the answer to %s cannot be read (status %d): check the pool's endpoint", action, answer.HTTPStatusCode())
	}
	kind, next := s.classify(said.ErrorCode(), answer.HTTPStatusCode())
	words := said.ErrorCode()
	// What AWS says about a wrong signature repeats the request.
	if kind != cloud.Login && kind != cloud.Permission {
		words += ": " + said.ErrorMessage()
	}
	if denied := deniedAction(said.ErrorMessage()); kind == cloud.Permission && denied != "" {
		action = denied
	}
	return cloud.Errorf(kind, "AWS refuses %s (%s): %s", action, account.Quote(words, secrets...), next)
}

func cause(err error) error {
	for errors.Unwrap(err) != nil {
		err = errors.Unwrap(err)
	}
	return err
}

// deniedAction returns the permission that a refusal misses. It need not be that of the call.
func deniedAction(message string) string {
	if found := regexp.MustCompile(`not authorized to perform: (\w{1,40}:\w{1,80})`).FindStringSubmatch(message); found != nil {
		return found[1]
	}
	return ""
}

const (
	forQuota    = "ask for more in Service Quotas, or lower the pool's max"
	forCapacity = "add other types or zones to the pool, or another pool"
)

// classify returns the kind of an error code, and the next step.
func (s *session) classify(code string, status int) (cloud.Kind, string) {
	is := func(codes ...string) bool { return slices.Contains(codes, code) }
	_, throttled := retry.DefaultThrottleErrorCodes[code]
	switch {
	case throttled, is("ResourceContention", "ScalingActivityInProgress"), status == http.StatusTooManyRequests:
		return cloud.Throttled, "it is tried again later"
	case is("RequestExpired", "RequestTimeTooSkewed"):
		return cloud.Login, "correct the masters' clocks, or renew a temporary login"
	case is("AuthFailure", "InvalidClientTokenId", "SignatureDoesNotMatch", "IncompleteSignature", "ExpiredToken", "MissingAuthenticationToken"):
		if path := s.pool.Provider.Secret; path != "" {
			return cloud.Login, "store valid keys in the secret " + path
		}
		return cloud.Login, "give the masters a valid login, or name a secret in the pool"
	case is("UnauthorizedOperation", "AccessDenied", "AccessDeniedException"):
		return cloud.Permission, "allow it in the login's IAM policy"
	case is("AuthFailure.ServiceLinkedRoleCreationNotPermitted"):
		return cloud.Permission, "run once: aws iam create-service-linked-role --aws-service-name spot.amazonaws.com"
	case is("OptInRequired", "PendingVerification", "Blocked"):
		return cloud.Permission, "see in the console of AWS whether the account may use the region and the image"
	case strings.HasPrefix(code, "Idempotent"):
		return cloud.Unsure, "an earlier call has started the machine, and it is looked for"
	case is("SpotMaxPriceTooLow"):
		return cloud.Capacity, "raise the type's pricePerHour, or " + forCapacity
	case is("InsufficientFreeAddressesInSubnet"):
		return cloud.Capacity, "give the zone a larger subnet"
	case strings.HasPrefix(code, "Insufficient"), is("Unsupported", "UnfulfillableCapacity"):
		return cloud.Capacity, forCapacity
	case strings.HasSuffix(code, "LimitExceeded"), strings.HasSuffix(code, "CountExceeded"):
		return cloud.Quota, forQuota
	case is("OperationNotPermitted"):
		return cloud.Permission, "lift the protection that AWS names"
	case status >= http.StatusBadRequest && status < http.StatusInternalServerError:
		return cloud.Invalid, "correct it at AWS, or in the pool's file"
	}
	return cloud.Unsure, "it is tried again later"
}

// explainActivity turns the message of a group's failed launch, which has no code, into a refusal.
func (g *group) explainActivity(message string) *cloud.Error {
	has := func(parts ...string) bool {
		return slices.ContainsFunc(parts, func(p string) bool { return strings.Contains(strings.ToLower(message), p) })
	}
	kind, next := cloud.Invalid, "correct the group or its launch template"
	switch {
	case has("vcpu limit", "quota", "limitexceeded", "count exceeded", "countexceeded"):
		kind, next = cloud.Quota, forQuota
	case has("capacity", "spot request price", "free addresses", "not supported in your requested availability zone"):
		kind, next = cloud.Capacity, "add zones to the group, or another pool"
	case has("not authorized", "access denied"):
		kind, next = cloud.Permission, "allow it for the group's service-linked role"
	}
	return cloud.Errorf(kind, "the group %s cannot start a machine (%s): %s", g.spec.Group, account.Quote(message), next)
}
