package sdk

import (
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/service"
	"github.com/dcos-go/dcos/pkg/traffic"
)

// definition returns the service's definition as it is wanted.
func (s *server) definition(r *request) (*dcos.Service, *service.Definition, error) {
	v, row, err := s.row(r)
	if err != nil {
		return nil, nil, err
	}
	cfg, ok := v.ServiceConfig(row.ID, row.Target)
	if !ok {
		return nil, nil, fmt.Errorf("configuration %d of service %s is missing", row.Target, row.ID)
	}
	def, err := service.Open(cfg)
	return row, def, err
}

func (s *server) endpoints(r *request) error {
	_, def, err := s.definition(r)
	if err != nil {
		return err
	}
	names := []string{}
	for _, e := range def.Endpoints() {
		if e.Advertised {
			names = append(names, e.Name)
		}
	}
	return r.answer(http.StatusOK, append(names, def.ClientFiles()...))
}

// clientFile answers with a file for clients: as it is, or within a document if the
// caller wants only JSON.
func (s *server) clientFile(r *request, row *dcos.Service, def *service.Definition, name string) error {
	text, err := def.FilledClientFile(row, name, func(id dcos.AppID) (string, error) { return s.ClusterKeys().ServiceAuthority(id) }, nil)
	if err != nil {
		return err
	}
	if r.Header.Get("Accept") == "application/json" {
		return r.answer(http.StatusOK, client.ServiceEndpoint{Address: []string{}, DNS: []string{}, File: text})
	}
	r.w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	_, err = io.WriteString(r.w, text)
	return err
}

// endpoint answers with the addresses of the instances that are ready, or with a file
// for clients.
func (s *server) endpoint(r *request) error {
	row, def, err := s.definition(r)
	if err != nil {
		return err
	}
	files := def.ClientFiles()
	if slices.Contains(files, r.args[0]) {
		return s.clientFile(r, row, def, r.args[0])
	}
	all := def.Endpoints()
	i := slices.IndexFunc(all, func(e service.Endpoint) bool { return e.Name == r.args[0] })
	if i < 0 {
		names := make([]string, len(all))
		for i, e := range all {
			names[i] = e.Name
		}
		return fmt.Errorf("service %s has no endpoint %.80q, only %s: %w", r.id, r.args[0], strings.Join(append(names, files...), ", "), dcos.ErrNotFound)
	}
	_, st, err := s.status(r)
	if err != nil {
		return err
	}
	port := strconv.Itoa(int(row.Ports[all[i].Port]))
	out := client.ServiceEndpoint{Address: []string{}, DNS: []string{}}
	if vip, err := traffic.ParseVIP(all[i].VIP, r.id); err == nil {
		out.VIP = vip.String()
	}
	for _, in := range st.Instances {
		if !in.Ready || typeOf(in.Name) != all[i].Pod {
			continue
		}
		out.Address = append(out.Address, net.JoinHostPort(in.IP, port))
		out.DNS = append(out.DNS, in.Name+"."+r.id.Domain()+":"+port)
	}
	return r.answer(http.StatusOK, out)
}

func (s *server) configurations(r *request) error {
	v, row, err := s.row(r)
	if err != nil {
		return err
	}
	ids := []string{}
	for cfg := range v.ServiceConfigs(row.ID) {
		ids = append(ids, number(cfg.Number))
	}
	return r.answer(http.StatusOK, ids)
}

func number(n uint64) string { return strconv.FormatUint(n, 10) }

func (s *server) targetID(r *request) error {
	_, row, err := s.row(r)
	if err != nil {
		return err
	}
	return r.answer(http.StatusOK, []string{number(row.Target)})
}

// configuration answers with one configuration, or with the wanted one for "target".
func (s *server) configuration(r *request) error {
	v, row, err := s.row(r)
	if err != nil {
		return err
	}
	for cfg := range v.ServiceConfigs(row.ID) {
		if number(cfg.Number) == r.args[0] || r.args[0] == "target" && cfg.Number == row.Target {
			return r.answer(http.StatusOK, client.ServiceConfiguration{
				ID: number(cfg.Number), PackageName: cfg.Package, PackageVersion: cfg.Version, Options: cfg.Options,
				Secrets: slices.Sorted(maps.Keys(cfg.Secrets)), CreatedAt: cfg.CreatedAt.String(),
			})
		}
	}
	return fmt.Errorf("service %s has no configuration %.80q: %w", r.id, r.args[0], dcos.ErrNotFound)
}

// frameworkID answers with what tells this installation of a service from all
// others, as the id of its framework did.
func (s *server) frameworkID(r *request) error {
	v, row, err := s.row(r)
	if err != nil {
		return err
	}
	cluster, _ := v.Cluster()
	id := fmt.Sprintf("%s-%s-%x", cluster.ID, strings.ReplaceAll(strings.Trim(string(row.ID), "/"), "/", "-"), uint64(row.CreatedAt))
	return r.answer(http.StatusOK, []string{id})
}
