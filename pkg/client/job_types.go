package client

import "encoding/json"

// The JSON types of Metronome's API, as dcos writes them. Their times end in +0000.
type (
	// Job is a job's definition. Before and After are not part of Metronome's API.
	Job struct {
		ID           string            `json:"id"`
		Description  string            `json:"description,omitempty"`
		Labels       map[string]string `json:"labels" null:"never"`
		Dependencies []JobRef          `json:"dependencies" null:"never"`
		// Before names the apps and groups that a deployment changes only when the job has
		// succeeded, After those that it brings up first.
		Before    []string   `json:"before,omitempty"`
		After     []string   `json:"after,omitempty"`
		Schedules []Schedule `json:"schedules" null:"never"`
		Run       JobWork    `json:"run"`

		// Present if they are asked for.
		ActiveRuns     *[]JobRun   `json:"activeRuns,omitempty"`
		HistorySummary *JobSummary `json:"historySummary,omitempty"`
		History        *JobHistory `json:"history,omitempty"`
	}
	// JobRef names a job.
	JobRef struct {
		ID string `json:"id"`
	}
	// JobWork is what a run of a job does.
	JobWork struct {
		Cmd              string                  `json:"cmd,omitempty"`
		Args             []string                `json:"args,omitempty"`
		User             string                  `json:"user,omitempty"`
		CPUs             float64                 `json:"cpus"`
		Mem              float64                 `json:"mem"`
		Disk             float64                 `json:"disk"`
		GPUs             int64                   `json:"gpus"`
		GPUShare         float64                 `json:"gpuShare,omitempty"`
		GPUModel         string                  `json:"gpuModel,omitempty"`
		GPUMem           int64                   `json:"gpuMem,omitempty"`
		Env              Variables               `json:"env" null:"never"`
		Secrets          map[string]SecretSource `json:"secrets" null:"never"`
		Placement        JobPlacement            `json:"placement"`
		Artifacts        []Artifact              `json:"artifacts" null:"never"`
		MaxLaunchDelay   int64                   `json:"maxLaunchDelay"`
		Docker           *JobDocker              `json:"docker,omitempty"`
		UCR              *JobUCR                 `json:"ucr,omitempty"`
		Volumes          []JobVolume             `json:"volumes" null:"never"`
		Restart          JobRestart              `json:"restart"`
		KillGraceSeconds *float64                `json:"taskKillGracePeriodSeconds,omitempty"`
		Networks         []Network               `json:"networks" null:"never"`

		// The rest is not part of Metronome's API. Array, such as "1-1000%50", asks for a
		// task for each number, at most 50 at a time. TimeoutSeconds stops a run that takes
		// longer. The others are as in an app.
		TimeoutSeconds int64           `json:"timeoutSeconds,omitempty"`
		Array          string          `json:"array,omitempty"`
		Priority       string          `json:"priority,omitempty"`
		Rightsize      string          `json:"rightsize,omitempty"`
		Spot           bool            `json:"spot,omitempty"`
		Role           string          `json:"role,omitempty"`
		ResourceLimits *ResourceLimits `json:"resourceLimits,omitempty"`
		LinuxInfo      *LinuxInfo      `json:"linuxInfo,omitempty"`
		Files          []AppFile       `json:"files,omitempty"`
		TTY            bool            `json:"tty,omitempty"`

		// Nodes asks for so many members, each on a node of its own, that start, fail and give way
		// together. Together asks the same of the elements of Array, which may share nodes.
		Nodes    int  `json:"nodes,omitempty"`
		Together bool `json:"together,omitempty"`
		// Within is a field of nodes, such as "@zone" or "rack", in which those of all members are alike.
		Within string `json:"within,omitempty"`
		// MPI runs the command only in the first of Nodes, from which mpirun reaches the others.
		MPI bool `json:"mpi,omitempty"`
		// StartingDeadlineSeconds fails a run that has waited so long for its first node.
		StartingDeadlineSeconds int64 `json:"startingDeadlineSeconds,omitempty"`
	}
	// JobPlacement chooses the nodes of a job's tasks.
	JobPlacement struct {
		Constraints []JobConstraint `json:"constraints" null:"never"`
	}
	// JobConstraint is a condition on nodes.
	JobConstraint struct {
		Attribute string `json:"attribute"`
		Operator  string `json:"operator" enum:"IS,LIKE,UNLIKE"`
		Value     string `json:"value,omitempty"`
	}
	// JobDocker names an image, in the form for Docker.
	JobDocker struct {
		Image          string            `json:"image"`
		ForcePullImage bool              `json:"forcePullImage"`
		Privileged     bool              `json:"privileged"`
		Parameters     []DockerParameter `json:"parameters" null:"never"`
		PullConfig     *SecretKey        `json:"pullConfig,omitempty"`
	}
	// JobUCR names an image, in the form for Mesos' runtime. Both forms run alike.
	JobUCR struct {
		Image      JobImage `json:"image"`
		Privileged bool     `json:"privileged"`
	}
	// JobImage is the image of a JobUCR.
	JobImage struct {
		ID         string     `json:"id"`
		Kind       string     `json:"kind"`
		ForcePull  bool       `json:"forcePull"`
		PullConfig *SecretKey `json:"pullConfig,omitempty"`
	}
	// JobVolume is a path of the host, or a file with the value of a secret.
	JobVolume struct {
		ContainerPath string        `json:"containerPath"`
		HostPath      string        `json:"hostPath,omitempty"`
		Mode          string        `json:"mode,omitempty"`
		Secret        string        `json:"secret,omitempty"`
		From          *SharedVolume `json:"from,omitempty"`
	}
	// JobRestart says whether a failed task is started again. MaxRetries is not part of
	// Metronome's API.
	JobRestart struct {
		Policy                string `json:"policy" enum:"NEVER,ON_FAILURE"`
		ActiveDeadlineSeconds int64  `json:"activeDeadlineSeconds,omitempty"`
		MaxRetries            int    `json:"maxRetries,omitempty"`
	}
	// Schedule starts runs of a job at the times of a cron expression.
	Schedule struct {
		ID                      string `json:"id"`
		Cron                    string `json:"cron"`
		Timezone                string `json:"timezone"`
		StartingDeadlineSeconds int64  `json:"startingDeadlineSeconds"`
		ConcurrencyPolicy       string `json:"concurrencyPolicy" enum:"ALLOW,FORBID"`
		Enabled                 bool   `json:"enabled"`
		NextRunAt               string `json:"nextRunAt,omitempty"`
	}
	// JobRun is a run as Metronome's API shows it. Run tells more.
	JobRun struct {
		ID          string       `json:"id"`
		JobID       string       `json:"jobId"`
		Status      string       `json:"status" enum:"INITIAL,STARTING,ACTIVE,SUCCESS,FAILED"`
		CreatedAt   string       `json:"createdAt"`
		CompletedAt *string      `json:"completedAt"`
		Tasks       []JobRunTask `json:"tasks" null:"never"`
	}
	// JobRunTask is a task of a JobRun.
	JobRunTask struct {
		ID          string  `json:"id"`
		StartedAt   string  `json:"startedAt"`
		CompletedAt *string `json:"completedAt"`
		Status      string  `json:"status"` // TASK_RUNNING and the like
	}
	// JobSummary counts all runs of a job that have ended.
	JobSummary struct {
		SuccessCount  int64   `json:"successCount"`
		FailureCount  int64   `json:"failureCount"`
		LastSuccessAt *string `json:"lastSuccessAt"`
		LastFailureAt *string `json:"lastFailureAt"`
	}
	// JobHistory adds the ended runs that are still kept, newest first.
	JobHistory struct {
		JobSummary
		Successful []FinishedRun `json:"successfulFinishedRuns" null:"never"`
		Failed     []FinishedRun `json:"failedFinishedRuns" null:"never"`
	}
	// FinishedRun is a run in a JobHistory.
	FinishedRun struct {
		ID         string   `json:"id"`
		CreatedAt  string   `json:"createdAt"`
		FinishedAt string   `json:"finishedAt"`
		Tasks      []string `json:"tasks" null:"never"`
	}
	// QueuedJob lists the runs of a job that wait for a node.
	QueuedJob struct {
		JobID string      `json:"jobId"`
		Runs  []QueuedRun `json:"runs" null:"never"`
	}
	// QueuedRun names a run that waits.
	QueuedRun struct {
		RunID string `json:"runId"`
	}
)

// The JSON types of jobs and runs in /dcos/v1.
type (
	// JobStatus tells how a job fares. It is also a row of the stream's topic jobs.
	JobStatus struct {
		ID          string `json:"id"`   // shop.nightly
		Path        string `json:"path"` // /shop/nightly
		Description string `json:"description,omitempty"`
		// State is running or waiting while a run is under way, and otherwise scheduled if
		// a schedule will start one.
		State        string     `json:"state" enum:"running,waiting,scheduled,unscheduled"`
		Why          string     `json:"why,omitempty"` // what a run waits for, or why the last one has failed
		Version      string     `json:"version"`
		Need         Resources  `json:"need"` // of one task
		Schedules    []Schedule `json:"schedules" null:"never"`
		Next         []string   `json:"next" null:"never"` // the next few times at which a run starts
		Dependencies []string   `json:"dependencies,omitempty"`
		Active       int        `json:"active"` // runs under way, waiting ones too
		Successes    int64      `json:"successes"`
		Failures     int64      `json:"failures"`
		Last         *Run       `json:"last,omitempty"` // the run that ended last, without its tasks
		// Reserved is what a task of the next run reserves, if the job is right-sized to less than Need.
		Reserved *Size `json:"reserved,omitempty"`
	}
	// Run is one execution of a job, or of a command without a job.
	Run struct {
		ID    string `json:"id"`
		Job   string `json:"job,omitempty"`
		State string `json:"state" enum:"waiting,running,suspended,stopping,succeeded,failed"`
		// By is the user, schedule or deployment that started it.
		Cause   string `json:"cause" enum:"manual,schedule,dependencies,deployment"`
		By      string `json:"by,omitempty"`
		Command string `json:"command,omitempty"` // its beginning
		// Why says what it waits for, or why it has failed.
		Why       string `json:"why,omitempty"`
		CreatedAt string `json:"createdAt"`
		StartedAt string `json:"startedAt,omitempty"`
		EndedAt   string `json:"endedAt,omitempty"`
		// ExitCode is set once it has ended: 0 if it succeeded, otherwise that of the task
		// that failed last, as a shell would tell it. It is absent if no task has told one.
		ExitCode *int      `json:"exitCode,omitempty"`
		Array    *RunArray `json:"array,omitempty"`
		// Tasks are those under way and the ended ones that are still kept, oldest first.
		Tasks []RunTask `json:"tasks" null:"never"`
	}
	// RunArray counts the elements of an array.
	RunArray struct {
		Range     string `json:"range"` // 1-1000%50
		Total     int    `json:"total"`
		Running   int    `json:"running"`
		Succeeded int    `json:"succeeded"`
		Failed    int    `json:"failed"`
		// Together means that the elements are members, which start and fail together.
		Together bool `json:"together,omitempty"`
	}
	// WaitingRun is a run with tasks that wait for a node.
	WaitingRun struct {
		Run
		Role     string    `json:"role"`
		Priority string    `json:"priority"`
		Waiting  int       `json:"waiting"` // how many of its tasks wait
		Need     Resources `json:"need"`    // of each
		// Kept means that room is kept for it, which later runs take only if they do not delay it.
		Kept bool `json:"kept,omitempty"`
		// ExpectedStart is when it gets a node if no other work comes, and runs take until their
		// timeouts, or else as long as their job's last success. It is absent if that tells no time.
		ExpectedStart string `json:"expectedStart,omitempty"`
	}
	// RunTask is a task of a run. Its log can be read with its ID and Node.
	RunTask struct {
		ID        string `json:"id"`
		Index     *int   `json:"index,omitempty"` // its element of an array
		State     string `json:"state"`           // as in Task
		Node      string `json:"node,omitempty"`
		Hostname  string `json:"hostname,omitempty"`
		Message   string `json:"message,omitempty"`
		Exit      *Exit  `json:"exit,omitempty"`
		StartedAt string `json:"startedAt,omitempty"`
		EndedAt   string `json:"endedAt,omitempty"`
	}
	// RunRequest starts a run: of Job, or else of the command that Run describes.
	RunRequest struct {
		Job string `json:"job,omitempty"`
		// Like names an app, whose image, variables, secrets, resources and networks the
		// run gets.
		Like string `json:"like,omitempty"`
		// Group is where a run that is like no app takes place, which decides the secrets
		// that it may have. "" means the root.
		Group string `json:"group,omitempty"`
		// Run holds fields of a JobWork. With Like, they change or add to those of the app.
		Run json.RawMessage `json:"run,omitempty"`
		// Array, such as "1-1000%50", replaces that of the job.
		Array string `json:"array,omitempty"`
		// Attached says that a client will read all output. Its tasks then wait for a slow one,
		// instead of dropping old output. Input also keeps standard input open for Attach.
		Attached bool `json:"attached,omitempty"`
		Input    bool `json:"input,omitempty"`
		// LeaseSeconds, unless 0, stops the run when RenewRun has not been called for so long.
		LeaseSeconds int64 `json:"leaseSeconds,omitempty"`
	}
)

// Ended reports whether the run has succeeded or failed.
func (r Run) Ended() bool { return r.State == "succeeded" || r.State == "failed" }
