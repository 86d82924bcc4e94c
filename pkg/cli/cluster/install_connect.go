package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/cli/profile"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/machine/fleet"
)

// answerLimit is how long a master may take that perhaps does not exist any more.
const answerLimit = 10 * time.Second

// connectTo returns a client for the cluster of a file, which need not be attached. If
// the stored login has expired, or the environment names another cluster, it logs in with
// the secret of the file.
func connectTo(ctx context.Context, e *cmdline.Env, file *fleet.File) (*client.Client, error) {
	secret, err := auth.ParseClusterSecret(file.Secret)
	if err != nil {
		return nil, err
	}
	own := *e
	own.Environ = append(slices.Clone(e.Environ), "DCOS_CLUSTER="+secret.Cluster())
	var expired error
	if stored, err := cmdline.Connect(&own); err == nil {
		s, err := stored.Cluster(ctx)
		if err == nil && s.ID == secret.Cluster() {
			cmdline.RememberMasters(&own, s)
			return stored, nil
		}
		if stored.Close(); errors.Is(err, dcos.ErrUnauthenticated) {
			expired = err // it tells the user to log in
		}
	}
	one, ca, err := (&setup{}).find(ctx, file)
	if err != nil && expired != nil {
		return nil, expired
	}
	if err != nil {
		return nil, err
	}
	return client.New(client.Config{URL: one.URL, Others: one.Masters, CA: ca, Token: one.Token})
}

// runningMasters returns the peer addresses of the masters of a file's cluster, if this
// command line has been connected to it and it still answers.
func runningMasters(ctx context.Context, e *cmdline.Env, file *fleet.File) ([]string, error) {
	secret, err := auth.ParseClusterSecret(file.Secret)
	if err != nil {
		return nil, err
	}
	profiles, err := cmdline.ProfileDir(e)
	if err != nil {
		return nil, nil
	}
	one, err := profiles.Read(secret.Cluster())
	if err != nil {
		return nil, nil
	}
	api, err := cmdline.Dial(one)
	if err != nil {
		return nil, nil
	}
	defer api.Close()
	ctx, cancel := context.WithTimeout(ctx, answerLimit)
	defer cancel()
	s, _, err := StatusOf(ctx, api)
	if errors.Is(err, dcos.ErrUnauthenticated) || errors.Is(err, dcos.ErrDenied) {
		return nil, fmt.Errorf("the cluster runs at %s, but the file lists none of its masters: ask it for them: %w", one.URL, err)
	}
	var peers []string
	for _, m := range s.Masters {
		if err == nil && s.ID == secret.Cluster() {
			peers = append(peers, m.Peer)
		}
	}
	return peers, nil
}

// follow returns a connection to the masters of a file, wherever they are now. The URL of a
// load balancer stays. Another address is taken only if it has the cluster's certificate.
func follow(ctx context.Context, one profile.Cluster, file *fleet.File) profile.Cluster {
	one.URL, one.Masters = currentURL(one.URL, file), slices.Clone(one.Masters)
	for i := range one.Masters {
		one.Masters[i] = currentURL(one.Masters[i], file)
	}
	listed := masterURLsOf(file)
	if slices.Contains(listed, one.URL) || !slices.Contains(one.Masters, one.URL) || cmdline.Unverified(one) {
		return one
	}
	for _, url := range listed {
		if moved := (profile.Cluster{URL: url, SSLVerify: one.SSLVerify}); answers(ctx, moved) {
			one.URL, one.Masters = url, listed
			break
		}
	}
	return one
}

// answers reports whether a master has a certificate that a connection trusts.
func answers(ctx context.Context, one profile.Cluster) bool {
	api, err := cmdline.Dial(one)
	if err != nil {
		return false
	}
	defer api.Close()
	ctx, cancel := context.WithTimeout(ctx, answerLimit)
	defer cancel()
	_, err = api.Cluster(ctx)
	return err == nil || errors.Is(err, dcos.ErrUnauthenticated)
}
