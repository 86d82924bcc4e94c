//go:build proof

package integration

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/client"
)

const storyPrimary = "primary.db.shop.dcos"

// getsItsDatabase replaces the single server in the shop's files with the service postgres, on the
// masters. Its patience outlasts the start of Java on a busy machine.
func (s *story) getsItsDatabase(t *testing.T, file func(string) string) {
	t.Helper()
	must(t, os.Remove(file("db")))
	for _, name := range []string{"web", "worker", "migrate", "nightly"} {
		rewrite(t, file(name), "/shop/db-password", "/shop/db.shop")
		rewrite(t, file(name), "db.shop.dcos/shop", storyPrimary+"/shop?target_session_attrs=read-write&connect_timeout=5"+
			"&keepalives_idle=5&keepalives_interval=2&tcp_user_timeout=10000")
	}
	rewrite(t, file("web"), "dependencies: [db]", "")
	rewrite(t, file("worker"), "dependencies: [db]", "")
	rewrite(t, file("migrate"), "after: [db]", "")
	s.offer(t, postgresImage)
	slowly(t, s.team, "package", "install", "postgres", "--yes", "--app-id", "db", "--options", s.file(t, `{
		"service": {"failover_seconds": 20}, "nodes": {"cpus": 0.9, "mem": 384, "disk": 1024, "constraint": "hostname LIKE (new-)?h[123]"},
		"users": ["shop"], "databases": [{"name": "shop", "owner": "shop"}]}`))
}

// sql asks one server of the database.
func (s *story) sql(t *testing.T, server client.Task, query string) (string, error) {
	t.Helper()
	return s.dcos(t, "task", "exec", server.App, "--", "psql", "-d", "shop", "-Atc", query)
}

// primary waits until a server on a living machine takes writes.
func (s *story) primary(t *testing.T) (server client.Task) {
	t.Helper()
	atLast(t, "the database has a primary", func() error {
		all, err := s.live(t.Context(), "")
		for _, server = range all {
			if strings.HasPrefix(server.App, "/shop/db/") && s.nodes[server.Node] != s.dead {
				out, failed := s.sql(t, server, "SELECT pg_is_in_recovery()")
				if err = errors.Join(err, failed); out == "f\n" {
					return nil
				}
			}
		}
		return errors.Join(errors.New("it has none"), err)
	})
	return server
}

// primaryAt returns the address that the primary's name has for a web server.
func (s *story) primaryAt(t *testing.T, web client.Task) (string, error) {
	t.Helper()
	return s.dcos(t, "task", "exec", web.ID, "--", "ruby", "--disable-gems", "-rsocket", "-e", "puts IPSocket.getaddress(ARGV[0])", storyPrimary)
}

// failsOver waits until the living ones of some web servers find a new primary by its name.
func (s *story) failsOver(t *testing.T, webs []client.Task, oldAddress string) {
	t.Helper()
	next := s.primary(t)
	for _, k := range webs {
		if k.ID != s.deadWeb {
			eventually(t, time.Minute, "the web server on "+k.Hostname+" finds the primary", func() error {
				at, err := s.primaryAt(t, k)
				if at == oldAddress {
					return errors.New("it finds the old one")
				}
				return err
			})
		}
	}
	s.failedOver = time.Now()
	t.Logf("the primary is on %s after %v", next.Hostname, s.failedOver.Sub(s.died))
}

// webOn returns the web server on a node. If that is the machine to spare, one moves there.
func (s *story) webOn(t *testing.T, node string) client.Task {
	t.Helper()
	there := func(k client.Task) bool { return k.Node == node }
	webs := s.webs(t, 4, 0)
	if other := webs[0]; !slices.ContainsFunc(webs, there) {
		s.mustDcos(t, "node", "deactivate", other.Node)
		s.mustDcos(t, "task", "kill", other.ID)
		atLast(t, "a web server has moved to the primary", func() (err error) {
			if webs, err = s.live(t.Context(), "/shop/web"); err == nil && !slices.ContainsFunc(webs, there) {
				err = fmt.Errorf("they are %+v", webs)
			}
			return err
		})
		s.mustDcos(t, "node", "reactivate", other.Node)
	}
	return webs[slices.IndexFunc(webs, there)]
}
