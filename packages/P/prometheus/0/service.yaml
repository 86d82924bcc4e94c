level: 4
reads-metrics: true
security: {enabled: false, open: "whoever reaches its port reads all metrics, so keep it behind a firewall"}
# No other server can give a replacement its history.
replace-after: never
small: {servers: {mem: 256, disk: 1024}}

pods:
  server:
    count: "{{ .options.servers.count }}"
    image: "{{ .options.service.image }}"
    cpus: "{{ .options.servers.cpus }}"
    mem: "{{ .options.servers.mem }}"
    constraints: ["{{ .options.servers.constraint }}"]
    volumes:
      data: {path: /prometheus, size: "{{ .options.servers.disk }}", type: "{{ .options.servers.disk_type }}", profile: "{{ .options.servers.disk_profile }}"}
    ports:
      http: "{{ .options.servers.port }}"
    command:
      - /bin/prometheus
      - --config.file=/etc/prometheus/prometheus.yml
      - --web.listen-address=:{{ .port.http }}
      - --storage.tsdb.path=/prometheus
      - --storage.tsdb.retention.time={{ .options.prometheus.retention_days }}d
      - --storage.tsdb.retention.size={{ div (mul .options.servers.disk 3) 4 }}MB
    scripts: [dcos-rules.yml]
    files:
      /etc/prometheus/dcos.token: service:{{ .service.id }}:{{ secret "value.metrics-password" }}
      /etc/prometheus/dcos-ca.crt: "{{ .value.masters_ca }}"
      /etc/prometheus/rules.yml: |
        groups: {{ json .options.prometheus.rule_groups }}
      /etc/prometheus/prometheus.yml: |
        global:
          scrape_interval: {{ .options.prometheus.interval }}s
          evaluation_interval: {{ .options.prometheus.interval }}s
        rule_files: [rules.yml{{ if .options.prometheus.cluster_rules }}, /opt/dcos/scripts/dcos-rules.yml{{ end }}]
        alerting:
          alertmanagers:
            - static_configs: [{targets: {{ json .options.prometheus.alertmanagers }} }]
        scrape_configs:
          - job_name: dcos
            scheme: {{ .value.masters_scheme }}
            tls_config: &tls {ca_file: dcos-ca.crt, server_name: masters.dcos.internal}
            authorization: &login {type: Bearer, credentials_file: dcos.token}
            static_configs: [{targets: [{{ quote .value.masters_address }}]}]
          # The login is for the list only: apps never see it.
          - job_name: apps
            body_size_limit: 32MB
            follow_redirects: false
            http_sd_configs:
              - url: {{ .value.masters_scheme }}://{{ .value.masters_address }}/dcos/v1/metrics/targets
                refresh_interval: {{ .options.prometheus.interval }}s
                tls_config: *tls
                authorization: *login
          - job_name: prometheus
            static_configs: [{targets: ["127.0.0.1:{{ .port.http }}"]}]
        {{- range .options.prometheus.scrape_configs }}
          - {{ json . }}
        {{- end }}
    grace: 2m
    ready: {http: {port: http, path: /-/ready}, interval: 2s}
    live: {http: {port: http, path: /-/healthy}}
    figures:
      http: {port: http, path: /metrics}
      values:
        targets: {title: Targets, total: max, sample: prometheus_target_scrape_pool_targets}
        series: {title: Active series, total: max, sample: prometheus_tsdb_head_series}
        stored: {title: Stored blocks, unit: bytes, total: max, sample: prometheus_tsdb_storage_blocks_bytes}
