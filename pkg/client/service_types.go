package client

import "encoding/json"

// The JSON types of /service/NAME/v1, the API that services built with the
// DC/OS SDK had. Fields that the SDK did not have are marked by their comment.
type (
	// ServicePlan is a procedure that changes a service step by step.
	ServicePlan struct {
		Phases    []ServicePhase `json:"phases" null:"never"`
		Errors    []string       `json:"errors" null:"never"`
		Status    string         `json:"status"` // PENDING, IN_PROGRESS, WAITING, COMPLETE, ERROR, STOPPED
		Strategy  string         `json:"strategy"`
		Name      string         `json:"name"`                // not in the SDK
		Message   string         `json:"message,omitempty"`   // not in the SDK: why it does not go on
		StartedAt string         `json:"startedAt,omitempty"` // not in the SDK
		EndedAt   string         `json:"endedAt,omitempty"`   // not in the SDK
		// Own marks a plan of the package's own, which operators start. Schedule is when it
		// starts by itself, as five fields of cron in UTC. The SDK did not have these.
		Own      bool               `json:"own,omitempty"`
		Schedule string             `json:"schedule,omitempty"`
		Params   []ServicePlanParam `json:"params,omitempty"`
		// Job is set if the service ends with the process of one instance. Only a single
		// plan has it, not the list of all. The SDK did not have it.
		Job bool `json:"job,omitempty"`
	}
	// ServicePlanParam is a parameter with which a plan is started.
	ServicePlanParam struct {
		Name        string  `json:"name"`
		Description string  `json:"description,omitempty"`
		Default     *string `json:"default,omitempty"` // absent if the parameter must be given
	}
	// ServicePhase is a part of a plan. Phases are carried out one after the
	// other.
	ServicePhase struct {
		ID       string        `json:"id"`
		Name     string        `json:"name"`
		Steps    []ServiceStep `json:"steps" null:"never"`
		Strategy string        `json:"strategy"` // serial, parallel
		Status   string        `json:"status"`
	}
	// ServiceStep is the work on one instance.
	ServiceStep struct {
		ID      string `json:"id"`
		Status  string `json:"status"`
		Name    string `json:"name"`    // "node-0:[server]"
		Message string `json:"message"` // what it waits for, or why it failed
		// Refused is set while the step waits because the service cannot do without the
		// instance, see PlanForce. The SDK did not have it.
		Refused bool `json:"refused,omitempty"`
	}
	// ServicePods are the instances of a service, by their kind.
	ServicePods struct {
		Service string           `json:"service"`
		Pods    []ServicePodType `json:"pods" null:"never"`
	}
	// ServicePodType is a kind of pod of a service.
	ServicePodType struct {
		Name      string       `json:"name"` // "node"
		Instances []ServicePod `json:"instances" null:"never"`
	}
	// ServicePod is one instance of a service.
	ServicePod struct {
		Name  string        `json:"name"` // "node-0"
		Tasks []ServiceTask `json:"tasks"`
		// The SDK did not have these.
		Ready    bool   `json:"ready"`
		Message  string `json:"message,omitempty"` // why it is not ready
		Node     string `json:"node,omitempty"`
		Hostname string `json:"hostname,omitempty"`
		IP       string `json:"ip,omitempty"`
	}
	// ServiceTask is a container of an instance.
	ServiceTask struct {
		Name   string `json:"name"` // "node-0-server"
		ID     string `json:"id"`
		Status string `json:"status"` // RUNNING, ...
	}
	// ServicePodChange answers a restart or a replacement.
	ServicePodChange struct {
		Pod   string   `json:"pod"`
		Tasks []string `json:"tasks"`
	}
	// ServiceEndpoint tells clients of a service where to connect to. It only
	// contains instances that are ready.
	ServiceEndpoint struct {
		Address []string `json:"address" null:"never"` // ip:port
		DNS     []string `json:"dns" null:"never"`     // name:port, for tasks of the cluster
		// VIP is name:port of a virtual IP that leads to all of them, if the package has one.
		VIP string `json:"vip,omitempty"`
		// File is the text of a file for clients, such as hdfs-site.xml. It has no
		// addresses.
		File string `json:"file,omitempty"`
	}
	// ServiceConfiguration is one configuration of a service. It contains no
	// secrets.
	ServiceConfiguration struct {
		ID             string          `json:"id"`
		PackageName    string          `json:"packageName"`
		PackageVersion string          `json:"packageVersion"`
		Options        json.RawMessage `json:"options"`
		Secrets        []string        `json:"secrets,omitempty"` // the paths of secret options that are set
		CreatedAt      string          `json:"createdAt"`
	}
	// ServiceHealth answers /service/NAME/v1/health.
	ServiceHealth struct {
		Status  string `json:"status"`
		Message string `json:"message,omitempty"`
	}
	// ServiceAnswer confirms a command to a plan.
	ServiceAnswer struct {
		Message string `json:"message"`
	}
)
