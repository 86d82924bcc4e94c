package cluster

import (
	"cmp"
	"context"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/cli/access"
	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/cli/profile"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// setup holds the flags of `cluster setup`.
type setup struct {
	name, caFile, fingerprint string
	insecure, noCheck         bool
	login                     access.Login
	machines                  FleetFlags
}

func clusterSetup(e *cmdline.Env) *cobra.Command { return new(setup).command(e) }

func (s *setup) command(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "setup URL", Short: "Connect to a cluster, log in and attach it", Args: cmdline.RangeArgs(0, 1),
		Long: "Connect to a cluster, log in and attach it, so that further commands use it.\n\n" +
			"If the cluster has its own CA, this command shows the fingerprint of its certificate. Compare it with the one\n" +
			"that you see on a master:\n\n" +
			"  openssl x509 -noout -fingerprint -sha256 -in <(curl -sk https://127.0.0.1:8443/ca/dcos-ca.crt)\n\n" +
			"With the file of `dcos install init`, none of that is necessary: its secret says how to recognize the cluster and log in.",
		Example: "  dcos cluster setup https://10.0.0.1:8443\n" +
			"  DCOS_USERNAME=admin DCOS_PASSWORD=... dcos cluster setup https://10.0.0.1:8443 --ca-certs ca.crt\n" +
			"  dcos cluster setup --hosts cluster.yaml",
	}
	c.Flags().StringVar(&s.name, "name", "", "name for the cluster on this command line; the default is its own name")
	c.Flags().StringVar(&s.caFile, "ca-certs", "", "file with the CA certificates to trust")
	c.Flags().StringVar(&s.fingerprint, "fingerprint", "", "trust the cluster's CA certificate if its SHA-256 fingerprint is this one")
	c.Flags().BoolVar(&s.insecure, "insecure", false, "do not verify the cluster's certificate")
	c.Flags().BoolVar(&s.noCheck, "no-check", false, "trust the cluster's CA certificate without asking")
	c.Flags().StringVar(&s.machines.hosts, "hosts", "", "instead of URL: the `FILE` from which the cluster was installed, as dcos install init writes it")
	s.login.Flags(c)
	c.RunE = func(cmd *cobra.Command, args []string) error {
		switch {
		case (len(args) == 0) == (s.machines.hosts == ""):
			return cmdline.Usagef("give either the URL of the cluster or --hosts FILE")
		case len(args) == 1:
			return s.run(cmd.Context(), e, args[0])
		}
		file, err := s.machines.readHosts(e)
		if err != nil {
			return err
		}
		return s.founded(cmd.Context(), e, file)
	}
	return c
}

func (s *setup) run(ctx context.Context, e *cmdline.Env, address string) error {
	address, err := cmdline.ClusterURL(address)
	if err != nil {
		return err
	}
	cluster := profile.Cluster{URL: address}
	ca, err := s.trust(ctx, e, &cluster)
	if err != nil {
		return err
	}
	api, err := client.New(client.Config{URL: cluster.URL, CA: ca, Insecure: cluster.SSLVerify == "false"})
	if err != nil {
		return err
	}
	defer api.Close()
	if cluster.Token, err = s.login.Token(ctx, e, api); err != nil {
		return err
	}
	if err := s.identify(ctx, api.As(cluster.Token), &cluster); err != nil {
		return err
	}
	return s.save(e, cluster, ca)
}

// identify asks the cluster for its id, name and masters.
func (s *setup) identify(ctx context.Context, api *client.Client, cluster *profile.Cluster) error {
	meta, err := api.Metadata(ctx)
	if err != nil {
		return err
	}
	if err := profile.CheckID(meta.ClusterID); err != nil {
		return fmt.Errorf("%s does not identify itself as a cluster: %w", cluster.URL, err)
	}
	cluster.ID, cluster.Name = meta.ClusterID, s.name
	// A user who may not read the status can still use the cluster.
	status, _, err := StatusOf(ctx, api)
	if err == nil {
		cluster.Masters = cmdline.MasterURLs(cluster.URL, status)
	}
	if cluster.Name == "" {
		cluster.Name = cmp.Or(status.Name, meta.ClusterID)
	}
	return nil
}

// save stores the cluster and attaches it.
func (s *setup) save(e *cmdline.Env, cluster profile.Cluster, ca []byte) error {
	profiles, err := cmdline.ProfileDir(e)
	if err != nil {
		return err
	}
	if ca != nil {
		cluster.SSLVerify = profiles.Path(cluster.ID, "dcos_ca.crt")
		if err := os.MkdirAll(profiles.Path(cluster.ID), 0o700); err != nil {
			return fmt.Errorf("create the directory for cluster %s: %w", cluster.ID, err)
		}
		if err := os.WriteFile(cluster.SSLVerify, ca, 0o600); err != nil {
			return fmt.Errorf("store the CA certificate of cluster %s: %w", cluster.ID, err)
		}
	}
	if err := profiles.Write(cluster); err != nil {
		return err
	}
	if err := profiles.Attach(cluster.ID); err != nil {
		return err
	}
	fmt.Fprintf(e.Err, "%s (%s) is attached\n", cmdline.Printable(cluster.Name), cluster.URL)
	return nil
}

// trust returns the CA certificates to verify the cluster with; nil means the
// system's.
func (s *setup) trust(ctx context.Context, e *cmdline.Env, cluster *profile.Cluster) ([]byte, error) {
	switch {
	case !strings.HasPrefix(cluster.URL, "https:"):
		return nil, nil
	case s.insecure:
		cluster.SSLVerify = "false"
		return nil, nil
	case s.caFile != "":
		b, err := os.ReadFile(s.caFile)
		if err != nil {
			return nil, cmdline.FileError(err)
		}
		return b, checkTrust(ctx, cluster.URL, b)
	}
	if s.fingerprint == "" {
		err := checkTrust(ctx, cluster.URL, nil)
		var cert *tls.CertificateVerificationError
		if err == nil || !errors.As(err, &cert) {
			return nil, err
		}
	}
	ca, err := s.fetchCA(ctx, e, cluster.URL)
	if err != nil {
		return nil, err
	}
	return ca, checkTrust(ctx, cluster.URL, ca)
}

// checkTrust returns an error if the server does not answer or its certificate
// is not trusted.
func checkTrust(ctx context.Context, url string, ca []byte) error {
	api, err := client.New(client.Config{URL: url, CA: ca})
	if err != nil {
		return err
	}
	defer api.Close()
	return api.Ping(ctx)
}

// fetchCA downloads the CA certificate that the cluster claims to have. The
// user or the given fingerprint decides whether to trust it.
func (s *setup) fetchCA(ctx context.Context, e *cmdline.Env, url string) ([]byte, error) {
	api, err := client.New(client.Config{URL: url, Insecure: true})
	if err != nil {
		return nil, err
	}
	defer api.Close()
	b, err := api.CA(ctx)
	if err != nil {
		return nil, err
	}
	block, _ := pem.Decode(b)
	if block == nil {
		return nil, fmt.Errorf("%w: %s returned no CA certificate", dcos.ErrInvalid, url)
	}
	cert, err := x509.ParseCertificate(block.Bytes)
	if err != nil {
		return nil, fmt.Errorf("%w: read the CA certificate of %s: %w", dcos.ErrInvalid, url, err)
	}
	b = pem.EncodeToMemory(block) // without anything that came with it
	sum := sha256.Sum256(cert.Raw)
	return b, s.decide(e, cert, hex.EncodeToString(sum[:]))
}

// decide returns an error unless the user, a flag or the given fingerprint
// confirms the CA certificate. sum is its SHA-256.
func (s *setup) decide(e *cmdline.Env, cert *x509.Certificate, sum string) error {
	plain := strings.NewReplacer(":", "", " ", "")
	fmt.Fprintf(e.Err, "CA certificate of the cluster:\n  Subject:     %s\n  Valid until: %s\n  SHA-256:     %s\n",
		cmdline.Printable(cert.Subject.String()), cert.NotAfter.UTC().Format("2006-01-02"), sum)
	switch {
	case s.fingerprint != "" && !strings.EqualFold(plain.Replace(s.fingerprint), sum):
		return fmt.Errorf("%w: the certificate does not have the given fingerprint: this is a different cluster, or someone is intercepting the connection", dcos.ErrDenied)
	case s.fingerprint != "" || s.noCheck:
		return nil
	case !e.TTY:
		return cmdline.Usagef("cannot ask whether to trust this certificate without a terminal: compare the fingerprint and give --fingerprint %s, or give --ca-certs FILE", sum)
	}
	fmt.Fprint(e.Err, "Do you trust this certificate? [y/n] ")
	answer, err := cmdline.ReadLine(e)
	if err != nil {
		return err
	}
	if !strings.HasPrefix(strings.ToLower(answer), "y") {
		return errors.New("the cluster was not set up")
	}
	return nil
}

// LoginCommand returns `dcos login`.
func LoginCommand(e *cmdline.Env) *cobra.Command {
	var s setup
	c := s.command(e)
	c.Use, c.Short, c.GroupID = "login [URL]", "Log in to the attached cluster, or connect to another", "use"
	c.Long = "Without a URL, log in to the attached cluster again. With one: " + strings.ToLower(c.Long[:1]) + c.Long[1:]
	c.Example = "  dcos login https://10.0.0.1:8443\n  dcos login"
	connect := c.RunE
	c.RunE = func(cmd *cobra.Command, args []string) error {
		if len(args) > 0 || s.machines.hosts != "" {
			return connect(cmd, args)
		}
		for _, name := range []string{"name", "ca-certs", "fingerprint", "insecure", "no-check"} {
			if cmd.Flags().Changed(name) {
				return cmdline.Usagef("--%s needs the URL of the cluster", name)
			}
		}
		return s.login.Again(cmd.Context(), e)
	}
	return c
}
