# Ray. Its own autoscaler decides which workers there are, and the head serves their names at the port demand.
# Ray runs any code for whoever reaches it, so the token cannot be turned off.
level: 5
own-network: true
small: {head: {cpus: 0.5, mem: 2048}, workers: {cpus: 1, mem: 1024}}
logins: [token]

client-files:
  client.env: |
    RAY_API_SERVER_ADDRESS=http://{{ host "head" 0 }}:{{ .ports.head.dashboard }}
    RAY_AUTH_MODE=token
    RAY_AUTH_TOKEN={{ login "token" | shell }}

pods:
  head:
    image: "{{ .options.service.image }}"
    cpus: "{{ .options.head.cpus }}"
    mem: "{{ .options.head.mem }}"
    shm: "{{ .options.head.mem }}"
    constraints: ["{{ .options.head.constraint }}"]
    grace: 10s
    env: &env
      RAY_AUTH_MODE: token
      RAY_AUTH_TOKEN_PATH: /etc/ray/token
      RAY_USAGE_STATS_ENABLED: "0"
      RAY_enable_autoscaler_v2: "1"
    ports:
      dashboard: 8265
      client: 10001
      gcs: {port: 6380, internal: true}
      demand: {port: 8266, internal: true}
      autoscaler-metrics: {port: 8267, internal: true}
      dashboard-metrics: {port: 8268, internal: true}
    # `ray start` writes this file once its node has joined. The dashboard answers earlier.
    ready: &joined {command: 'test -s "${RAY_TMPDIR:-${TMPDIR:-/tmp}}/ray/ray_current_cluster"', interval: 2s}
    live: {http: {port: dashboard, path: /api/gcs_healthz}, interval: 10s, timeout: 30s, failures: 6}
    scripts: [start.sh, dcos_provider.py]
    command: |
      export AUTOSCALER_METRIC_PORT={{ index .port "autoscaler-metrics" }} DASHBOARD_METRIC_PORT={{ index .port "dashboard-metrics" }}
      # Without this, a worker that waits for room would be asked for long after its demand has gone.
      export RAY_AUTOSCALER_PENDING_NODE_IDLE_TIMEOUT_S={{ .options.service.idle_seconds }}
      export AUTOSCALER_UPDATE_INTERVAL_S=2
      export PYTHONPATH="${PYTHONPATH:+$PYTHONPATH:}/opt/dcos/scripts"
      exec /opt/dcos/scripts/start.sh head 0 {{ .options.head.mem }} 10 --head --num-cpus 0 --num-gpus 0 --port {{ .port.gcs }} \
        --include-dashboard true --dashboard-host 0.0.0.0 --dashboard-port {{ .port.dashboard }} --ray-client-server-port {{ .port.client }} \
        --autoscaling-config /etc/ray/autoscaler.yaml
    files:
      /etc/ray/token: &token '{{ login "token" }}'
      /etc/ray/autoscaler.yaml: |
        cluster_name: {{ quote .service.name }}
        provider: {type: external, module: dcos_provider.Provider, port: {{ .port.demand }}, disable_node_updaters: true}
        max_workers: {{ add .options.workers.max .options.gpu_workers.max }}
        idle_timeout_minutes: 1
        upscaling_speed: 1000
        # Ray demands these keys, although it sets no machine up here.
        setup_commands: []
        head_setup_commands: []
        worker_setup_commands: []
        file_mounts: {}
        cluster_synced_files: []
        head_node_type: head
        available_node_types:
          head: {node_config: {}, resources: {}, max_workers: 0}
          {{- $idle := .options.service.idle_seconds }}
          {{- with .options.workers }}
          worker:
            {node_config: {}, min_workers: {{ .min }}, max_workers: {{ .max }}, idle_timeout_s: {{ $idle }},
             resources: {CPU: {{ .cpus }}, memory: {{ mul (sub .mem (div (mul .mem .object_store) 100)) 1048576 }}}}
          {{- end }}
          {{- with .options.gpu_workers }}
          gpu-worker:
            {node_config: {}, min_workers: {{ .min }}, max_workers: {{ .max }}, idle_timeout_s: {{ $idle }},
             resources: {CPU: {{ .cpus }}, GPU: {{ .gpus }}, memory: {{ mul (sub .mem (div (mul .mem .object_store) 100)) 1048576 }}}}
          {{- end }}

  # Workers have no fixed ports, so several can share a machine.
  worker:
    on-demand: "{{ .options.workers.max }}"
    image: "{{ .options.service.image }}"
    cpus: "{{ .options.workers.cpus }}"
    mem: "{{ .options.workers.mem }}"
    shm: "{{ .options.workers.mem }}"
    constraints: ["{{ .options.workers.constraint }}"]
    priority: "{{ .options.workers.priority }}"
    grace: 10s
    env: *env
    ready: *joined
    scripts: [start.sh]
    command: |
      exec /opt/dcos/scripts/start.sh {{ .pod.name }} {{ .pod.index }} {{ .options.workers.mem }} {{ .options.workers.object_store }} \
        --address {{ host "head" 0 }}:{{ .ports.head.gcs }} --num-cpus {{ .options.workers.cpus }} --num-gpus 0
    files:
      /etc/ray/token: *token

  gpu-worker:
    on-demand: "{{ .options.gpu_workers.max }}"
    image: "{{ or .options.gpu_workers.image .options.service.image }}"
    cpus: "{{ .options.gpu_workers.cpus }}"
    mem: "{{ .options.gpu_workers.mem }}"
    shm: "{{ .options.gpu_workers.mem }}"
    gpus: "{{ .options.gpu_workers.gpus }}"
    constraints: ["{{ .options.gpu_workers.constraint }}"]
    priority: "{{ .options.gpu_workers.priority }}"
    grace: 10s
    env: *env
    ready: *joined
    scripts: [start.sh]
    command: |
      exec /opt/dcos/scripts/start.sh {{ .pod.name }} {{ .pod.index }} {{ .options.gpu_workers.mem }} {{ .options.gpu_workers.object_store }} \
        --address {{ host "head" 0 }}:{{ .ports.head.gcs }} --num-cpus {{ .options.gpu_workers.cpus }} --num-gpus {{ .options.gpu_workers.gpus }}
    files:
      /etc/ray/token: *token

refuse:
  - "{{ with .options.workers }}{{ if gt .min .max }}workers.min is {{ .min }}, and workers.max only {{ .max }}: raise max, or lower min{{ end }}{{ end }}"
  - "{{ with .options.gpu_workers }}{{ if gt .min .max }}gpu_workers.min is {{ .min }}, and gpu_workers.max only {{ .max }}: raise max, or lower min{{ end }}{{ end }}"
