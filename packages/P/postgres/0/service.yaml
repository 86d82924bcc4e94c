# PostgreSQL: each server runs under `dcos keeper`, and the keepers elect the primary among themselves.
level: 4
own-network: true
replace-after: "{{ .options.service.replace_after }}"
small: {nodes: {count: 1, cpus: 0.5, mem: 384, disk: 1024}}
fixed: [nodes.port]
values: {keepers: password}
logins: [postgres, "{{ range .options.users }}{{ . }} {{ end }}"]
security:
  enabled: "{{ .options.security.enabled }}"
  lifetime: "{{ .options.security.certificate_lifetime }}"
  rereads-ca: true
  names: ["primary.{{ .service.dns }}"]
refuse:
  - |
    {{ range .options.users }}{{ if matches `^(postgres|dcos_keeper|public|none|pg_.*)$` . -}}
    users has the reserved name {{ . }}: choose another
    {{ end }}{{ end }}
  - |
    {{ range $i, $db := .options.databases -}}
    {{ if matches `^(postgres|template[01])$` .name -}}
    databases has the reserved name {{ .name }}: choose another
    {{ else if not (or (eq .owner "postgres") (has $.options.users .owner)) -}}
    the database {{ .name }} has the owner {{ quote .owner }}: add that to users, or change databases
    {{ end }}{{ range $j, $other := $.options.databases }}{{ if and (lt $j $i) (eq $other.name $db.name) -}}
    databases has {{ .name }} twice: remove one
    {{ end }}{{ end }}{{ end }}
  - |
    {{ range $key, $value := .options.postgres -}}
    {{ if not (matches `^[a-z][a-z0-9_.]*$` $key) -}}
    postgres has the setting {{ quote $key }}, expected a name of lower-case letters, digits, dots and underscores
    {{ else if matches `^(port|listen_addresses|unix_socket_.*|data_directory|(config|hba|ident)_file|include.*|ssl|ssl_(cert|key)_file|password_encryption|fsync|full_page_writes|hot_standby|restart_after_crash|synchronous_standby_names|wal_retrieve_retry_interval|(primary|promote|archive|restore)_.*|recovery_(target|min|end).*)$` $key -}}
    postgres.{{ $key }} is set by the service: leave it out
    {{ end }}{{ end }}

pods:
  node:
    count: "{{ .options.nodes.count }}"
    # Nodes with kept volumes need each other to get ready.
    parallel: true
    image: "{{ .options.service.image }}"
    user: postgres
    dcos-binary: true
    cpus: "{{ .options.nodes.cpus }}"
    mem: "{{ .options.nodes.mem }}"
    volumes:
      data:
        path: /var/lib/postgresql
        size: "{{ .options.nodes.disk }}"
        type: "{{ .options.nodes.disk_type }}"
        profile: "{{ .options.nodes.disk_profile }}"
    ports:
      sql: "{{ .options.nodes.port }}"
      is-primary: {port: 8432, internal: true}
    constraints: ["{{ .options.nodes.constraint }}"]
    command: [/opt/dcos/bin/dcos, keeper, run]
    grace: 2m
    ready: {http: {port: is-primary, path: /ready}, interval: 1s}
    # The keeper itself restarts a server that hangs.
    live: {http: {port: is-primary, path: /live}, interval: 10s, failures: 6}
    env:
      KEEPER_CONFIG: /etc/keeper/keeper.yaml
      PGDATA: /var/lib/postgresql/data
      PGHOST: /var/lib/postgresql/run
      PGPORT: "{{ .port.sql }}"
    files:
      # It lists as many nodes as there can be, so that a new count restarts none.
      /etc/keeper/keeper.yaml: |
        instance: node-{{ .pod.index }}
        first: {{ and (eq .pod.index 0) (or (not .previous.ip) (eq .pod.count 1)) }}
        hosts:
          {{- range list 0 1 2 3 4 }}
          node-{{ . }}: {{ host "node" . }}
          {{- end }}
        port: {{ .port.sql }}
        keeperPort: {{ index .port "is-primary" }}
        volume: /var/lib/postgresql
        volumeMiB: {{ .options.nodes.disk }}
        memory: /dev/shm
        patience: {{ .options.service.failover_seconds }}
        archiveEvery: {{ .options.service.archive_seconds }}
        secret: {{ secret "value.keepers" | quote }}
        {{- if .options.security.enabled }}
        tls: {certificate: /etc/keeper/node.crt, key: /etc/keeper/node.key, ca: /etc/keeper/ca.crt}
        {{- end }}
        users:
          postgres: {{ login "postgres" | quote }}
          {{- range .options.users }}
          {{ quote . }}: {{ login . | quote }}
          {{- end }}
        databases:
          {{- range .options.databases }}
          {{ quote .name }}: {{ quote .owner }}
          {{- end }}
        defaults:
          shared_buffers: {{ div .options.nodes.mem 4 }}MB
          effective_cache_size: {{ div (mul .options.nodes.mem 3) 4 }}MB
          max_wal_size: {{ min 16384 (div .options.nodes.disk 8) }}MB
          wal_keep_size: {{ min 16384 (div .options.nodes.disk 8) }}MB
          max_slot_wal_keep_size: {{ div .options.nodes.disk 4 }}MB
          wal_receiver_create_temp_slot: "on"
          # Parallel queries would fill a container's small /dev/shm.
          dynamic_shared_memory_type: sysv
          tcp_keepalives_idle: 1min
          timezone: UTC
          default_text_search_config: pg_catalog.english
        settings:
          {{- range $key, $value := .options.postgres }}
          {{ quote $key }}: {{ quote $value }}
          {{- end }}
      /etc/keeper/node.crt: '{{ tls "cert" }}'
      /etc/keeper/node.key: '{{ tls "key" }}'
      /etc/keeper/ca.crt: '{{ tls "ca" }}'
    scripts: [figures.sql]
    figures:
      command: [psql, -XAt, -F, " ", -f, /opt/dcos/scripts/figures.sql]
      values:
        standbys: {title: Standbys in step}
        replication-lag: {title: Replication lag, unit: bytes, total: max}
        connections: {title: Connections in use, unit: percent, total: max}
        longest-transaction: {title: Longest transaction, unit: seconds, total: max}
    leave: leave
    gone: gone
    may-stop: may-stop
    commands:
      leave: {run: [/opt/dcos/bin/dcos, keeper, leave], timeout: 10m}
      gone: {run: [/opt/dcos/bin/dcos, keeper, gone, "{{ .params.ip }}"], timeout: 5m}
      may-stop: {run: [/opt/dcos/bin/dcos, keeper, may-stop], timeout: 5m}
      save: {run: [/opt/dcos/bin/dcos, keeper, save], timeout: 24h}
      restore: [/opt/dcos/bin/dcos, keeper, restore]
      check-servers: {run: [/opt/dcos/bin/dcos, keeper, check-servers], timeout: 5m, retries: 0}
      check-archive: {run: [/opt/dcos/bin/dcos, keeper, check-archive], timeout: 2m, retries: 1}

backup:
  save: [{command: save, first: true}]
  seed: {node: restore}
  continuous: [node]

plans:
  check-servers:
    schedule: "*/2 * * * *"
    self-clearing: true
    phases: [{command: check-servers, first: true}]
  check-archive:
    schedule: "{{ if .backup.on }}*/5 * * * *{{ end }}"
    self-clearing: true
    phases: [{command: check-archive, first: true}]

client-files:
  pg_service.conf: |
    {{ range .options.databases -}}
    [{{ .name }}]
    host=primary.{{ $.service.dns }}
    port={{ $.ports.node.sql }}
    dbname={{ .name }}
    user={{ .owner }}
    password={{ login .owner | line }}
    {{- if $.options.security.enabled }}
    sslmode=verify-full
    sslrootcert=ca.crt
    {{- end }}
    target_session_attrs=read-write
    connect_timeout=5
    keepalives_idle=5
    keepalives_interval=2
    tcp_user_timeout=10000

    {{ end }}
