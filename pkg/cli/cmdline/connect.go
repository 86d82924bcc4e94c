package cmdline

import (
	"context"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/cli/profile"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/config"
	"github.com/dcos-go/dcos/pkg/journal"
)

// Target returns the cluster that a command talks to: the one given by
// DCOS_URL, DCOS_ACS_TOKEN and DCOS_SSL_VERIFY, otherwise the attached one. A
// stored token is only sent to the address it was issued for.
func Target(e *Env) (profile.Cluster, error) {
	address, token := e.Get("DCOS_URL"), e.Get("DCOS_ACS_TOKEN")
	profiles, err := ProfileDir(e)
	if err != nil && address == "" {
		return profile.Cluster{}, err
	}
	var cluster profile.Cluster
	if err == nil {
		cluster, err = profiles.Current(e.Get("DCOS_CLUSTER"))
	}
	if address != "" {
		if address, err = ClusterURL(address); err != nil {
			return profile.Cluster{}, err
		}
		if address != cluster.URL {
			cluster = profile.Cluster{URL: address}
		}
	}
	if err != nil {
		return profile.Cluster{}, err
	}
	if token != "" {
		cluster.Token = token
	}
	switch {
	case e.Get("DCOS_SSL_VERIFY") != "":
		cluster.SSLVerify = e.Get("DCOS_SSL_VERIFY")
	case e.Get("DCOS_TLS_CA_PATH") != "":
		cluster.SSLVerify = e.Get("DCOS_TLS_CA_PATH")
	case e.Get("DCOS_TLS_INSECURE") == "1":
		cluster.SSLVerify = "false"
	}
	return cluster, nil
}

// ClusterURL completes an address typed by the user: the scheme may be missing.
func ClusterURL(s string) (string, error) {
	if !strings.Contains(s, "://") {
		s = "https://" + s
	}
	u, err := url.Parse(s)
	if err != nil || u.Host == "" || u.Scheme != "https" && u.Scheme != "http" || u.User != nil {
		return "", Usagef("%q is not the address of a cluster; expected https://HOST[:PORT]", s)
	}
	return u.Scheme + "://" + strings.ToLower(u.Host) + strings.TrimSuffix(u.Path, "/"), nil
}

// Connect returns a client for the cluster that the command talks to.
func Connect(e *Env) (*client.Client, error) {
	cluster, err := Target(e)
	if err != nil {
		return nil, err
	}
	c, err := Dial(cluster)
	if err != nil {
		return nil, err
	}
	var told sync.Map // a command may try a write before it makes it
	return c.Warned(func(text string) {
		if _, again := told.LoadOrStore(text, true); !again {
			PrintWarning(e, text)
		}
	}), nil
}

// PrintWarning writes to standard error, without control characters.
func PrintWarning(e *Env, text string) { fmt.Fprintln(e.Err, "Warning:", Printable(text)) }

// Dial returns a client for a stored cluster. The caller closes it.
func Dial(cluster profile.Cluster) (*client.Client, error) {
	c := client.Config{URL: cluster.URL, Token: cluster.Token, UserAgent: "dcos/" + config.Version}
	switch {
	case slices.Contains([]string{"", "true", "1", "yes"}, strings.ToLower(cluster.SSLVerify)):
	case Unverified(cluster):
		c.Insecure = true
	default:
		ca, err := os.ReadFile(cluster.SSLVerify)
		if err != nil {
			return nil, fmt.Errorf("read the CA certificate of cluster %s: %w; set the cluster up again with `dcos cluster setup %s`", cluster.Name, err, cluster.URL)
		}
		c.CA, c.Rotated = ca, func(next []byte) { storeSuccessor(cluster, next) }
	}
	// Only a certificate proves that another address belongs to the same cluster
	// and may receive the token.
	if strings.HasPrefix(cluster.URL, "https:") && !c.Insecure {
		c.Others = slices.DeleteFunc(slices.Clone(cluster.Masters), func(url string) bool { return url == cluster.URL })
	}
	return client.New(c)
}

// MasterURLs returns the URLs of a cluster's masters, with the scheme of url.
func MasterURLs(url string, s client.ClusterStatus) []string {
	scheme, _, _ := strings.Cut(url, "://")
	var out []string
	for _, m := range s.Masters {
		if master, err := ClusterURL(scheme + "://" + m.API); err == nil {
			out = append(out, master)
		}
	}
	return out
}

// RememberMasters stores the addresses of the attached cluster's masters, so
// that other masters can be asked when one is down. Errors are ignored: the
// next command tries again.
func RememberMasters(e *Env, s client.ClusterStatus) {
	profiles, err := ProfileDir(e)
	if err != nil {
		return
	}
	cluster, err := Target(e)
	if err != nil || cluster.ID == "" {
		return
	}
	// Values from flags and the environment must not be stored.
	if cluster, err = profiles.Read(cluster.ID); err != nil {
		return
	}
	if now := MasterURLs(cluster.URL, s); !slices.Equal(now, cluster.Masters) {
		cluster.Masters = now
		_ = profiles.Write(cluster)
	}
}

// clientFunc is the body of a command that talks to the cluster.
type clientFunc func(ctx context.Context, api *client.Client, args []string) error

// WithClient connects to the cluster and runs body; see withFullNames for its arguments.
func WithClient(e *Env, body clientFunc) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		moment := ""
		if at := cmd.Flags().Lookup(atFlag); at != nil && at.Usage == atUsage && at.Value.String() != "" {
			moment = at.Value.String()
			if _, err := MomentFlag(atFlag, &moment); err != nil {
				return err
			}
		}
		to, err := Connect(e)
		if err != nil {
			return err
		}
		defer to.Close()
		if moment != "" {
			to = to.At(moment)
		}
		if IsStrict(cmd) {
			to = to.Strict()
		}
		return withFullNames(cmd, to, args, body)
	}
}

// WithStrictFlag adds --strict to a command that reads a definition.
func WithStrictFlag(c *cobra.Command) *cobra.Command {
	c.Flags().Bool("strict", false, "refuse unknown fields and parts without effect, instead of warning about them")
	return c
}

// IsStrict reports whether the command was given --strict.
func IsStrict(c *cobra.Command) bool {
	strict, err := c.Flags().GetBool("strict")
	return err == nil && strict
}

// atFlag is the flag that reads an earlier state. Its usage tells it from the --at of a restore.
const atFlag, atUsage = "at", "show the state at an earlier time: 2026-01-31T12:00:00Z, or -10m, -36h, -7d"

// WithAtFlag adds --at to a command that only reads.
func WithAtFlag(c *cobra.Command) *cobra.Command {
	c.Flags().String(atFlag, "", atUsage)
	return c
}

// Unverified reports whether the user has turned off the check of a cluster's certificate.
func Unverified(cluster profile.Cluster) bool {
	return slices.Contains([]string{"false", "0", "no"}, strings.ToLower(cluster.SSLVerify))
}

// storeSuccessor replaces the CA that `dcos cluster setup` has stored, but no file of the user's. If that
// fails, the next command finds the successor again.
func storeSuccessor(cluster profile.Cluster, ca []byte) {
	if cluster.ID != "" && strings.HasSuffix(cluster.SSLVerify, filepath.Join("clusters", cluster.ID, "dcos_ca.crt")) {
		// Several commands may do this at once.
		own := fmt.Sprint(cluster.SSLVerify, ".", os.Getpid())
		if journal.WriteFile(own, ca) != nil || os.Rename(own, cluster.SSLVerify) != nil {
			_ = os.Remove(own)
		}
	}
}
