package mesos

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/config"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/mesos/masterpb"
	"github.com/dcos-go/dcos/pkg/mesos/mesospb"
)

// getHealth says that this master answers, which is all that it means in Mesos.
func (*server) getHealth(*request) (*masterpb.Response, error) {
	return &masterpb.Response{GetHealth: &masterpb.Response_GetHealth{Healthy: new(true)}}, nil
}

// versionInfo has the release of dcos as the tag.
func versionInfo() *mesospb.VersionInfo {
	return &mesospb.VersionInfo{Version: new(Version), GitTag: new("dcos-" + config.Version), GitSha: new(config.Commit), BuildDate: new(config.Date)}
}

func (*server) getVersion(*request) (*masterpb.Response, error) {
	return &masterpb.Response{GetVersion: &masterpb.Response_GetVersion{VersionInfo: versionInfo()}}, nil
}

func (s *server) getLoggingLevel(*request) (*masterpb.Response, error) {
	var level uint32
	if strings.EqualFold(s.Settings.LogLevel, "debug") {
		level = 1
	}
	return &masterpb.Response{GetLoggingLevel: &masterpb.Response_GetLoggingLevel{Level: &level}}, nil
}

func (s *server) getMaster(q *request) (*masterpb.Response, error) {
	return &masterpb.Response{GetMaster: &masterpb.Response_GetMaster{MasterInfo: s.masterInfo(q.scene), StartTime: new(seconds(s.started))}}, nil
}

// flags returns this master's configuration without its secrets, and the cluster's name under
// the key that Mesos has for it.
func (s *server) flags() map[string]string {
	info, _ := s.State.Feed.View().Cluster()
	out, values := map[string]string{"cluster": info.Name}, s.Settings.Show()
	for _, k := range config.Keys() {
		if k.Secret || !k.ReadBy("master") {
			continue
		}
		out[k.Name] = fmt.Sprint(values[k.Name])
		if list, ok := values[k.Name].([]string); ok {
			out[k.Name] = strings.Join(list, ",")
		}
	}
	return out
}

func (s *server) getFlags(*request) (*masterpb.Response, error) {
	out, flags := &masterpb.Response_GetFlags{}, s.flags()
	for _, name := range slices.Sorted(maps.Keys(flags)) {
		out.Flags = append(out.Flags, &mesospb.Flag{Name: &name, Value: new(flags[name])})
	}
	return &masterpb.Response{GetFlags: out}, nil
}

func (s *server) serveFlags(w http.ResponseWriter, _ *http.Request) error {
	api.WriteJSON(w, http.StatusOK, map[string]any{"flags": s.flags()})
	return nil
}

func serveVersion(w http.ResponseWriter, _ *http.Request) error {
	api.WriteJSON(w, http.StatusOK, rawJSON(versionInfo()))
	return nil
}

func serveHealth(w http.ResponseWriter, _ *http.Request) error {
	w.WriteHeader(http.StatusOK)
	return nil
}

// redirect is how clients find the leader. Any master serves them, so they stay at the address
// that has worked for them.
func (s *server) redirect(w http.ResponseWriter, r *http.Request) error {
	if s.Leader() == 0 {
		return dcos.NotLeader{}
	}
	w.Header().Set("Location", "//"+r.Host)
	w.WriteHeader(http.StatusTemporaryRedirect)
	return nil
}
