package client

import "encoding/json"

// The JSON types of Marathon's pods, as dcos writes them.
type (
	// Pod is the definition of a pod: containers that run together as one
	// instance.
	Pod struct {
		ID                string            `json:"id"`
		Labels            map[string]string `json:"labels,omitempty"`
		Version           string            `json:"version,omitempty"`
		User              string            `json:"user,omitempty"`
		Environment       map[string]string `json:"environment,omitempty"`
		Containers        []PodContainer    `json:"containers"`
		Volumes           []PodVolume       `json:"volumes"`
		Networks          []Network         `json:"networks"`
		Scaling           PodScaling        `json:"scaling"`
		Scheduling        PodScheduling     `json:"scheduling"`
		ExecutorResources PodResources      `json:"executorResources"`
		Role              string            `json:"role"`
		// Fence, Routes and Aliases are the same as in App.
		Fence  string     `json:"fence,omitempty"`
		Routes []AppRoute `json:"routes,omitempty"`
		// Priority, Rightsize and Spot are the same as in App.
		Priority  string `json:"priority,omitempty"`
		Rightsize string `json:"rightsize,omitempty"`
		Spot      bool   `json:"spot,omitempty"`
		// GPUModel and GPUMem are the same as in App.
		GPUModel string `json:"gpuModel,omitempty"`
		GPUMem   int64  `json:"gpuMem,omitempty"`
		// Secrets are the same as in App.
		Secrets map[string]SecretSource `json:"secrets,omitempty"`
		Aliases []string                `json:"aliases,omitempty"`
		// Autoscale is as in App.
		Autoscale *Autoscale `json:"autoscale,omitempty"`
		// Dependencies are as in App; not part of Marathon's API.
		Dependencies []string `json:"dependencies,omitempty"`
	}
	// PodContainer is one container of a pod.
	PodContainer struct {
		Name string `json:"name"`
		// Kind is "init" or "sidecar", or absent for a main container; not part of
		// Marathon's API.
		Kind           string            `json:"kind,omitempty"`
		Exec           *PodExec          `json:"exec,omitempty"`
		Resources      PodResources      `json:"resources"`
		ResourceLimits *ResourceLimits   `json:"resourceLimits,omitempty"`
		Endpoints      []PodEndpoint     `json:"endpoints,omitempty"`
		Image          *PodImage         `json:"image,omitempty"`
		Environment    map[string]string `json:"environment,omitempty"`
		User           string            `json:"user,omitempty"`
		HealthCheck    *ContainerCheck   `json:"healthCheck,omitempty"`
		Check          *InfoCheck        `json:"check,omitempty"`
		VolumeMounts   []PodMount        `json:"volumeMounts,omitempty"`
		Artifacts      []Artifact        `json:"artifacts,omitempty"`
		Labels         map[string]string `json:"labels,omitempty"`
		Lifecycle      *PodLifecycle     `json:"lifecycle,omitempty"`
		TTY            bool              `json:"tty,omitempty"`
		LinuxInfo      *LinuxInfo        `json:"linuxInfo,omitempty"`
		// Files are the paths of the files that the package of a service puts into the
		// container; not part of Marathon's API.
		Files []string `json:"files,omitempty"`
	}
	// PodExec is the command that a container runs.
	PodExec struct {
		Command            ExecCommand `json:"command"`
		OverrideEntrypoint *bool       `json:"overrideEntrypoint,omitempty"`
	}
	// PodResources are the resources of a container, an executor or an
	// instance.
	PodResources struct {
		CPUs float64 `json:"cpus"`
		Mem  float64 `json:"mem"`
		Disk float64 `json:"disk"`
		GPUs int64   `json:"gpus"`
	}
	// PodEndpoint is a port of a container.
	PodEndpoint struct {
		Name          string            `json:"name"`
		ContainerPort *int              `json:"containerPort,omitempty"`
		HostPort      *int              `json:"hostPort,omitempty"`
		Protocol      []string          `json:"protocol"`
		Labels        map[string]string `json:"labels,omitempty"`
	}
	// PodImage names a container's image.
	PodImage struct {
		Kind      string `json:"kind"`
		ID        string `json:"id"`
		ForcePull bool   `json:"forcePull"`
		// PullConfig names the secret with the logins for the image's registry.
		PullConfig *SecretKey `json:"pullConfig,omitempty"`
	}
	// PodMount mounts a volume of the pod in a container.
	PodMount struct {
		Name      string `json:"name"`
		MountPath string `json:"mountPath"`
		ReadOnly  bool   `json:"readOnly"`
	}
	// PodVolume is a volume of a pod: a directory of the instance, a directory
	// of the host (Host), a persistent volume, or a file with the value of a secret.
	PodVolume struct {
		Name       string            `json:"name"`
		Host       string            `json:"host,omitempty"`
		Persistent *PersistentVolume `json:"persistent,omitempty"`
		Secret     string            `json:"secret,omitempty"` // a key of the pod's secrets
		External   *ExternalVolume   `json:"external,omitempty"`
	}
	// PodLifecycle controls how a container is stopped.
	PodLifecycle struct {
		KillGracePeriodSeconds float64 `json:"killGracePeriodSeconds"`
	}
	// PodScaling is the wanted number of instances.
	PodScaling struct {
		Kind      string `json:"kind"`
		Instances int    `json:"instances"`
	}
	// PodScheduling controls placement, backoff, upgrades and the order in
	// which instances are killed.
	PodScheduling struct {
		Backoff       PodBackoff      `json:"backoff"`
		Upgrade       UpgradeStrategy `json:"upgrade"`
		Placement     PodPlacement    `json:"placement"`
		KillSelection string          `json:"killSelection"`
		// UnreachableStrategy is "disabled" or an object.
		UnreachableStrategy json.RawMessage `json:"unreachableStrategy"`
		// Residency is an extension of dcos, for what UnreachableStrategy cannot say.
		Residency *Residency `json:"residency,omitempty"`
	}
	// PodBackoff delays restarts of a pod that keeps failing. Times are in
	// seconds.
	PodBackoff struct {
		Backoff        float64 `json:"backoff"`
		BackoffFactor  float64 `json:"backoffFactor"`
		MaxLaunchDelay float64 `json:"maxLaunchDelay"`
	}
	// PodPlacement restricts where instances run.
	PodPlacement struct {
		Constraints           []PodConstraint `json:"constraints"`
		AcceptedResourceRoles []string        `json:"acceptedResourceRoles"`
	}
	// PodConstraint is a placement constraint.
	PodConstraint struct {
		FieldName string `json:"fieldName"`
		Operator  string `json:"operator"`
		Value     string `json:"value,omitempty"`
	}

	// PodStatus is a pod with its instances.
	PodStatus struct {
		ID                 string           `json:"id"`
		Spec               Pod              `json:"spec"`
		Status             string           `json:"status"` // STABLE, DEGRADED or TERMINAL
		StatusSince        string           `json:"statusSince"`
		Message            string           `json:"message,omitempty"`
		Instances          []PodInstance    `json:"instances"`
		TerminationHistory []PodTermination `json:"terminationHistory"`
		LastUpdated        string           `json:"lastUpdated"`
		LastChanged        string           `json:"lastChanged"`
	}
	// PodInstance is one instance of a pod.
	PodInstance struct {
		ID            string               `json:"id"`
		Status        string               `json:"status"` // PENDING, STAGING, STABLE, DEGRADED or TERMINAL
		StatusSince   string               `json:"statusSince"`
		Message       string               `json:"message,omitempty"`
		Conditions    []PodCondition       `json:"conditions"`
		AgentHostname string               `json:"agentHostname,omitempty"`
		AgentID       string               `json:"agentId,omitempty"`
		AgentRegion   string               `json:"agentRegion,omitempty"`
		AgentZone     string               `json:"agentZone,omitempty"`
		Resources     PodResources         `json:"resources"`
		Networks      []PodNetwork         `json:"networks"`
		Containers    []PodContainerStatus `json:"containers"`
		SpecReference string               `json:"specReference"`
		LocalVolumes  []LocalVolume        `json:"localVolumes"`
		LastUpdated   string               `json:"lastUpdated"`
		LastChanged   string               `json:"lastChanged"`
		Role          string               `json:"role"`
	}
	// PodNetwork holds the addresses of an instance in one network.
	PodNetwork struct {
		Name      string   `json:"name,omitempty"`
		Addresses []string `json:"addresses"`
	}
	// PodCondition is a condition of an instance or a container, such as its
	// health.
	PodCondition struct {
		Name        string `json:"name"`
		Value       string `json:"value"`
		Reason      string `json:"reason,omitempty"`
		LastChanged string `json:"lastChanged"`
		LastUpdated string `json:"lastUpdated"`
	}
	// PodContainerStatus is the status of one container of an instance.
	PodContainerStatus struct {
		Name        string              `json:"name"`
		Status      string              `json:"status"` // a task state of Mesos, such as TASK_RUNNING
		StatusSince string              `json:"statusSince"`
		Message     string              `json:"message,omitempty"`
		Conditions  []PodCondition      `json:"conditions"`
		ContainerID string              `json:"containerId,omitempty"` // the container's task id
		ImageDigest string              `json:"imageDigest,omitempty"` // as in App; not part of Marathon's API
		Endpoints   []PodEndpointStatus `json:"endpoints"`
		CheckResult *CheckResult        `json:"checkResult,omitempty"` // as in AppTask; not part of Marathon's API
		Resources   *PodResources       `json:"resources,omitempty"`
		Termination *PodExit            `json:"termination,omitempty"`
		LastUpdated string              `json:"lastUpdated"`
		LastChanged string              `json:"lastChanged"`
	}
	// PodEndpointStatus is the port assigned to an endpoint.
	PodEndpointStatus struct {
		Name              string `json:"name"`
		AllocatedHostPort *int   `json:"allocatedHostPort,omitempty"`
		Healthy           *bool  `json:"healthy,omitempty"`
	}
	// PodExit tells how a container ended.
	PodExit struct {
		ExitCode *int   `json:"exitCode,omitempty"`
		Message  string `json:"message,omitempty"`
	}
	// PodTermination is an instance that failed.
	PodTermination struct {
		InstanceID   string            `json:"instanceID"`
		StartedAt    string            `json:"startedAt"`
		TerminatedAt string            `json:"terminatedAt"`
		Message      string            `json:"message,omitempty"`
		Containers   []PodContainerEnd `json:"containers"`
	}
	// PodContainerEnd is a container of an instance that failed.
	PodContainerEnd struct {
		ContainerID    string   `json:"containerId"`
		LastKnownState string   `json:"lastKnownState,omitempty"`
		Termination    *PodExit `json:"termination,omitempty"`
	}
	// KilledInstance is an instance of a pod that is being killed.
	KilledInstance struct {
		InstanceID          string           `json:"instanceId"`
		State               PodInstanceState `json:"state"`
		AgentInfo           *PodAgent        `json:"agentInfo,omitempty"`
		RunSpecVersion      string           `json:"runSpecVersion"`
		UnreachableStrategy json.RawMessage  `json:"unreachableStrategy"`
	}
	// PodInstanceState is the condition of an instance and its goal: Running,
	// Stopped, or Decommissioned if nothing will replace it.
	PodInstanceState struct {
		Condition   string `json:"condition"`
		Since       string `json:"since"`
		ActiveSince string `json:"activeSince,omitempty"`
		Healthy     *bool  `json:"healthy,omitempty"`
		Goal        string `json:"goal"`
	}
	// PodAgent is the node where an instance runs.
	PodAgent struct {
		Host       string   `json:"host"`
		AgentID    string   `json:"agentId,omitempty"`
		Region     string   `json:"region,omitempty"`
		Zone       string   `json:"zone,omitempty"`
		Attributes []string `json:"attributes"`
	}
)
