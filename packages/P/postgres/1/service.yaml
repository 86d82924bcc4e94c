# PostgreSQL: each server runs under `dcos keeper`, and the keepers elect the primary among themselves.
level: 5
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
  names: ["primary.{{ .service.dns }}", "standby.{{ .service.dns }}"]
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
  - |
    {{ range $db := .options.databases }}{{ if has . "users" }}{{ range .users }}{{ if not (has $.options.users .) -}}
    the database {{ $db.name }} admits {{ quote . }}: add that to users, or change databases
    {{ end }}{{ end }}{{ end }}{{ end }}
  # PgBouncer skips lines that it does not understand, and would admit the clients that they reject.
  - |
    {{ $names := `[\w.-]+(,[\w.-]+)*` }}{{ $groups := `\+?[\w.-]+(,\+?[\w.-]+)*` }}{{ $byte := `(25[0-5]|2[0-4]\d|1\d\d|[1-9]?\d)` -}}
    {{ $range := print `((` $byte `\.){3}` $byte `/(3[0-2]|[12]?\d)|[0-9a-f]*:[0-9a-f:]+/(12[0-8]|1[01]\d|[1-9]?\d))` -}}
    {{ range .options.pg_hba -}}
    {{ if not (matches (print `^host(ssl|nossl)? +` $names ` +` $groups ` +(` $range `|[a-z.][\w.-]*) +(reject|scram-sha-256|md5|trust|(ldap|radius|gss)( [ -\[\]-~]*)?)$`) .) -}}
    pg_hba has {{ quote . }}, expected host, hostssl or hostnossl, databases, users, an address such as 10.0.0.0/8, and reject, scram-sha-256, md5, trust, ldap, radius or gss
    {{ else if and $.options.pooler.image (or (matches `\bsame(role|group)\b` .) (not (matches (print `^\w+ +` $names ` +` $names ` +` $range ` +(reject|scram-sha-256|md5|trust)$`) .))) -}}
    pg_hba has {{ quote . }}, which PgBouncer cannot apply: use plain names, an address such as 0.0.0.0/0, and reject, scram-sha-256, md5 or trust
    {{ end }}{{ end }}

pods:
  node:
    count: "{{ .options.nodes.count }}"
    # Nodes with kept volumes need each other to get ready.
    parallel: true
    image: "{{ .options.service.image }}"
    user: postgres
    dcos-binary: true
    volumes:
      data:
        path: /var/lib/postgresql
        size: "{{ .options.nodes.disk }}"
        type: "{{ .options.nodes.disk_type }}"
        profile: "{{ .options.nodes.disk_profile }}"
    ports:
      sql: "{{ .options.nodes.port }}"
      is-primary: {port: 8432, internal: true}
      pooler: {port: "{{ .options.pooler.port }}", if: '{{ ne .options.pooler.image "" }}'}
    constraints: ["{{ .options.nodes.constraint }}"]
    containers:
      server:
        command: [/opt/dcos/bin/dcos, keeper, run]
        cpus: "{{ .options.nodes.cpus }}"
        mem: "{{ .options.nodes.mem }}"
        grace: 2m
      lend:
        if: '{{ ne .options.upgrade.from_image "" }}'
        kind: init
        image: "{{ .options.upgrade.from_image }}"
        command: [/opt/dcos/bin/dcos, keeper, lend]
        cpus: "{{ .options.nodes.cpus }}"
        mem: "{{ .options.nodes.mem }}"
      pooler:
        if: '{{ ne .options.pooler.image "" }}'
        kind: sidecar
        image: "{{ .options.pooler.image }}"
        command: [/opt/dcos/bin/dcos, keeper, pool]
        cpus: "{{ .options.pooler.cpus }}"
        mem: "{{ .options.pooler.mem }}"
        ulimits: {nofile: "{{ add 100 (add .options.pooler.max_clients .options.postgres.max_connections) }}"}
        files:
          /etc/keeper/keeper.yaml: |
            port: {{ .port.sql }}
            keeperPort: {{ index .port "is-primary" }}
            memory: /dev/shm/pooler
            {{- if .options.security.enabled }}
            tls: {certificate: /etc/keeper/node.crt, key: /etc/keeper/node.key, ca: /etc/keeper/ca.crt}
            {{- end }}
            access: {{ json .options.pg_hba }}
            users:
              {{- range .options.users }}
              {{ quote . }}: {{ login . | quote }}
              {{- end }}
            settings:
              listen_port: {{ .port.pooler }}
              pool_mode: {{ .options.pooler.mode }}
              default_pool_size: {{ .options.pooler.size }}
              max_client_conn: {{ .options.pooler.max_clients }}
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
      # Keys that the keepers of earlier agents refuse appear only with their options.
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
        {{- if .options.pg_hba }}
        access: {{ json .options.pg_hba }}
        {{- end }}
        {{- if .options.pooler.image }}
        pooled: {{ json .options.users }}
        {{- end }}
        {{- if .options.upgrade.from_image }}
        borrows: true
        {{- end }}
        {{- if .options.source.host }}
        source:
          host: {{ quote .options.source.host }}
          port: {{ .options.source.port }}
          user: {{ quote .options.source.user }}
          password: {{ secret "source.password" | quote }}
          sslmode: {{ .options.source.sslmode }}
          ca: {{ quote .options.source.ca }}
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
    settled: settle
    commands:
      settle:
        run:
          - /opt/dcos/bin/dcos
          - keeper
          # With nothing to do, use a command that the keepers of earlier agents know too.
          - '{{ if or .options.upgrade.from_image (matches `"(extensions|users)":` (json .options.databases)) }}settle{{ else }}status{{ end }}'
          - "{{ .options.upgrade.rehearse_only }}"
          - "{{ json .options.databases }}"
        mem: "{{ .options.nodes.mem }}"
        timeout: 48h
        retries: 0
      switchover: {run: [/opt/dcos/bin/dcos, keeper, switchover, "{{ .params.to }}"], timeout: 30m, retries: 0}
      move-in: {run: [/opt/dcos/bin/dcos, keeper, move-in, "{{ .params.database }}"], mem: "{{ .options.nodes.mem }}", timeout: 168h, retries: 0}
      finish-move-in:
        run: [/opt/dcos/bin/dcos, keeper, finish-move-in, "{{ .params.database }}", "{{ .params.compare }}"]
        mem: "{{ .options.nodes.mem }}"
        timeout: 24h
        retries: 0
      cancel-move-in: {run: [/opt/dcos/bin/dcos, keeper, cancel-move-in, "{{ .params.database }}", "{{ json .options.databases }}"], retries: 0}
      leave: {run: [/opt/dcos/bin/dcos, keeper, leave], timeout: 10m}
      gone: {run: [/opt/dcos/bin/dcos, keeper, gone, "{{ .params.ip }}"], timeout: 5m}
      may-stop: {run: [/opt/dcos/bin/dcos, keeper, may-stop, primary-last], timeout: 5m}
      save: {run: [/opt/dcos/bin/dcos, keeper, save], timeout: 24h}
      restore: [/opt/dcos/bin/dcos, keeper, restore]
      check-servers: {run: [/opt/dcos/bin/dcos, keeper, check-servers], timeout: 5m, retries: 0}
      check-archive: {run: [/opt/dcos/bin/dcos, keeper, check-archive], timeout: 2m, retries: 1}

backup:
  save: [{command: save, first: true}]
  seed: {node: restore}
  continuous: [node]

plans:
  switchover:
    params:
      to: {description: "The next primary, such as node-1; empty means any standby", default: ""}
    phases: [{command: switchover, first: true}]
  move-in:
    params:
      database: {description: The database to copy from the source and to keep in step}
    phases: [{command: move-in, first: true}]
  finish-move-in:
    params:
      database: {description: The database to close at the source and to open here}
      compare: {description: "contents, or counts for a shorter pause", default: contents}
    phases: [{command: finish-move-in, first: true}]
  cancel-move-in:
    params:
      database: {description: The database whose unfinished copy is given up}
    phases: [{command: cancel-move-in, first: true}]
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
