package client

// The JSON types of a file of pools. Money is in the currency of the price list.
type (
	// PoolFile describes pools. A file may also hold one PoolDefinition, or a list of them.
	PoolFile struct {
		// Limit is for all pools together. If it is left out, the present one stays.
		Limit *SpendLimit      `json:"limit,omitempty"`
		Pools []PoolDefinition `json:"pools" null:"never"`
	}
	// PoolDefinition describes a supply of machines. It has one of AWS, Azure, OpenStack and Command.
	PoolDefinition struct {
		Name string `json:"name"`
		// Order ranks the pools: a lower one is used first, and among equals the cheaper machines.
		Order int `json:"order,omitempty"`
		// Types may be left out for a group, which has one. A file may give just the name of a type.
		Types  []PoolType `json:"types,omitempty"`
		Spot   bool       `json:"spot,omitempty"`
		Region string     `json:"region,omitempty"`
		Zones  []string   `json:"zones,omitempty"`

		Min       int                 `json:"min"`
		Max       int                 `json:"max"`
		Schedules []AutoscaleSchedule `json:"schedules,omitempty"`
		Spare     *PoolSpare          `json:"spare,omitempty"`
		Limit     *SpendLimit         `json:"limit,omitempty"`
		// JoinSeconds is how long a machine has to join, and CalmSeconds how long it must have been
		// unneeded before it is returned.
		JoinSeconds *float64 `json:"joinSeconds,omitempty"`
		CalmSeconds *float64 `json:"calmSeconds,omitempty"`

		// Attributes are those of the nodes, and Settings further configuration keys of their agents.
		Attributes map[string]string `json:"attributes,omitempty"`
		Settings   map[string]string `json:"settings,omitempty"`
		// Masters are the addresses at which the machines reach the masters, if not their own.
		Masters []string `json:"masters,omitempty"`

		AWS       *PoolAWS       `json:"aws,omitempty"`
		Azure     *PoolAzure     `json:"azure,omitempty"`
		OpenStack *PoolOpenStack `json:"openstack,omitempty"`
		Command   *PoolCommand   `json:"command,omitempty"`
		// Secret is the path of a stored secret with the login. Without it the vendor's SDK looks
		// for one on the leader.
		Secret   string `json:"secret,omitempty"`
		Endpoint string `json:"endpoint,omitempty"` // replaces the vendor's address
		CA       string `json:"ca,omitempty"`       // further certificate authorities for it, in PEM
	}
	// PoolType is a type of machine with its full size. What is left out is asked of the provider,
	// and then looked up in the price list.
	PoolType struct {
		Name   string   `json:"name"`
		CPUs   float64  `json:"cpus,omitempty"`
		GiB    float64  `json:"memGiB,omitempty"`
		GPUs   int64    `json:"gpus,omitempty"`
		Hourly *float64 `json:"pricePerHour,omitempty"`
		// DiskGiB is its disk for tasks.
		DiskGiB float64 `json:"diskGiB,omitempty"`
	}
	// PoolSpare is how much should be free for new tasks. Memory is in MiB.
	PoolSpare struct {
		CPUs float64 `json:"cpus,omitempty"`
		Mem  float64 `json:"mem,omitempty"`
	}
	// SpendLimit bounds what rented machines cost in any hour, and in a calendar month of UTC.
	// 0 means no limit; a file leaves the field out instead.
	SpendLimit struct {
		Hour  float64 `json:"hour,omitempty"`
		Month float64 `json:"month,omitempty"`
	}
	// PoolAWS starts EC2 instances, or resizes the existing Auto Scaling group Group.
	PoolAWS struct {
		Group          string            `json:"group,omitempty"`
		Image          string            `json:"image,omitempty"`
		Subnets        map[string]string `json:"subnets,omitempty"` // by zone
		SecurityGroups []string          `json:"securityGroups,omitempty"`
		Profile        string            `json:"instanceProfile,omitempty"`
		KeyName        string            `json:"keyName,omitempty"`
		DiskGiB        uint32            `json:"diskGiB,omitempty"`
		Tags           map[string]string `json:"tags,omitempty"`
	}
	// PoolAzure resizes an existing scale set.
	PoolAzure struct {
		Subscription  string `json:"subscription"`
		ResourceGroup string `json:"resourceGroup"`
		ScaleSet      string `json:"scaleSet"`
		// Authority, Audience and APIVersion are for Azure Stack and national clouds.
		Authority  string `json:"authority,omitempty"`
		Audience   string `json:"audience,omitempty"`
		APIVersion string `json:"apiVersion,omitempty"`
	}
	// PoolOpenStack starts servers. The pool's types are flavors.
	PoolOpenStack struct {
		Image          string            `json:"image"`
		Networks       []string          `json:"networks,omitempty"`
		SecurityGroups []string          `json:"securityGroups,omitempty"`
		KeyName        string            `json:"keyName,omitempty"`
		DiskGiB        uint32            `json:"diskGiB,omitempty"` // of a volume to boot from
		Tags           map[string]string `json:"tags,omitempty"`
	}
	// PoolCommand runs a program of the operator's on the leader.
	PoolCommand struct {
		Program string            `json:"program"` // the name of a file in the masters' directory for these
		Options map[string]string `json:"options,omitempty"`
		// Installed means that the machines have dcos already, and are only switched on and off.
		Installed bool `json:"installed,omitempty"`
	}
)
