package client

// The checks of apps and pods and their results, in Marathon's format.
type (
	// HealthCheck determines whether an instance is healthy.
	HealthCheck struct {
		Protocol               string         `json:"protocol"`
		Path                   string         `json:"path,omitempty"`
		Service                string         `json:"service,omitempty"` // gRPC service; not part of Marathon's API
		Port                   *int           `json:"port,omitempty"`
		PortIndex              *int           `json:"portIndex,omitempty"`
		Command                *HealthCommand `json:"command,omitempty"`
		GracePeriodSeconds     float64        `json:"gracePeriodSeconds"`
		IntervalSeconds        float64        `json:"intervalSeconds"`
		TimeoutSeconds         float64        `json:"timeoutSeconds"`
		MaxConsecutiveFailures int            `json:"maxConsecutiveFailures"`
		DelaySeconds           float64        `json:"delaySeconds"`
		IgnoreHTTP1xx          bool           `json:"ignoreHttp1xx"`
		IPProtocol             string         `json:"ipProtocol"`
	}
	// HealthCommand is the shell command of a health check.
	HealthCommand struct {
		Value string `json:"value"`
		// Argv runs without a shell, in place of Value; not part of Marathon's API.
		Argv *[]string `json:"argv,omitempty"`
	}
	// InfoCheck is the informational check of an app or of a pod's container.
	// Exactly one of HTTP, TCP and Exec is set.
	InfoCheck struct {
		HTTP            *HTTPCheck `json:"http,omitempty"`
		TCP             *PortCheck `json:"tcp,omitempty"`
		Exec            *ExecCheck `json:"exec,omitempty"`
		IntervalSeconds float64    `json:"intervalSeconds"`
		TimeoutSeconds  float64    `json:"timeoutSeconds"`
		DelaySeconds    float64    `json:"delaySeconds"`
	}
	// ContainerCheck determines whether a container of a pod is healthy.
	ContainerCheck struct {
		InfoCheck
		GracePeriodSeconds     float64 `json:"gracePeriodSeconds"`
		MaxConsecutiveFailures int     `json:"maxConsecutiveFailures"`
	}
	// PortCheck names the port to check: for an app by number or index, for a
	// container by endpoint.
	PortCheck struct {
		Port      *int   `json:"port,omitempty"`
		PortIndex *int   `json:"portIndex,omitempty"`
		Endpoint  string `json:"endpoint,omitempty"`
	}
	// HTTPCheck requests a path over HTTP.
	HTTPCheck struct {
		PortCheck
		Path   string `json:"path,omitempty"`
		Scheme string `json:"scheme"`
	}
	// ExecCheck runs a command.
	ExecCheck struct {
		Command ExecCommand `json:"command"`
	}
	// ExecCommand is a shell command or a list of arguments.
	ExecCommand struct {
		Shell string   `json:"shell,omitempty"`
		Argv  []string `json:"argv,omitempty"`
	}
	// ReadinessCheck determines whether a new instance is ready.
	ReadinessCheck struct {
		Name                    string  `json:"name"`
		Protocol                string  `json:"protocol"`
		Path                    string  `json:"path"`
		PortName                string  `json:"portName"`
		IntervalSeconds         float64 `json:"intervalSeconds"`
		TimeoutSeconds          float64 `json:"timeoutSeconds"`
		HTTPStatusCodesForReady []int   `json:"httpStatusCodesForReady"`
		PreserveLastResponse    bool    `json:"preserveLastResponse"`
	}
	// HealthCheckResult is the result of a task's health check.
	HealthCheckResult struct {
		Alive               bool   `json:"alive"`
		ConsecutiveFailures int    `json:"consecutiveFailures"`
		LastFailureCause    string `json:"lastFailureCause,omitempty"`
		InstanceID          string `json:"instanceId"`
	}
	// CheckResult is the result of an informational check. Exactly one field
	// is set.
	CheckResult struct {
		HTTP    *HTTPResult    `json:"http,omitempty"`
		TCP     *TCPResult     `json:"tcp,omitempty"`
		Command *CommandResult `json:"command,omitempty"`
	}
	// HTTPResult is the result of an HTTP check.
	HTTPResult struct {
		StatusCode int `json:"statusCode"`
	}
	// TCPResult is the result of a TCP check.
	TCPResult struct {
		Succeeded bool `json:"succeeded"`
	}
	// CommandResult is the result of a command check.
	CommandResult struct {
		ExitCode int `json:"exitCode"`
	}
	// ReadinessCheckResult is the result of a task's readiness check.
	ReadinessCheckResult struct {
		Name   string `json:"name"`
		TaskID string `json:"taskId"`
		Ready  bool   `json:"ready"`
	}
)
