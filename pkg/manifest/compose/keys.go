package compose

import (
	"cmp"
	"maps"
	"reflect"
	"slices"
	"strings"
)

// treatment is what becomes of a key and all below it.
type treatment struct {
	refused bool
	// why says what there is instead. It is "" for a key that has its effect, or whose values
	// are judged one by one.
	why string
}

// table returns the treatments of keys, which are given in lists. A key is written without the
// names and positions on its way: networks.aliases.
func table(effective string, ignored, refused map[string]string) map[string]treatment {
	all := map[string]treatment{}
	add := func(keys string, t treatment) {
		for k := range strings.FieldsSeq(keys) {
			all[k] = t
		}
	}
	add(effective, treatment{})
	for keys, why := range ignored {
		add(keys, treatment{why: why})
	}
	for keys, why := range refused {
		add(keys, treatment{refused: true, why: why})
	}
	return all
}

// serviceKeys returns the treatments of the keys of services and jobs.
func serviceKeys() map[string]treatment {
	return table(`name profiles extends image privileged devices pull_policy command entrypoint environment env_file labels label_file user working_dir
		build.context build.dockerfile build.dockerfile_inline build.target build.args build.secrets build.ssh build.additional_contexts
		hostname container_name links tty read_only restart scale stop_signal stop_grace_period cap_add cap_drop security_opt ulimits shm_size
		pids_limit cpus mem_limit mem_reservation gpus.count tmpfs expose network_mode networks.aliases networks.use_service_name_alias
		depends_on.condition depends_on.required depends_on.restart configs.source configs.target configs.mode secrets.source secrets.target
		ports.name ports.mode ports.host_ip ports.target ports.published ports.protocol
		volumes.type volumes.source volumes.target volumes.read_only volumes.volume.subpath volumes.volume.nocopy volumes.bind.create_host_path
		healthcheck.test healthcheck.timeout healthcheck.interval healthcheck.retries healthcheck.start_period healthcheck.start_interval
		healthcheck.disable deploy.mode deploy.replicas deploy.labels deploy.update_config.order deploy.restart_policy.condition
		deploy.placement.constraints deploy.placement.max_replicas_per_node deploy.resources.limits.cpus deploy.resources.limits.memory
		deploy.resources.limits.pids deploy.resources.reservations.cpus deploy.resources.reservations.memory
		deploy.resources.reservations.devices.capabilities deploy.resources.reservations.devices.count
		triggers.manual triggers.schedule.cron triggers.schedule.timezone triggers.schedule.concurrency triggers.schedule.missed_fires`,
		ignoredKeys(), map[string]string{
			"provider":     "dcos runs only images: give one",
			"volumes_from": "services may run on different machines, and share no volumes: give this one its own",
			"pre_start":    "make the step a service of its own, and depend on it with the condition service_completed_successfully",
		})
}

func ignoredKeys() map[string]string {
	return map[string]string{ //nolint:gosec // names of keys, not credentials
		"device_cgroup_rules": "name each device under devices",
		"use_api_socket":      "the cluster runs no Docker",
		"build.no_cache build.no_cache_filter build.pull": "for a fresh image, use dcos apply --rebuild",
		"build.cache_from build.cache_to":                 "the builder keeps its cache on a volume",
		"build.platforms":                                 "the image is for the platform of the builder's machine",
		"build.labels build.tags":                         "use LABEL in the Dockerfile, and dcos build for a tag",
		"build.entitlements build.privileged build.network build.extra_hosts build.isolation": "all steps run unprivileged, on the builder's network",
		"build.provenance build.sbom build.shm_size build.ulimits":                            "builds have no such setting",
		"cgroup cgroup_parent ipc pid uts userns_mode isolation runtime":                      "each task has namespaces and control groups of its own",
		"cpu_count cpu_percent cpu_period cpu_quota cpu_rt_period cpu_rt_runtime cpuset":      "limit the CPU with cpus",
		"cpu_shares": "reserve CPU with deploy.resources.reservations.cpus",
		"memswap_limit mem_swappiness oom_kill_disable oom_score_adj": "limit memory with mem_limit, which includes swap",
		"blkio_config storage_opt":                                    "disks are not throttled",
		"dns dns_opt dns_search domainname extra_hosts":               "tasks use the names of the cluster, and then the name servers of their machine",
		"external_links": "join the other project's network, with external: true",
		"net":            "use network_mode",
		"mac_address networks.mac_address networks.ipv4_address networks.ipv6_address": "each task gets a new address: find it by its name",
		"networks.link_local_ips networks.interface_name networks.driver_opts":         oneInterface,
		"networks.priority networks.gw_priority":                                       oneInterface,
		"logging log_driver log_opt attach":                                            "dcos keeps the output: read it with `dcos logs`",
		"stdin_open":                                                                   "to type into a task, use `dcos exec`",
		"init":                                                                         "the image's program is process 1",
		"platform":                                                                     "each machine pulls the image for its own platform",
		"pull_refresh_after":                                                           "a tag is looked up again whenever the service changes or restarts",
		"dockerfile develop":                                                           "dcos builds what stands under build, and watches no files",
		"sysctls group_add umask credential_spec models volume_driver": "dcos has no such setting",
		"annotations":                          "use labels",
		"post_start pre_stop":                  "dcos runs no hooks: put the command into the entry point",
		"ports.app_protocol":                   "for a host name and certificates, give routes under x-dcos",
		"secrets.uid secrets.gid secrets.mode": "every user in the task can read the file, and none can write it",
		"configs.uid configs.gid":              "the file belongs to the task's user",
		"volumes.consistency volumes.bind.selinux volumes.bind.propagation":                  noMountOptions,
		"volumes.bind.recursive volumes.volume.labels volumes.tmpfs volumes.image":           noMountOptions,
		"gpus.capabilities gpus.driver gpus.device_ids gpus.options":                         onlyCounted,
		"deploy.resources.reservations.devices.driver":                                       onlyCounted,
		"deploy.resources.reservations.devices.device_ids":                                   onlyCounted,
		"deploy.resources.reservations.devices.options":                                      onlyCounted,
		"deploy.resources.limits.devices deploy.resources.limits.generic_resources":          onlyResources,
		"deploy.resources.reservations.pids deploy.resources.reservations.generic_resources": onlyResources,
		"deploy.update_config.parallelism deploy.update_config.delay deploy.rollback_config": useStrategy,
		"deploy.update_config.failure_action deploy.update_config.monitor":                   useStrategy,
		"deploy.update_config.max_failure_ratio":                                             useStrategy,
		"deploy.restart_policy.delay deploy.restart_policy.max_attempts":                     useBackoff,
		"deploy.restart_policy.window":                                                       useBackoff,
		"deploy.placement.preferences":                                                       "instances are spread over zones and hosts anyway",
		"deploy.endpoint_mode":                                                               "a service's name stands for the addresses of its tasks",
	}
}

const (
	oneInterface   = "a task has one interface for all of its networks"
	noMountOptions = "mounts have no such option"
	onlyCounted    = "a task gets as many NVIDIA devices as count says"
	onlyResources  = "dcos counts CPU, memory, disk and GPUs"
	useStrategy    = "give upgradeStrategy under x-dcos"
	useBackoff     = "a task that ends is replaced after a growing delay; see backoffSeconds, under x-dcos"
)

// projectKeys returns the treatments of the other keys.
func projectKeys() map[string]treatment {
	return table(`name services jobs networks.name networks.external networks.driver networks.attachable networks.enable_ipv4
		volumes.name volumes.driver volumes.driver_opts volumes.external
		secrets.name secrets.file secrets.environment secrets.content secrets.external
		configs.name configs.file configs.environment configs.content configs.external`,
		map[string]string{
			"networks.driver_opts networks.ipam networks.enable_ipv6": "all networks share the IPv4 addresses of the overlay",
			"networks.internal": "tasks on the network can still reach the internet",
			"networks.labels volumes.labels secrets.labels configs.labels": "only services have labels",
			"secrets.driver secrets.driver_opts secrets.template_driver":   "the cluster keeps the value as it is",
			"configs.driver configs.driver_opts configs.template_driver":   "the task gets the text as it is",
			"models": "dcos has no such setting",
		}, nil)
}

// screen warns of each key below v that is set and has no effect, or refuses it. A key that the
// table lacks, as after an upgrade of compose-go, counts as one without effect.
func (c *converter) screen(keys map[string]treatment, at key, path string, v reflect.Value) {
	t, known := keys[path]
	switch kind := v.Kind(); {
	case v.IsZero(), (kind == reflect.Map || kind == reflect.Slice) && v.Len() == 0, known && t.why == "":
	case kind == reflect.Pointer:
		c.screen(keys, at, path, v.Elem())
	case t.refused:
		c.refuse(at, "%s", t.why)
	case !known && kind == reflect.Struct:
		if e := v.FieldByName("Extensions"); e.IsValid() && path != "" && path != "volumes" && e.MapIndex(reflect.ValueOf(extension)).IsValid() {
			c.warn(at.in(extension), "has no effect here: it belongs directly in a service or a volume")
		}
		for name, field := range keysOf(v.Type()) {
			c.screen(keys, at.in(name), strings.TrimPrefix(path+"."+name, "."), v.FieldByIndex(field.Index))
		}
	case !known && kind == reflect.Slice:
		for i := range v.Len() {
			c.screen(keys, at, path, v.Index(i))
		}
	case !known && kind == reflect.Map:
		for name, value := range v.Seq2() {
			c.screen(keys, at.in(name.String()), path, value)
		}
	default:
		c.warn(at, "has no effect: %s", cmp.Or(t.why, "dcos does not know it"))
	}
}

// keysOf returns the fields of one of compose-go's types by their keys, without extensions.
func keysOf(t reflect.Type) map[string]reflect.StructField {
	all := map[string]reflect.StructField{}
	for _, f := range reflect.VisibleFields(t) {
		if name, _, _ := strings.Cut(f.Tag.Get("yaml"), ","); name != "" && name != "-" && name != "#extensions" {
			all[name] = f
		}
	}
	return all
}

func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }
