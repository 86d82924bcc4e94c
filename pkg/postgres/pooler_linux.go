package postgres

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/netip"
	"os"
	"strings"
	"syscall"
	"time"

	"github.com/dcos-go/dcos/pkg/journal"
	"github.com/dcos-go/dcos/pkg/postgres/quorum"
	"github.com/dcos-go/dcos/pkg/sleep"
)

// pool runs PgBouncer for the server of its instance until ctx ends. Its end would restart that
// server, so it fails only if PgBouncer has never worked, which stops an update.
func pool(ctx context.Context, c *config) error {
	if err := os.MkdirAll(c.Memory, 0o700); err != nil {
		return err
	}
	c.copyTLS()
	for name, text := range c.poolerFiles() {
		if err := journal.WriteFile(c.inMemory(name), []byte(text)); err != nil {
			return err
		}
	}
	for worked := false; ; {
		began := time.Now()
		err := c.runPooler(ctx)
		worked = worked || time.Since(began) > 4*tick
		if !sleep.For(ctx, tick/5) {
			return nil
		} else if !worked {
			return fmt.Errorf("start PgBouncer; correct the options of the section pooler: %w", err)
		}
		c.log.Warn("PgBouncer starts again", "why", err)
		sleep.For(ctx, time.Until(began.Add(4*tick)))
	}
}

func (c *config) poolerFiles() map[string]string {
	settings := map[string]string{
		"listen_addr": "*", "unix_socket_dir": "", "auth_type": "hba", "auth_file": c.inMemory("users"), "auth_hba_file": c.inMemory("access"),
		"server_login_retry": "1", "log_connections": "0", "log_disconnections": "0", "ignore_startup_parameters": "extra_float_digits",
	}
	if c.TLS != nil {
		settings["client_tls_sslmode"], settings["server_tls_sslmode"] = "require", "require"
		settings["client_tls_ca_file"], settings["server_tls_ca_file"] = c.inMemory(c.TLS.CA), c.inMemory(c.TLS.CA) // it needs some
		settings["client_tls_cert_file"], settings["client_tls_key_file"] = c.inMemory(c.TLS.Certificate), c.inMemory(c.TLS.Key)
	}
	maps.Copy(settings, c.Settings)
	files := map[string]string{
		"pgbouncer.ini": fmt.Sprintf("[databases]\n* = host=127.0.0.1 port=%d\n[pgbouncer]\n", c.Port), "users": "",
		"access": poolerAccess(c.Access) + "host all all 0.0.0.0/0 scram-sha-256\nhost all all ::/0 scram-sha-256\n",
	}
	for name, value := range settings {
		files["pgbouncer.ini"] += name + " = " + value + "\n"
	}
	for name, password := range c.Users {
		if strings.ContainsAny(password, "\r\n\x00") {
			c.log.Warn("PgBouncer cannot take a password with a line break", "user", name)
			continue
		}
		files["users"] += identifier(name) + " " + identifier(password) + "\n"
	}
	return files
}

// poolerAccess clears the host bits of addresses such as 10.1.2.3/16. PostgreSQL ignores those bits,
// while in PgBouncer such a line matches nobody.
func poolerAccess(lines []string) (text string) {
	for _, line := range lines {
		words := strings.Fields(line)
		for i, word := range words {
			if p, err := netip.ParsePrefix(word); err == nil {
				words[i] = p.Masked().String()
			}
		}
		text += strings.Join(words, " ") + "\n"
	}
	return text
}

// runPooler also ends PgBouncer when its server ceases to be the primary. Its clients would
// otherwise stay with a standby, and never look the name up again.
func (c *config) runPooler(ctx context.Context) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	cmd := command(ctx, "pgbouncer", c.inMemory("pgbouncer.ini"))
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stdout
	if err := cmd.Start(); err != nil {
		return err
	}
	go func() { // until PgBouncer ends
		for led := false; sleep.For(ctx, tick); {
			if c.copyTLS() {
				_ = cmd.Process.Signal(syscall.SIGHUP) // fails if it has ended
			}
			if role := c.ownRole(ctx); role == quorum.Primary {
				led = true
			} else if led && role != "" {
				cancel(errors.New("its server is no longer the primary"))
			}
		}
	}()
	err := cmd.Wait()
	return cmp.Or(context.Cause(ctx), err, errors.New("it has ended"))
}

// ownRole asks the instance's supervisor as a name server does. It returns "" without an answer.
func (c *config) ownRole(ctx context.Context) quorum.Role {
	ctx, cancel := context.WithTimeout(ctx, 4*tick)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+address("127.0.0.1", c.KeeperPort)+"/primary", http.NoBody)
	if err != nil {
		return ""
	}
	res, err := peerClient.Do(req)
	if err != nil {
		return ""
	}
	defer res.Body.Close()
	if res.StatusCode == http.StatusOK {
		return quorum.Primary
	}
	role, _ := io.ReadAll(io.LimitReader(res.Body, 64))
	return quorum.Role(bytes.TrimSpace(role))
}
