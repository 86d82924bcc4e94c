package app

import (
	"encoding/json"
	"fmt"
	"strings"

	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// The limits of checks in seconds. Package dcos has others.
const (
	minInterval = 0.1
	minTimeout  = 0.05
	maxTimeout  = 3600
)

// probes maps the protocols of health checks, without Mesos' prefix.
var probes = map[string]dcos.Probe{
	"HTTP": dcos.ProbeHTTP, "HTTPS": dcos.ProbeHTTPS, "TCP": dcos.ProbeTCP,
	"GRPC": dcos.ProbeGRPC, "GRPCS": dcos.ProbeGRPCS, "COMMAND": dcos.ProbeCommand,
}

// prefixLocal marks a protocol that is probed from inside the task's network.
const prefixLocal = "MESOS_"

// probeOf reads a protocol. local reports whether the check runs beside the task.
func (d *draft) probeOf(path string, v any) (p dcos.Probe, local bool) {
	s, ok := d.text(path, v)
	name, local := strings.CutPrefix(s, prefixLocal)
	p, known := probes[name]
	if ok && (!known || local && p == dcos.ProbeCommand) {
		d.oneOf(path, s, "HTTP", "HTTPS", "TCP", "GRPC", "GRPCS", "COMMAND", "or one of the first five with the prefix "+prefixLocal)
	}
	return p, local || p == dcos.ProbeCommand
}

func protocolOf(c *dcos.Check) string {
	for name, p := range probes {
		if p == c.Probe {
			if c.Local && p != dcos.ProbeCommand {
				return prefixLocal + name
			}
			return name
		}
	}
	return ""
}

func (d *draft) healthChecks(path string, v any) {
	d.app.HealthChecks = nil
	list := d.list(path, v)
	if len(list) > dcos.MaxHealthChecks {
		d.rule(path, "got %d checks, expected %d or less", len(list), dcos.MaxHealthChecks)
		return
	}
	for i, e := range list {
		at := fmt.Sprintf("%s(%d)", path, i)
		if o, ok := d.object(at, e); ok {
			d.app.HealthChecks = append(d.app.HealthChecks, d.healthCheck(at, o))
		}
	}
}

func healthDefaults() dcos.Check {
	return dcos.Check{
		Purpose: dcos.ForHealth, Probe: dcos.ProbeHTTP, GraceMillis: 300_000, IntervalMillis: 60_000, TimeoutMillis: 20_000,
		DelayMillis: 15_000, MaxFailures: 3,
	}
}

func (d *draft) healthCheck(path string, o *object) dcos.Check {
	d.onlyFields(path, o, "protocol", "path", "port", "portIndex", "command", "gracePeriodSeconds", "intervalSeconds",
		"timeoutSeconds", "maxConsecutiveFailures", "delaySeconds", "ignoreHttp1xx", "ipProtocol", "service")
	c := healthDefaults()
	if v := o.values["protocol"]; v != nil {
		c.Probe, c.Local = d.probeOf(path+"/protocol", v)
	}
	d.times(path, o, &c)
	d.patience(path, o, &c)
	d.portOf(path, o, &c)
	for _, key := range o.keys {
		v, at := o.values[key], path+"/"+key
		if v == nil {
			continue
		}
		switch key {
		case "path", "service":
			grpc := c.Probe == dcos.ProbeGRPC || c.Probe == dcos.ProbeGRPCS
			http := c.Probe == dcos.ProbeHTTP || c.Probe == dcos.ProbeHTTPS
			switch s := d.bounded(at, v); {
			case key == "path" && http, key == "service" && grpc:
				c.Path = s
			case key == "service" || grpc:
				d.rule(at, "must not be given for protocol %s", protocolOf(&c))
			case s != "/": // Marathon wrote its default into every check
				d.noEffect(at, "a check with protocol "+protocolOf(&c)+" has no path")
			}
		case "command":
			if cmd, ok := d.object(at, v); ok {
				d.healthCommand(at, cmd, &c)
			}
		case "ignoreHttp1xx":
			c.Ignore1xx = d.flag(at, v)
		case "ipProtocol":
			s, ok := d.text(at, v)
			if c.IPv6 = s == "IPv6"; ok && s != "IPv4" && s != "IPv6" {
				d.oneOf(at, s, "IPv4", "IPv6")
			}
		}
	}
	return c
}

// healthCommand reads what a check runs: a line for the shell or, which Marathon does not have,
// a program with its arguments.
func (d *draft) healthCommand(at string, o *object, c *dcos.Check) {
	d.onlyFields(at, o, "value", "argv")
	if o.values["argv"] == nil {
		c.Shell = d.bounded(at+"/value", o.values["value"])
		return
	}
	if v := o.values["value"]; v != nil && v != "" {
		d.rule(at, "must have either value or argv")
	}
	for i, e := range d.list(at+"/argv", o.values["argv"]) {
		c.Argv = append(c.Argv, d.bounded(fmt.Sprintf("%s/argv(%d)", at, i), e))
	}
}

// times reads the intervals that all kinds of checks have.
func (d *draft) times(path string, o *object, c *dcos.Check) {
	for _, f := range []struct {
		name        string
		least, most float64
		to          *int64
	}{
		{"intervalSeconds", minInterval, maxSeconds, &c.IntervalMillis},
		{"timeoutSeconds", minTimeout, maxTimeout, &c.TimeoutMillis},
		{"delaySeconds", 0, maxSeconds, &c.DelayMillis},
	} {
		if v := o.values[f.name]; v != nil {
			if x, ok := d.number(path+"/"+f.name, v, f.least, f.most); ok {
				*f.to = int64(x*1000 + 0.5)
			}
		}
	}
}

// patience reads how much failure a health check tolerates.
func (d *draft) patience(path string, o *object, c *dcos.Check) {
	if v := o.values["gracePeriodSeconds"]; v != nil {
		d.millis(path+"/gracePeriodSeconds", v, &c.GraceMillis)
	}
	if v := o.values["maxConsecutiveFailures"]; v != nil {
		n, _ := d.whole(path+"/maxConsecutiveFailures", v, dcos.MaxCheckFailures)
		c.MaxFailures = uint32(n)
	}
}

func (d *draft) portOf(path string, o *object, c *dcos.Check) {
	port, index := o.values["port"], o.values["portIndex"]
	switch {
	case c.Probe == dcos.ProbeCommand:
		if port != nil {
			d.noEffect(path+"/port", "a command has no port")
		}
		if index != nil && index != json.Number("0") { // Marathon wrote its default into every check
			d.noEffect(path+"/portIndex", "a command has no port")
		}
	case port != nil:
		if index != nil {
			d.noEffect(path+"/portIndex", "port is given too, and counts")
		}
		n, _ := d.whole(path+"/port", port, 65535)
		c.Port = uint16(n)
		if n == 0 {
			d.rule(path+"/port", "must be 1 to 65535")
		}
	case index != nil:
		n, _ := d.whole(path+"/portIndex", index, maxPorts)
		c.PortIndex = uint16(n)
	}
}

func (d *draft) bounded(path string, v any) string {
	if v == nil {
		d.schema(path, "error.path.missing")
		return ""
	}
	s, _ := d.text(path, v)
	if len(s) > dcos.MaxCheckText {
		d.schema(path, "error.maxLength")
	}
	d.word(path, s)
	return s
}

// infoCheck reads the field check, whose result is shown but has no effect.
func (d *draft) infoCheck(path string, v any) {
	d.app.InfoCheck = nil
	o, ok := d.object(path, v)
	if !ok {
		return
	}
	d.onlyFields(path, o, "http", "tcp", "exec", "intervalSeconds", "timeoutSeconds", "delaySeconds")
	c := dcos.Check{Purpose: dcos.ForInfo, Local: true, IntervalMillis: 60_000, TimeoutMillis: 20_000, DelayMillis: 15_000}
	d.times(path, o, &c)
	d.probe(path, o, &c)
	d.app.InfoCheck = &c
}

// probe reads what a check does: exactly one of http, tcp and exec.
func (d *draft) probe(path string, o *object, c *dcos.Check) {
	ports := []string{"port", "portIndex"}
	if d.app.Pod != nil {
		ports = []string{"endpoint"}
	}
	kinds := 0
	for _, kind := range []string{"http", "tcp", "exec"} {
		v, at := o.values[kind], path+"/"+kind
		if v == nil {
			continue
		}
		kinds++
		one, ok := d.object(at, v)
		if !ok {
			continue
		}
		switch kind {
		case "http":
			d.onlyFields(at, one, append(ports, "path", "scheme")...)
			c.Probe = dcos.ProbeHTTP
			if s := one.values["scheme"]; s != nil {
				if c.Probe = probes[fmt.Sprint(s)]; c.Probe != dcos.ProbeHTTP && c.Probe != dcos.ProbeHTTPS {
					d.oneOf(at+"/scheme", fmt.Sprint(s), "HTTP", "HTTPS")
				}
			}
			if s := one.values["path"]; s != nil {
				c.Path = d.bounded(at+"/path", s)
			}
		case "tcp":
			d.onlyFields(at, one, ports...)
			c.Probe = dcos.ProbeTCP
		default:
			c.Probe = dcos.ProbeCommand
			d.execOf(at, one, c)
			continue
		}
		if d.app.Pod != nil {
			c.PortName = d.bounded(at+"/endpoint", one.values["endpoint"])
		} else {
			d.portOf(at, one, c)
		}
	}
	if kinds != 1 {
		d.rule(path, "must have exactly one of http, tcp and exec")
	}
}

func (d *draft) execOf(path string, o *object, c *dcos.Check) {
	d.onlyFields(path, o, "command")
	at := path + "/command"
	cmd, ok := d.object(at, o.values["command"])
	if !ok {
		return
	}
	d.onlyFields(at, cmd, "shell", "argv")
	if v := cmd.values["shell"]; v != nil {
		c.Shell = d.bounded(at+"/shell", v)
	}
	if v := cmd.values["argv"]; v != nil {
		for i, e := range d.list(at+"/argv", v) {
			c.Argv = append(c.Argv, d.bounded(fmt.Sprintf("%s/argv(%d)", at, i), e))
		}
	}
	if (c.Shell == "") == (len(c.Argv) == 0) {
		d.rule(at, "must have exactly one of shell and argv")
	}
}

func (d *draft) readinessChecks(path string, v any) {
	d.app.Readiness = nil
	list := d.list(path, v)
	if len(list) > 1 {
		d.rule(path, "got %d checks, expected 1 or less", len(list))
		return
	}
	for i, e := range list {
		at := fmt.Sprintf("%s(%d)", path, i)
		if o, ok := d.object(at, e); ok {
			d.readinessCheck(at, o)
		}
	}
}

func (d *draft) readinessCheck(path string, o *object) {
	d.onlyFields(path, o, "name", "protocol", "path", "portName", "intervalSeconds", "timeoutSeconds", "httpStatusCodesForReady", "preserveLastResponse")
	c := dcos.Check{
		Purpose: dcos.ForReadiness, Probe: dcos.ProbeHTTP, Path: "/", Name: "readinessCheck", PortName: "http-api",
		IntervalMillis: 30_000, TimeoutMillis: 10_000, Codes: []uint16{200},
	}
	d.times(path, o, &c)
	for _, key := range o.keys {
		v, at := o.values[key], path+"/"+key
		if v == nil {
			continue
		}
		switch key {
		case "name":
			c.Name = d.bounded(at, v)
		case "path":
			c.Path = d.bounded(at, v)
		case "portName":
			c.PortName = d.bounded(at, v)
		case "protocol":
			if c.Probe, c.Local = d.probeOf(at, v); c.Local || c.Probe > dcos.ProbeHTTPS {
				d.oneOf(at, fmt.Sprint(v), "HTTP", "HTTPS")
			}
		case "httpStatusCodesForReady":
			c.Codes = nil
			list := d.list(at, v)
			if len(list) == 0 || len(list) > dcos.MaxCheckCodes {
				d.rule(at, "got %d codes, expected 1 to %d", len(list), dcos.MaxCheckCodes)
				continue
			}
			for i, e := range list {
				n, _ := d.whole(fmt.Sprintf("%s(%d)", at, i), e, 999)
				c.Codes = append(c.Codes, uint16(n))
			}
		case "preserveLastResponse":
			if d.flag(at, v) {
				d.noEffect(at, "the answers to checks are not kept")
			}
		}
	}
	if c.TimeoutMillis >= c.IntervalMillis {
		d.rule(path+"/timeoutSeconds", "must be less than intervalSeconds")
	}
	d.app.Readiness = &c
}

// checkChecks checks the checks against the rest of the definition.
func (d *draft) checkChecks() {
	a := &d.app
	for i := range a.HealthChecks {
		c, path := &a.HealthChecks[i], fmt.Sprintf("/healthChecks(%d)", i)
		if (c.Probe == dcos.ProbeCommand) != (len(c.Command()) > 0) {
			d.rule(path+"/command", "must be given for protocol COMMAND, and for no other")
		}
		if c.IPv6 && (!c.Local || a.Container == nil || a.Container.Type != "DOCKER") {
			d.rule(path+"/ipProtocol", "IPv6 is for the MESOS_ protocols of a container of type DOCKER")
		}
		d.checkPort(path, c)
	}
	if a.InfoCheck != nil {
		d.checkPort("/check", a.InfoCheck)
	}
	if r := a.Readiness; r != nil {
		found := false
		for _, p := range a.Ports {
			found = found || p.Name == r.PortName
		}
		if !found {
			d.rule("/readinessChecks(0)/portName", "%q is not the name of one of the app's ports", r.PortName)
		}
	}
}

func (d *draft) checkPort(path string, c *dcos.Check) {
	if c.Probe == dcos.ProbeCommand || c.Port != 0 {
		return
	}
	if n := len(d.app.Ports); int(c.PortIndex) >= n {
		d.rule(path+"/portIndex", "got %d, but the app has %d ports; to check a port that it does not ask for, use port", c.PortIndex, n)
	}
}

// renderChecks writes the checks in Marathon's form.
func renderChecks(a *dcos.App, out *client.App) {
	for i := range a.HealthChecks {
		out.HealthChecks = append(out.HealthChecks, renderHealthCheck(&a.HealthChecks[i]))
	}
	if a.InfoCheck != nil {
		out.Check = renderInfoCheck(a.InfoCheck)
	}
	if r := a.Readiness; r != nil {
		codes := make([]int, len(r.Codes))
		for i, code := range r.Codes {
			codes[i] = int(code)
		}
		out.ReadinessChecks = []client.ReadinessCheck{{
			Name: r.Name, Protocol: protocolOf(r), Path: r.Path, PortName: r.PortName,
			IntervalSeconds: seconds(r.IntervalMillis), TimeoutSeconds: seconds(r.TimeoutMillis), HTTPStatusCodesForReady: codes,
		}}
	}
}

// renderPort returns the endpoint, the port or the port index of a check. A
// command has none of them.
func renderPort(c *dcos.Check) client.PortCheck {
	port, index := int(c.Port), int(c.PortIndex)
	switch {
	case c.Probe == dcos.ProbeCommand:
		return client.PortCheck{}
	case c.PortName != "":
		return client.PortCheck{Endpoint: c.PortName}
	case port != 0:
		return client.PortCheck{Port: &port}
	}
	return client.PortCheck{PortIndex: &index}
}

func renderHealthCheck(c *dcos.Check) client.HealthCheck {
	out := client.HealthCheck{
		Protocol: protocolOf(c), GracePeriodSeconds: seconds(c.GraceMillis), IntervalSeconds: seconds(c.IntervalMillis),
		TimeoutSeconds: seconds(c.TimeoutMillis), DelaySeconds: seconds(c.DelayMillis), MaxConsecutiveFailures: int(c.MaxFailures),
		IgnoreHTTP1xx: c.Ignore1xx,
	}
	at := renderPort(c)
	out.Port, out.PortIndex = at.Port, at.PortIndex
	if c.Probe == dcos.ProbeGRPC || c.Probe == dcos.ProbeGRPCS {
		out.Service = c.Path
	} else {
		out.Path = c.Path
	}
	if c.Shell != "" {
		out.Command = &client.HealthCommand{Value: c.Shell}
	} else if argv := c.Argv; len(argv) > 0 {
		out.Command = &client.HealthCommand{Argv: &argv}
	}
	out.IPProtocol = "IPv4"
	if c.IPv6 {
		out.IPProtocol = "IPv6"
	}
	return out
}

func renderInfoCheck(c *dcos.Check) *client.InfoCheck {
	out := &client.InfoCheck{IntervalSeconds: seconds(c.IntervalMillis), TimeoutSeconds: seconds(c.TimeoutMillis), DelaySeconds: seconds(c.DelayMillis)}
	at := renderPort(c)
	switch c.Probe {
	case dcos.ProbeCommand:
		out.Exec = &client.ExecCheck{Command: client.ExecCommand{Shell: c.Shell, Argv: c.Argv}}
	case dcos.ProbeTCP:
		out.TCP = &at
	default:
		out.HTTP = &client.HTTPCheck{PortCheck: at, Path: c.Path, Scheme: protocolOf(&dcos.Check{Probe: c.Probe})}
	}
	return out
}
