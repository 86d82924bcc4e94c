package auth

import (
	"crypto/subtle"
	"encoding/base64"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// servicePrefix begins a token of the form service:ID:PASSWORD. It is valid while the service
// is installed, and allows only reading the metrics.
const servicePrefix = "service:"

func isServiceToken(token string) bool { return strings.HasPrefix(token, servicePrefix) }

// services is what a state has besides Users.
type services interface {
	Service(id dcos.AppID) (*dcos.Service, bool)
}

func servicePrincipal(keys *ClusterKeys, users Users, token string) (Principal, error) {
	all, ok := users.(services)
	if !ok || len(token) > maxBearer {
		return Principal{}, errBearer
	}
	id, password, _ := strings.Cut(strings.TrimPrefix(token, servicePrefix), ":")
	s, ok := all.Service(dcos.AppID(id))
	if !ok {
		return Principal{}, errBearer
	}
	sealed, err := base64.StdEncoding.DecodeString(s.Values[dcos.MetricsPassword])
	if err != nil {
		return Principal{}, errBearer
	}
	want, err := keys.Open(ForServices, sealed)
	if err != nil || subtle.ConstantTimeCompare(want, []byte(password)) != 1 {
		return Principal{}, errBearer
	}
	// No user's id has a slash, so the service is never taken for one.
	return Principal{ID: servicePrefix + id, Kind: KindUser, Grants: []dcos.Grant{{Path: "/metrics", Actions: []string{ActionRead}}}}, nil
}
