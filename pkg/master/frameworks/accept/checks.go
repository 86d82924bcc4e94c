package accept

import (
	"math"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/mesos/mesospb"
)

// healthCheck reads the health check, if any, of a task with a command.
func (d *definition) healthCheck(h *mesospb.HealthCheck, task *mesospb.CommandInfo) {
	if h == nil {
		return
	}
	const at = "health_check"
	c := d.timed(at, dcos.ForHealth, h.GetDelaySeconds(), h.GetIntervalSeconds(), h.GetTimeoutSeconds())
	c.GraceMillis, c.MaxFailures = d.millis(at+".grace_period_seconds", h.GetGracePeriodSeconds()), h.GetConsecutiveFailures()
	if c.MaxFailures > dcos.MaxCheckFailures {
		d.refuse(at+".consecutive_failures", "got %d, expected at most %d, or 0 for never", c.MaxFailures, dcos.MaxCheckFailures)
	}
	// Schedulers from before the field type give only a command or http.
	switch kind, old := h.GetType(), h.GetType() == mesospb.HealthCheck_UNKNOWN && (h.Command == nil) != (h.Http == nil); {
	case h.Command != nil && (old || kind == mesospb.HealthCheck_COMMAND):
		d.checkCommand(at+".command", h.Command, task, &c)
	case h.Http != nil && (old || kind == mesospb.HealthCheck_HTTP):
		d.checkHTTP(at+".http", h.Http.GetScheme(), h.Http.GetPort(), h.Http.GetPath(), &c)
		if c.IPv6 = h.Http.GetProtocol() == mesospb.NetworkInfo_IPv6; len(h.Http.Statuses) > 0 {
			d.noEffect(at+".http.statuses", "as in Mesos, any status from 200 to 399 is healthy")
		}
	case h.Tcp != nil && kind == mesospb.HealthCheck_TCP:
		c.Probe, c.Port, c.IPv6 = dcos.ProbeTCP, d.checkPort(at+".tcp", h.Tcp.GetPort()), h.Tcp.GetProtocol() == mesospb.NetworkInfo_IPv6
	default:
		d.refuse(at, needsProbe)
	}
	d.app.HealthChecks = []dcos.Check{c}
}

const needsProbe = "needs the type COMMAND, HTTP or TCP, and the field of that name"

// infoCheck reads the check, if any, whose results only the framework acts on.
func (d *definition) infoCheck(info *mesospb.CheckInfo, task *mesospb.CommandInfo) {
	if info == nil {
		return
	}
	const at = "check"
	c := d.timed(at, dcos.ForInfo, info.GetDelaySeconds(), info.GetIntervalSeconds(), info.GetTimeoutSeconds())
	switch kind := info.GetType(); {
	case kind == mesospb.CheckInfo_COMMAND && info.Command.GetCommand() != nil:
		d.checkCommand(at+".command", info.Command.Command, task, &c)
	case kind == mesospb.CheckInfo_HTTP && info.Http != nil:
		d.checkHTTP(at+".http", "", info.Http.GetPort(), info.Http.GetPath(), &c)
	case kind == mesospb.CheckInfo_TCP && info.Tcp != nil:
		c.Probe, c.Port = dcos.ProbeTCP, d.checkPort(at+".tcp", info.Tcp.GetPort())
	default:
		d.refuse(at, needsProbe)
	}
	d.app.InfoCheck = &c
}

// timed returns a check with its times. The agent bounds an interval or a timeout of 0.
func (d *definition) timed(at string, purpose dcos.Purpose, delay, interval, timeout float64) dcos.Check {
	return dcos.Check{
		Purpose: purpose, Local: true, DelayMillis: d.millis(at+".delay_seconds", delay),
		IntervalMillis: d.millis(at+".interval_seconds", interval), TimeoutMillis: d.millis(at+".timeout_seconds", timeout),
	}
}

func (d *definition) millis(at string, seconds float64) int64 {
	if !(seconds >= 0) { // also refuses NaN
		d.refuse(at, "got %v, expected 0 or more", seconds)
		return 0
	}
	return int64(math.Ceil(min(seconds*1000, dcos.MaxDelayMillis)))
}

func (d *definition) checkPort(at string, port uint32) uint16 {
	if port == 0 || port > math.MaxUint16 {
		d.refuse(at+".port", "got %d, expected 1 to %d", port, math.MaxUint16)
	}
	return uint16(port)
}

func (d *definition) checkHTTP(at, scheme string, port uint32, path string, c *dcos.Check) {
	c.Probe, c.Port, c.Path = dcos.ProbeHTTP, d.checkPort(at, port), path
	switch {
	case path != "" && path[0] != '/':
		d.refuse(at+".path", "got %.64q, expected a path that begins with /", path)
	case scheme == "https":
		c.Probe = dcos.ProbeHTTPS
	case scheme != "" && scheme != "http":
		d.refuse(at+".scheme", "got %.16q, expected http or https", scheme)
	}
}

// ownVariables returns those variables of a check that its task does not have, as NAME=VALUE.
func (d *definition) ownVariables(at string, check, task *mesospb.Environment) (own []string) {
	inherited := map[string]*mesospb.Environment_Variable{}
	for _, v := range task.GetVariables() {
		inherited[v.GetName()] = v
	}
	for _, v := range check.GetVariables() {
		switch o := inherited[v.GetName()]; {
		case o != nil && o.GetValue() == v.GetValue() && proto.Equal(o.Secret, v.Secret):
		case v.Secret != nil:
			d.refuse(at, "variable %.64q: a check has the secrets of its task, and no others", v.GetName())
		default:
			own = append(own, v.GetName()+"="+v.GetValue())
		}
	}
	return own
}

// checkCommand reads the command of a check. It runs with the variables of its task, so only
// those that differ are set in front of it.
func (d *definition) checkCommand(at string, given, task *mesospb.CommandInfo, c *dcos.Check) {
	own := d.ownVariables(at+".environment", given.Environment, task.GetEnvironment())
	c.Probe = dcos.ProbeCommand
	switch {
	case given.GetValue() == "":
		d.refuse(at+".value", "must be given")
	case given.GetShell():
		for _, v := range own {
			c.Shell += "export '" + strings.ReplaceAll(v, "'", `'\''`) + "'; "
			if len(c.Shell) > dcos.MaxCheckText {
				break // the rules of apps refuse it
			}
		}
		c.Shell += given.GetValue()
	case len(own) > 0:
		c.Argv = slices.Concat([]string{"env", "--"}, own, argv(given))
	default:
		c.Argv = argv(given)
	}
	if user := given.GetUser(); user != "" && user != d.app.User {
		d.noEffect(at+".user", "a check runs as the user of its task")
	}
	if len(given.Uris) > 0 {
		d.noEffect(at+".uris", "only the command of a task fetches files")
	}
}
