package config

import (
	"errors"
	"fmt"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"
)

// Config holds all configuration keys. A key has one name: "data_dir" in the
// file is --data-dir as a flag and DCOS_DATA_DIR in the environment. Flags take
// precedence over the environment, the environment over the file, and the file
// over the defaults.
//
// The struct tags are the documentation: json is the key's name, doc its
// meaning, default its default value and roles the modes that read it. Keys
// tagged secret are never shown.
type Config struct {
	DataDir       string `json:"data_dir" default:"/var/lib/dcos" roles:"master,agent,dev" doc:"Directory for everything that must survive a restart. The default in dev is a temporary directory that is removed at the end."`
	NodeName      string `json:"node_name" roles:"master,agent,dev" doc:"Name of this machine in the cluster. Default: the host name."`
	Cluster       string `json:"cluster_name" default:"dcos" roles:"master,dev" doc:"Name of the cluster, set when its first master starts."`
	Bind          string `json:"bind" default:"0.0.0.0" roles:"master,agent" doc:"Address on which the ports listen. Dev only listens on 127.0.0.1."`
	Advertise     string `json:"advertise" roles:"master,agent" doc:"Address at which other machines reach this one. Default: the address of the default route's interface."`
	PublicAddress string `json:"public_address" roles:"master,agent" doc:"HOST or HOST:PORT at which machines at other sites reach this one while traffic is encrypted, if that is not advertise. The port must lead to tunnel_port for UDP and, on a master, to peer_port for TCP. Masters and the four oldest such machines relay for others; only for them may HOST be a name."`

	APIPort    int `json:"api_port" default:"8443" roles:"master,dev" doc:"Port of the API, the gateway and the web page over HTTPS. 0 picks a free port. In dev it is plain HTTP on loopback."`
	PeerPort   int `json:"peer_port" default:"7444" roles:"master,dev" doc:"Port for raft, agent sessions and joining (mutual TLS). 0 picks a free port."`
	AgentPort  int `json:"agent_port" default:"7445" roles:"agent,dev" doc:"Port of the agent's own API, which masters and other agents use (mutual TLS). 0 picks a free port."`
	GossipPort int `json:"gossip_port" default:"7946" roles:"master,agent,dev" doc:"Port of gossip, TCP and UDP. 0 picks a free port."`
	TunnelPort int `json:"tunnel_port" default:"7444" roles:"master,agent" doc:"UDP port of WireGuard, while traffic between machines is encrypted."`

	Mesos          bool     `json:"mesos" roles:"master,agent,dev" doc:"Open the ports of Mesos and Marathon for old clients. They speak plain HTTP, so the network can read their passwords."`
	MesosPort      int      `json:"mesos_port" default:"5050" roles:"master,dev" doc:"Port of Mesos' master, if mesos is set. 0 picks a free port."`
	MarathonPort   int      `json:"marathon_port" default:"8080" roles:"master,dev" doc:"Port of Marathon, if mesos is set. 0 picks a free port."`
	MesosAgentPort int      `json:"mesos_agent_port" default:"5051" roles:"agent,dev" doc:"Port of Mesos' agent, if mesos is set. 0 picks a free port."`
	MesosTrust     []string `json:"mesos_trust" roles:"master,dev" doc:"Who may use these ports without a login, and as which user: NETWORK=USER or /APP=USER. Default: nobody; in dev, this machine as admin."`
	MesosNames     []string `json:"mesos_names" roles:"master,dev" doc:"Further host names by which clients without a login may call these ports. IP addresses, localhost, the machine's node_name and names that end in .mesos always work."`

	Bootstrap bool     `json:"bootstrap" roles:"master" doc:"Create a new cluster if the data directory is empty. Cannot be combined with join."`
	Join      []string `json:"join" roles:"master,agent" doc:"Masters to join, as ADDRESS or ADDRESS:PORT of their peer port. Only needed for the first start."`
	Token     string   `json:"token" secret:"true" roles:"master,agent" doc:"Join token, as printed by a master. Only needed for the first start. Prefer token_file or DCOS_TOKEN to the flag."`
	TokenFile string   `json:"token_file" roles:"master,agent" doc:"File that contains the join token."`
	AdminFile string   `json:"admin_file" roles:"master,dev" doc:"File (mode 0600) to which the first master writes the first admin's name and password. Default: DATA_DIR/admin."`

	TLSCert string `json:"tls_cert" roles:"master" doc:"Certificate chain (PEM) of the API port. It is read again when it changes. Default: a certificate issued by the cluster's own CA."`
	TLSKey  string `json:"tls_key" roles:"master" doc:"Private key (PEM) for tls_cert."`

	APIConns          int `json:"api_connections" default:"4096" roles:"master,dev" doc:"Maximum number of concurrent connections to the API port. Beyond it, the connection that has been idle the longest is closed."`
	APIConnsPerHost   int `json:"api_connections_per_address" default:"1024" roles:"master,dev" doc:"Maximum number of these connections from one address, except this machine's own."`
	APIRequests       int `json:"api_requests" default:"64" roles:"master,dev" doc:"Maximum number of concurrent reads, and of concurrent writes. 1,024 more of each wait for up to two seconds; the rest get status 503 with Retry-After."`
	APIStreams        int `json:"api_streams" default:"1024" roles:"master,dev" doc:"Maximum number of clients that subscribe to events or follow logs. As many again may wait for runs. Others get status 503 with Retry-After."`
	APIStreamsPerUser int `json:"api_streams_per_user" default:"64" roles:"master,dev" doc:"Maximum number of these clients per user. Others get status 429 with Retry-After."`

	DiskReserveMB     int `json:"disk_reserve_mb" default:"256" roles:"master" doc:"Free space in the data directory, in MiB, below which a master accepts no writes."`
	DeadMasterMinutes int `json:"dead_master_minutes" default:"0" roles:"master" doc:"Minutes after which the leader removes a master that does not answer, if at least three other voters exist and all of them answer. 0 never removes one."`
	DeadAgentMinutes  int `json:"dead_agent_minutes" default:"0" roles:"master" doc:"Minutes after which the leader removes an agent that does not answer, unless an instance waits for it or has a volume there. A removed machine needs a join token to come back. 0 never removes one."`

	PoolPrograms string `json:"pool_programs" default:"/etc/dcos/providers" roles:"master,dev" doc:"Directory with the programs that pools may run to start and stop machines. They run with the master's rights. Empty allows none."`
	DNSProgram   string `json:"dns_program" roles:"master,dev" doc:"Program that writes the TXT records for wildcard certificates with --by program. It gets present or cleanup, the record's name and its value, and runs with the master's rights."`

	SnapshotPaths []string `json:"snapshot_paths" roles:"master,dev" doc:"Absolute paths below which scheduled snapshots may be saved, such as the mount point of a shared disk. Default: none."`

	HistoryMB   int64 `json:"history_mb" default:"2048" roles:"master,dev" doc:"Maximum size, in MiB, of the files from which earlier states can be read (?t= in the API, --at on the command line). 0 keeps none."`
	HistoryDays int   `json:"history_days" default:"7" roles:"master,dev" doc:"Maximum number of days for which earlier states are kept."`

	Isolation    string            `json:"isolation" default:"auto" roles:"agent,dev" doc:"How tasks run: container (namespaces, cgroups, images; requires root), process (plain processes, no limits enforced), or auto: container where possible."`
	Resources    string            `json:"resources" roles:"agent,dev" doc:"Resources that the agent offers, for example cpus:4;mem:8192;disk:20000;ports:[31000-32000]. Kinds that are not listed are detected; for ports, tasks that ask for one by number get any from 1025 to 32000, others one from 31000 on."`
	ReserveCPUs  float64           `json:"reserve_cpus" default:"0" roles:"agent,dev" doc:"CPUs reserved for the host, subtracted from those detected."`
	ReserveMemMB int               `json:"reserve_mem_mb" default:"512" roles:"agent,dev" doc:"Memory in MiB reserved for the host, subtracted from that detected."`
	LendSeconds  int               `json:"lend_window_seconds" default:"60" roles:"agent,dev" doc:"Best-effort tasks get what guaranteed tasks have left idle for this many seconds. After an eviction the node takes none for as long, and up to five times as long if evictions recur."`
	CompressCold bool              `json:"compress_cold_memory" roles:"agent,dev" doc:"Compress the memory that tasks hold and do not use, for as long as they hardly wait for it. Needs cgroup version 2, pressure information, and swap in zram and nowhere else."`
	Attributes   map[string]string `json:"attributes" roles:"agent,dev" doc:"Attributes for placement constraints, as name=value."`
	HostPaths    []string          `json:"host_paths" roles:"master,agent,dev" doc:"Absolute paths on the hosts that tasks may use as volumes, including everything below them. Masters refuse apps that request other paths, and agents refuse such tasks. Tasks without an image can see paths below /run without requesting them. Default: none."`
	Disks        []string          `json:"disks" roles:"agent,dev" doc:"Extra disks for persistent volumes, each as TYPE:MOUNTPOINT or TYPE:MOUNTPOINT:PROFILE. A disk of type mount goes to one volume as a whole; volumes share one of type path. Default: none."`

	VolumeDrivers []string `json:"volume_drivers" roles:"agent,dev" doc:"Drivers for network volumes: directory:NAME:PATH for a directory that all machines mount, program:NAME:PATH, plugin:NAME:SOCKET for a Docker volume plug-in, or nfs:SERVER:EXPORT. Words after a space name the options that apps may give a program or plug-in, or are the options of the NFS mount. Default: none."`

	BridgeSubnet string `json:"bridge_subnet" default:"172.31.254.0/24" roles:"agent,dev" doc:"Addresses for tasks with their own network (mode container/bridge). They are only known on their machine. If the machine already uses them, the next lower network of the same size is used. none gives no task its own network."`
	Offload      string `json:"overlay_offload" default:"on" roles:"agent,dev" doc:"Whether the network card computes the checksums of packets on the overlay (on or off). off takes more CPU time, and helps with cards that get them wrong."`
	PathMTU      int    `json:"path_mtu" default:"0" roles:"agent,dev" doc:"Largest packet, in bytes, that reaches all other agents, if that is less than the machine's interface takes, as over a VPN. The overlay sends no larger ones. 0 means that of the interface."`
	DNS          string `json:"dns" default:"on" roles:"agent,dev" doc:"Whether tasks can resolve the names of apps and services (on or off). With off, tasks use the machine's name servers."`
	Region       string `json:"region" roles:"master,agent,dev" doc:"Region of this machine. Constraints refer to it as @region."`
	Zone         string `json:"zone" roles:"master,agent,dev" doc:"Zone of this machine. Constraints refer to it as @zone."`

	FaultDomain string `json:"fault_domain" roles:"agent,dev" doc:"Where region and zone come from if they are not set: aws, gcp or azure (the cloud's metadata), or the path of a script that prints them like DC/OS' fault-domain-detect."`
	InstanceID  string `json:"instance_id" roles:"agent" doc:"What the cloud calls this machine. The user data of a pool sets it."`
	SpotNotices string `json:"spot_notices" roles:"agent" doc:"Metadata service that announces when the cloud takes this machine back, as aws=URL, azure=URL or gcp=URL. A notice drains the machine. The user data of a spot pool sets it. Default: none is asked."`

	ImageMirrors []string `json:"image_mirrors" roles:"agent,dev" doc:"Registries (host:port) to try, in order, before the one in an image's name. http://host:port allows plain HTTP."`
	ImageLogins  string   `json:"image_credentials" roles:"agent,dev" doc:"File with logins for private registries in the format of docker's config.json (auths), mode 0600. It is read for every pull. Credential helper programs are not run."`
	ImageHigh    int      `json:"image_gc_high" default:"85" roles:"agent,dev" doc:"Disk usage in percent above which unused images are deleted, the least recently used first."`
	ImageLow     int      `json:"image_gc_low" default:"75" roles:"agent,dev" doc:"Disk usage in percent at which the deletion of images stops."`
	FetchAllow   []string `json:"fetch_allow" roles:"agent,dev" doc:"Directories from which tasks may fetch files of their node (file://), as the task's user. Default: none."`
	FetchCacheMB int64    `json:"fetch_cache_mb" default:"2048" roles:"agent,dev" doc:"Maximum size, in MiB, of the cache for files that were fetched with cache set. The least recently used are deleted first."`
	FetchLimitMB int64    `json:"fetch_limit_mb" default:"10240" roles:"agent,dev" doc:"Maximum size, in MiB, of all files that one task may fetch, both as downloaded and as unpacked."`
	LogBytes     int64    `json:"task_log_bytes" default:"16777216" roles:"agent,dev" doc:"Maximum size of each task's stdout, and of its stderr. Older output is dropped."`
	SandboxKeep  int      `json:"sandbox_keep" default:"10" roles:"agent,dev" doc:"Number of sandboxes of ended tasks to keep per app. 0 keeps none."`
	SandboxHours int      `json:"sandbox_keep_hours" default:"24" roles:"agent,dev" doc:"Maximum number of hours for which the sandbox of an ended task, including its logs, is kept. 0 keeps none."`
	SandboxMB    int64    `json:"sandbox_keep_mb" default:"10240" roles:"agent,dev" doc:"Maximum total size, in MiB, of the sandboxes of ended tasks. Those that ended first are deleted first. That of a run counts only after an hour. 0 means no limit."`
	ForwardLogs  string   `json:"forward_logs" roles:"agent,dev" doc:"Where to forward the output of tasks: journald, syslog (of this machine), udp://HOST:PORT or tcp://HOST:PORT (syslog, RFC 5424). Default: nowhere."`
	TaskPids     int64    `json:"task_pids" default:"4096" roles:"agent,dev" doc:"Maximum number of processes and threads per task."`
	TaskCaps     []string `json:"task_capabilities" roles:"agent,dev" doc:"Capabilities (for example NET_ADMIN) that apps may request in addition to the default ones. Others are refused. Each one gives tasks more control over the machine."`
	Privileges   []string `json:"privileges" roles:"master,agent,dev" doc:"What chosen apps, jobs or groups may request, each as ID=privileged, ID=CAPABILITY or ID=/dev/DEVICE. Whoever may change a privileged app is root on its machines. Default: none, except that builders are privileged unless refuse_root is set."`
	RefuseRoot   bool     `json:"refuse_root" roles:"agent,dev" doc:"Refuse tasks without an image that would run as root, so that they must name another user. Root in such a task can change every file on the machine, and thus take it over."`

	ShutdownSeconds int `json:"shutdown_seconds" default:"240" roles:"agent" doc:"How long a reboot or shutdown of the machine waits for its tasks before it kills them. A quarter of it, at most 30 seconds, is for moving tasks and clients elsewhere; the rest is for grace periods."`

	ClosedToTeams []string `json:"closed_to_teams" roles:"agent,dev" doc:"IPv4 ranges that the tasks of teams do not reach, besides the advertised addresses of the machines, or none. By default, the networks that this machine is on when the agent starts, except that of its advertised address."`
	GPUDir        string   `json:"gpu_dir" default:"/dev" roles:"agent,dev" doc:"Directory with the device nodes of NVIDIA's driver (nvidia0, nvidia1, nvidiactl, nvidia-uvm). If empty, no GPUs are offered."`
	CDIDirs       string   `json:"cdi_dirs" default:"/etc/cdi:/var/run/cdi" roles:"agent,dev" doc:"Directories, separated by colons, with the CDI file that describes the GPUs and their driver. A later one wins."`
	ImageLimitMB  int64    `json:"image_limit_mb" default:"20480" roles:"agent,dev" doc:"Maximum size of an unpacked image, in MiB."`
	LogLevel      string   `json:"log_level" default:"info" roles:"master,agent,dev" doc:"Minimum level of log messages: debug, info, warn or error. The default in dev is warn."`
	LogFormat     string   `json:"log_format" default:"text" roles:"master,agent,dev" doc:"Format of the log: text or json."`
	WithAgent     bool     `json:"with_agent" roles:"master" doc:"Run an agent in the same process, so that the machine is both master and agent."`
	With          []string `json:"with" roles:"dev" doc:"Packages that dev installs after it has started."`
}

// Key describes one key for flags, environment and documentation.
type Key struct {
	Name    string // as in the file
	Kind    reflect.Kind
	Default string
	Doc     string
	Roles   []string
	Secret  bool
	field   int
}

// Flag returns the name of the key's flag, without dashes.
func (k Key) Flag() string { return strings.ReplaceAll(k.Name, "_", "-") }

// Env returns the name of the key's environment variable.
func (k Key) Env() string { return "DCOS_" + strings.ToUpper(k.Name) }

// ReadBy reports whether a role (master, agent, dev) reads the key.
func (k Key) ReadBy(role string) bool {
	return slices.Contains(k.Roles, role)
}

// roleDev is the role of `dcos dev`.
const roleDev = "dev"

// defaultFor returns the key's default for a role. Dev has no default data
// directory, and logs less because a user watches it.
func (k Key) defaultFor(role string) string {
	switch {
	case role == roleDev && k.Name == "data_dir":
		return ""
	case role == roleDev && k.Name == "log_level":
		return "warn"
	}
	return k.Default
}

// Keys returns all keys in the order of the struct.
func Keys() []Key { return slices.Clone(allKeys()) }

// allKeys reads the tags once: every start of the program needs them for many commands.
var allKeys = sync.OnceValue(func() []Key {
	t := reflect.TypeFor[Config]()
	keys := make([]Key, 0, t.NumField())
	for i := range t.NumField() {
		f := t.Field(i)
		keys = append(keys, Key{
			Name: f.Tag.Get("json"), Kind: f.Type.Kind(), Default: f.Tag.Get("default"),
			Doc: f.Tag.Get("doc"), Roles: strings.Split(f.Tag.Get("roles"), ","),
			Secret: f.Tag.Get("secret") == "true", field: i,
		})
	}
	return keys
})

// Check returns an error that lists all invalid values.
func (c *Config) Check(role string) error {
	var errs []error
	fault := func(keys, format string, args ...any) {
		errs = append(errs, &fault{keys, fmt.Errorf(format, args...)})
	}
	for _, p := range []struct {
		key  string
		port int
	}{
		{"api_port", c.APIPort},
		{"peer_port", c.PeerPort},
		{"agent_port", c.AgentPort},
		{"gossip_port", c.GossipPort},
		{"mesos_port", c.MesosPort},
		{"marathon_port", c.MarathonPort},
		{"mesos_agent_port", c.MesosAgentPort},
	} {
		if p.port < 0 || p.port > 65535 {
			fault(p.key, "got %d, expected a port from 0 to 65535", p.port)
		}
	}
	oneOf := func(key, got string, allowed ...string) {
		if slices.Contains(allowed, got) {
			return
		}
		fault(key, "got %q, expected one of %s", got, strings.Join(allowed, ", "))
	}
	oneOf("isolation", c.Isolation, "auto", "container", "process")
	if err := checkSubnet(c.BridgeSubnet); err != nil {
		fault("bridge_subnet", "%w", err)
	}
	if _, err := c.Trusted(); err != nil {
		fault("mesos_trust", "%w", err)
	}
	oneOf("overlay_offload", c.Offload, "on", "off")
	if c.PathMTU != 0 && (c.PathMTU < 1000 || c.PathMTU > 65535) {
		fault("path_mtu", "got %d, expected 0, or 1000 to 65535", c.PathMTU)
	}
	if c.TunnelPort < 1 || c.TunnelPort > 65535 {
		fault("tunnel_port", "got %d, expected a port from 1 to 65535", c.TunnelPort)
	}
	if c.PublicAddress != "" && c.Public() == "" {
		fault("public_address", "got %.100q, expected an IP address or a host name, with or without a port", c.PublicAddress)
	}
	oneOf("dns", c.DNS, "on", "off")
	oneOf("log_level", c.LogLevel, "debug", "info", "warn", "error")
	oneOf("log_format", c.LogFormat, "text", "json")
	positive := func(key string, n int64) {
		if n < 1 {
			fault(key, "got %d, expected 1 or more", n)
		}
	}
	positive("task_log_bytes", c.LogBytes)
	positive("task_pids", c.TaskPids)
	if _, _, ok := c.LogReceiver(); !ok {
		fault("forward_logs", "got %q, expected journald, syslog, udp://HOST:PORT or tcp://HOST:PORT", c.ForwardLogs)
	}
	if _, _, ok := c.NoticeService(); !ok {
		fault("spot_notices", "got %q, expected aws=URL, azure=URL or gcp=URL, with the address of the metadata service as http://HOST", c.SpotNotices)
	}
	positive("image_limit_mb", c.ImageLimitMB)
	positive("fetch_limit_mb", c.FetchLimitMB)
	if c.FetchCacheMB < 0 {
		fault("fetch_cache_mb", "got %d, expected 0 or more", c.FetchCacheMB)
	}
	if c.DNSProgram != "" && !strings.HasPrefix(c.DNSProgram, "/") {
		fault("dns_program", "got %q, expected an absolute path", c.DNSProgram)
	}
	if c.PoolPrograms != "" && !strings.HasPrefix(c.PoolPrograms, "/") {
		fault("pool_programs", "got %q, expected an absolute path", c.PoolPrograms)
	}
	for _, dir := range c.FetchAllow {
		if !strings.HasPrefix(dir, "/") {
			fault("fetch_allow", "got %q, expected absolute paths", dir)
		}
	}
	if c.ImageHigh < 1 || c.ImageHigh > 100 || c.ImageLow < 0 || c.ImageLow > c.ImageHigh {
		fault("image_gc_high, image_gc_low", "got %d and %d, expected percentages, the second not above the first", c.ImageHigh, c.ImageLow)
	}
	positive("history_days", int64(c.HistoryDays))
	if c.HistoryMB < 0 {
		fault("history_mb", "got %d, expected 0 or more", c.HistoryMB)
	}
	positive("api_connections", int64(c.APIConns))
	positive("api_connections_per_address", int64(c.APIConnsPerHost))
	positive("api_requests", int64(c.APIRequests))
	positive("api_streams", int64(c.APIStreams))
	positive("api_streams_per_user", int64(c.APIStreamsPerUser))
	if c.DeadMasterMinutes < 0 || c.DeadAgentMinutes < 0 {
		fault("dead_master_minutes, dead_agent_minutes", "got %d and %d, expected 0 (never) or more", c.DeadMasterMinutes, c.DeadAgentMinutes)
	}
	if c.DiskReserveMB < 0 || c.ReserveMemMB < 0 || c.ReserveCPUs < 0 || c.SandboxKeep < 0 || c.SandboxHours < 0 || c.SandboxMB < 0 {
		fault("disk_reserve_mb, reserve_mem_mb, reserve_cpus, sandbox_keep, sandbox_keep_hours, sandbox_keep_mb", "must not be negative")
	}
	if c.ShutdownSeconds < 1 || c.ShutdownSeconds > 1500 { // systemd forces a reboot after 30 minutes
		fault("shutdown_seconds", "got %d, expected 1 to 1500", c.ShutdownSeconds)
	}
	if c.LendSeconds < 1 || c.LendSeconds > 86400 {
		fault("lend_window_seconds", "got %d, expected 1 to 86400", c.LendSeconds)
	}
	if _, err := c.ClosedRanges(); err != nil {
		fault("closed_to_teams", "%v", err)
	}
	if _, err := c.Drivers(); err != nil {
		fault("volume_drivers", "%v", err)
	}
	if _, err := c.FurtherDisks(); err != nil {
		fault("disks", "%v", err)
	}
	for _, p := range c.SnapshotPaths {
		if !filepath.IsAbs(p) || strings.ContainsAny(p, " \t\r\n\"'\\%") { // the unit names them
			fault("snapshot_paths", "got %q, expected absolute paths without blanks, quotes and percent signs", p)
		}
	}
	for _, p := range c.HostPaths {
		if !filepath.IsAbs(p) {
			fault("host_paths", "got %q, expected absolute paths", p)
		}
	}
	if (c.TLSCert == "") != (c.TLSKey == "") {
		fault("tls_cert, tls_key", "set both or neither")
	}
	if c.Token != "" && c.TokenFile != "" {
		fault("token, token_file", "set only one of them")
	}
	if role == "master" && c.Bootstrap && len(c.Join) > 0 {
		fault("bootstrap, join", "a master either creates a new cluster or joins one")
	}
	return errors.Join(errs...)
}

// NoticeService parses spot_notices. Both results are "" if no service is to be asked.
func (c *Config) NoticeService() (cloud, url string, ok bool) {
	cloud, url, _ = strings.Cut(c.SpotNotices, "=")
	host, plain := strings.CutPrefix(url, "http://")
	known := cloud == "aws" || cloud == "azure" || cloud == "gcp"
	return cloud, strings.TrimSuffix(url, "/"), c.SpotNotices == "" || known && plain && host != ""
}

// LogReceiver parses forward_logs. The kind is journald, syslog, udp or tcp,
// and the last two have an address.
func (c *Config) LogReceiver() (kind, addr string, ok bool) {
	kind, addr, _ = strings.Cut(c.ForwardLogs, "://")
	switch kind {
	case "", "journald", "syslog":
		return kind, "", kind == c.ForwardLogs
	case "udp", "tcp":
		colon := strings.LastIndexByte(addr, ':')
		port, err := strconv.ParseUint(addr[colon+1:], 10, 16)
		return kind, addr, colon > 0 && err == nil && port > 0
	}
	return "", "", false
}
