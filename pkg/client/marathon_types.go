package client

import "encoding/json"

// The JSON types of Marathon's API, as dcos writes them. Fields without omitempty
// are always present.
type (
	// App is an app definition, with the status that Marathon adds when it is
	// read.
	App struct {
		ID                    string            `json:"id"`
		Cmd                   string            `json:"cmd,omitempty"`
		Args                  []string          `json:"args,omitempty"`
		User                  string            `json:"user,omitempty"`
		Env                   map[string]string `json:"env,omitempty"`
		Instances             int               `json:"instances"`
		CPUs                  float64           `json:"cpus"`
		Mem                   float64           `json:"mem"`
		Disk                  float64           `json:"disk"`
		GPUs                  int64             `json:"gpus"`
		Executor              string            `json:"executor"`
		Constraints           [][]string        `json:"constraints,omitempty"`
		AcceptedResourceRoles []string          `json:"acceptedResourceRoles,omitempty"`
		Role                  string            `json:"role"`
		Labels                map[string]string `json:"labels"`
		Container             *AppContainer     `json:"container,omitempty"`
		Networks              []Network         `json:"networks"`
		PortDefinitions       []PortDefinition  `json:"portDefinitions"`
		RequirePorts          bool              `json:"requirePorts"`
		BackoffSeconds        float64           `json:"backoffSeconds"`
		BackoffFactor         float64           `json:"backoffFactor"`
		MaxLaunchDelaySeconds float64           `json:"maxLaunchDelaySeconds"`
		KillGraceSeconds      *float64          `json:"taskKillGracePeriodSeconds,omitempty"`
		UpgradeStrategy       UpgradeStrategy   `json:"upgradeStrategy"`
		// UnreachableStrategy is "disabled" or an object.
		UnreachableStrategy json.RawMessage `json:"unreachableStrategy"`
		// Fence "lease" guarantees that an instance never runs twice at the same time;
		// not part of Marathon's API.
		Fence          string          `json:"fence,omitempty"`
		Fetch          []Artifact      `json:"fetch,omitempty"`
		Residency      *Residency      `json:"residency,omitempty"`
		KillSelection  string          `json:"killSelection"`
		TTY            *bool           `json:"tty,omitempty"`
		ResourceLimits *ResourceLimits `json:"resourceLimits,omitempty"`
		// Resize "live" resizes running tasks in place if their nodes have room, instead
		// of replacing them; not part of Marathon's API.
		Resize string `json:"resize,omitempty"`
		// Priority is best-effort, low, high or critical, and absent for normal. Rightsize is
		// off, cpu or all, and absent if the role decides; a write without it keeps the setting,
		// and "role" removes it. Neither is part of Marathon's API.
		Priority  string `json:"priority,omitempty"`
		Rightsize string `json:"rightsize,omitempty"`
		// Spot allows spot machines, which may be taken back at short notice; not part of Marathon's API.
		Spot bool `json:"spot,omitempty"`
		// GPUShare asks for a part of one GPU, instead of GPUs. GPUModel and GPUMem, in MiB, choose among
		// GPUs. None of them is part of Marathon's API.
		GPUShare float64 `json:"gpuShare,omitempty"`
		GPUModel string  `json:"gpuModel,omitempty"`
		GPUMem   int64   `json:"gpuMem,omitempty"`
		// EveryNode runs one instance on each node; not part of Marathon's API.
		EveryNode bool `json:"everyNode,omitempty"`
		// Routes bring requests to the app; not part of Marathon's API.
		Routes []AppRoute `json:"routes,omitempty"`
		// Autoscale lets the cluster set Instances; not part of Marathon's API.
		Autoscale *Autoscale `json:"autoscale,omitempty"`
		// Dependencies are the apps and groups that a deployment of a group brings up first.
		Dependencies []string `json:"dependencies,omitempty"`
		// Aliases are short names on the app's networks; not part of Marathon's API.
		Aliases []string `json:"aliases,omitempty"`
		// Secrets are those that the app names by their keys; in Env, see SecretVariable.
		Secrets map[string]SecretSource `json:"secrets,omitempty"`
		// Files are written before a task starts; not part of Marathon's API.
		Files []AppFile `json:"files,omitempty"`
		// Checks that the agents run for each instance.
		HealthChecks    []HealthCheck    `json:"healthChecks,omitempty"`
		Check           *InfoCheck       `json:"check,omitempty"`
		ReadinessChecks []ReadinessCheck `json:"readinessChecks,omitempty"`
		Version         string           `json:"version,omitempty"`
		VersionInfo     *VersionInfo     `json:"versionInfo,omitempty"`
		ImageDigest     string           `json:"imageDigest,omitempty"` // the image that all instances of this configuration run; not part of Marathon's API

		// Present if the app is read with counts, deployments, tasks or failures.
		*AppCounts
		Deployments     *[]DeploymentRef `json:"deployments,omitempty"`
		Tasks           *[]AppTask       `json:"tasks,omitempty"`
		LastTaskFailure *TaskFailure     `json:"lastTaskFailure,omitempty"`
	}
	// AppCounts are an app's task counts.
	AppCounts struct {
		TasksStaged    int `json:"tasksStaged"`
		TasksRunning   int `json:"tasksRunning"`
		TasksHealthy   int `json:"tasksHealthy"`
		TasksUnhealthy int `json:"tasksUnhealthy"`
	}
	// Artifact is a file that is fetched into the sandbox before the task
	// starts. Checksum, as sha256:HEX, is not part of Marathon's API.
	Artifact struct {
		URI        string `json:"uri"`
		Extract    bool   `json:"extract"`
		Executable bool   `json:"executable"`
		Cache      bool   `json:"cache"`
		DestPath   string `json:"destPath,omitempty"`
		Checksum   string `json:"checksum,omitempty"`
	}
	// AppContainer runs the app in an image or on the host's file system.
	AppContainer struct {
		Type    string           `json:"type"`
		Docker  *DockerContainer `json:"docker,omitempty"`
		Volumes []AppVolume      `json:"volumes"`
		// LinuxInfo holds kernel settings of the container.
		LinuxInfo *LinuxInfo `json:"linuxInfo,omitempty"`
		// PortMappings is nil for host networking.
		PortMappings *[]PortMapping `json:"portMappings,omitempty"`
	}
	// AppVolume is a volume from the host (absolute HostPath), from the
	// sandbox (relative HostPath), persistent, or a file with the value of a secret.
	AppVolume struct {
		ContainerPath string            `json:"containerPath"`
		Mode          string            `json:"mode"`
		HostPath      string            `json:"hostPath,omitempty"`
		Persistent    *PersistentVolume `json:"persistent,omitempty"`
		Secret        string            `json:"secret,omitempty"` // a key of the app's secrets
		External      *ExternalVolume   `json:"external,omitempty"`
		From          *SharedVolume     `json:"from,omitempty"`
	}
	// PersistentVolume describes a persistent volume. Size is in MiB.
	PersistentVolume struct {
		Size int64  `json:"size"`
		Type string `json:"type"`
		// These choose among the disks of type mount or path. Constraints is a pointer so
		// that the struct can be compared.
		MaxSize     int64       `json:"maxSize,omitempty"`
		ProfileName string      `json:"profileName,omitempty"`
		Constraints *[][]string `json:"constraints,omitempty"`
	}
	// Residency controls instances with persistent volumes whose node is lost.
	Residency struct {
		TaskLostBehavior                 string `json:"taskLostBehavior"`
		RelaunchEscalationTimeoutSeconds int64  `json:"relaunchEscalationTimeoutSeconds"`
	}
	// LocalVolume is a persistent volume that a task uses.
	LocalVolume struct {
		RunSpecID     string `json:"runSpecId"`
		ContainerPath string `json:"containerPath"`
		UUID          string `json:"uuid"`
		PersistenceID string `json:"persistenceId"`
	}
	// LinuxInfo is Marathon's linuxInfo, with the capabilities and limits of
	// Mesos' LinuxInfo.
	LinuxInfo struct {
		Seccomp               *Seccomp  `json:"seccomp,omitempty"`
		IPCInfo               *IPCInfo  `json:"ipcInfo,omitempty"`
		EffectiveCapabilities *[]string `json:"effectiveCapabilities,omitempty"`
		BoundingCapabilities  *[]string `json:"boundingCapabilities,omitempty"`
		Rlimits               []Rlimit  `json:"rlimits,omitempty"`
	}
	// Seccomp configures the system call filter.
	Seccomp struct {
		Unconfined bool `json:"unconfined"`
	}
	// IPCInfo configures shared memory. ShmSize is in MiB.
	IPCInfo struct {
		Mode    string `json:"mode"`
		ShmSize *int64 `json:"shmSize,omitempty"`
	}
	// Rlimit is a resource limit of a process. Without values it is unlimited.
	Rlimit struct {
		Type string  `json:"type"`
		Soft *uint64 `json:"soft,omitempty"`
		Hard *uint64 `json:"hard,omitempty"`
	}
	// ResourceLimits let a task use more than it requests, up to a limit. Each
	// is a number or "unlimited".
	ResourceLimits struct {
		CPUs json.RawMessage `json:"cpus,omitempty"`
		Mem  json.RawMessage `json:"mem,omitempty"`
	}
	// PortMapping forwards a host port to a port in the task's own network.
	PortMapping struct {
		ContainerPort int               `json:"containerPort"`
		HostPort      int               `json:"hostPort"`
		ServicePort   int               `json:"servicePort"`
		Protocol      string            `json:"protocol"`
		Name          string            `json:"name,omitempty"`
		Labels        map[string]string `json:"labels,omitempty"`
		// NoHostPort is set for a port that is reached only over the overlay.
		NoHostPort bool `json:"-"`
	}
	// DockerContainer names the image and its options.
	DockerContainer struct {
		Image          string            `json:"image"`
		ForcePullImage bool              `json:"forcePullImage"`
		Privileged     bool              `json:"privileged"`
		Parameters     []DockerParameter `json:"parameters"`
		// PullConfig names the secret with the logins for the image's registry.
		PullConfig *SecretKey `json:"pullConfig,omitempty"`
	}
	// DockerParameter is one option of docker run.
	DockerParameter struct {
		Key   string `json:"key"`
		Value string `json:"value"`
	}
	// Network is a network of an app.
	Network struct {
		Mode string `json:"mode"`
		Name string `json:"name,omitempty"`
	}
	// PortDefinition requests a host port.
	PortDefinition struct {
		Port     int               `json:"port"`
		Protocol string            `json:"protocol"`
		Name     string            `json:"name,omitempty"`
		Labels   map[string]string `json:"labels,omitempty"`
	}
	// UpgradeStrategy limits how far a rolling update may go below and above
	// the wanted number of instances.
	UpgradeStrategy struct {
		MinimumHealthCapacity float64 `json:"minimumHealthCapacity"`
		MaximumOverCapacity   float64 `json:"maximumOverCapacity"`
		// Canary and Rollback make deployments careful; not part of Marathon's API.
		Canary   *Canary   `json:"canary,omitempty"`
		Rollback *Rollback `json:"rollback,omitempty"`
	}
	// VersionInfo tells when an app was last scaled and last changed.
	VersionInfo struct {
		LastScalingAt      string `json:"lastScalingAt"`
		LastConfigChangeAt string `json:"lastConfigChangeAt"`
	}
	// AppTask is a task as Marathon's API shows it.
	AppTask struct {
		ID                 string              `json:"id"`
		AppID              string              `json:"appId"`
		Host               string              `json:"host"`
		SlaveID            string              `json:"slaveId,omitempty"`
		State              string              `json:"state"`
		Ports              []int               `json:"ports"`
		ServicePorts       []int               `json:"servicePorts"`
		IPAddresses        []IPAddress         `json:"ipAddresses"`
		StagedAt           string              `json:"stagedAt,omitempty"`
		StartedAt          string              `json:"startedAt,omitempty"`
		Version            string              `json:"version,omitempty"`
		HealthCheckResults []HealthCheckResult `json:"healthCheckResults"`
		CheckResult        *CheckResult        `json:"checkResult,omitempty"`
		LocalVolumes       []LocalVolume       `json:"localVolumes"`
		Region             string              `json:"region,omitempty"`
		Zone               string              `json:"zone,omitempty"`
		Role               string              `json:"role"`
	}
	// IPAddress is an address of a task.
	IPAddress struct {
		IPAddress string `json:"ipAddress"`
		Protocol  string `json:"protocol"`
	}
	// TaskFailure describes the last failed task of an app.
	TaskFailure struct {
		AppID     string `json:"appId"`
		Host      string `json:"host"`
		Message   string `json:"message"`
		State     string `json:"state"`
		TaskID    string `json:"taskId"`
		Timestamp string `json:"timestamp"`
		Version   string `json:"version"`
		SlaveID   string `json:"slaveId,omitempty"`
	}
	// DeploymentRef names a deployment.
	DeploymentRef struct {
		ID string `json:"id"`
	}
	// DeploymentResult answers every call that starts a deployment.
	DeploymentResult struct {
		Version      string `json:"version"`
		DeploymentID string `json:"deploymentId"`
		// FieldChanges is a pointer so that results can be compared with ==. It is
		// not nil in a result that was decoded, or returned by a Client.
		*FieldChanges
	}
	// FieldChanges tells what an update changed; not part of Marathon's API.
	FieldChanges struct {
		// Changed maps apps to their changed fields, such as "container.docker.image".
		Changed map[string][]string `json:"changed,omitempty"`
	}
	// DeploymentInfo is a deployment in progress.
	DeploymentInfo struct {
		ID             string             `json:"id"`
		Version        string             `json:"version"`
		AffectedApps   []string           `json:"affectedApps" null:"never"`
		AffectedPods   []string           `json:"affectedPods" null:"never"`
		Steps          []DeploymentStep   `json:"steps"`
		CurrentActions []DeploymentAction `json:"currentActions" null:"never"`
		CurrentStep    int                `json:"currentStep"`
		TotalSteps     int                `json:"totalSteps"`
		// Care is set while it watches a new version; not part of Marathon's API.
		Care *Care `json:"care,omitempty"`
		// Group is set if it is a GroupDeployment. PartOf is the id of the one that has started it,
		// while that runs. Neither is part of Marathon's API.
		Group  string `json:"group,omitempty"`
		PartOf string `json:"partOf,omitempty"`
	}
	// DeploymentStep is a set of actions that run at the same time.
	DeploymentStep struct {
		Actions []DeploymentAction `json:"actions" null:"never"`
	}
	// DeploymentAction is a change of one app or pod.
	DeploymentAction struct {
		Action                string                 `json:"action"`
		App                   string                 `json:"app,omitempty"`
		Pod                   string                 `json:"pod,omitempty"`
		ReadinessCheckResults []ReadinessCheckResult `json:"readinessCheckResults"`
	}
	// Queue is the launch queue.
	Queue struct {
		Queue []QueueEntry `json:"queue"`
	}
	// QueueEntry is an app or pod with instances that are waiting. For a pod,
	// App is set as well, because clients of Marathon fail without it.
	QueueEntry struct {
		App                    App           `json:"app"`
		Pod                    *Pod          `json:"pod,omitempty"`
		Count                  int           `json:"count"`
		Role                   string        `json:"role"`
		Since                  string        `json:"since"`
		Delay                  QueueDelay    `json:"delay"`
		ProcessedOffersSummary OffersSummary `json:"processedOffersSummary"`
	}
	// QueueDelay is the current backoff.
	QueueDelay struct {
		TimeLeftSeconds int  `json:"timeLeftSeconds"`
		Overdue         bool `json:"overdue"`
	}
	// OffersSummary counts nodes the way Marathon counts offers.
	OffersSummary struct {
		ProcessedOffersCount       int             `json:"processedOffersCount"`
		UnusedOffersCount          int             `json:"unusedOffersCount"`
		RejectSummaryLastOffers    []RejectSummary `json:"rejectSummaryLastOffers"`
		RejectSummaryLaunchAttempt []RejectSummary `json:"rejectSummaryLaunchAttempt"`
	}
	// RejectSummary counts the nodes that one filter rejected.
	RejectSummary struct {
		Reason    string `json:"reason"`
		Declined  int    `json:"declined"`
		Processed int    `json:"processed"`
	}
	// MarathonError is the body of every error of Marathon's API.
	MarathonError struct {
		Message     string          `json:"message"`
		Details     json.RawMessage `json:"details,omitempty"` // a list of FieldErrors, or a string
		Deployments []DeploymentRef `json:"deployments,omitempty"`
	}
	// FieldErrors holds the errors of one field.
	FieldErrors struct {
		Path   string   `json:"path"`
		Errors []string `json:"errors"`
		// Kind is set if all errors have reasons of the same kind: undefined or cycle.
		Kind string `json:"kind,omitempty"`
	}
)
