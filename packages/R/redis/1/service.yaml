# Redis with persistence or security: independent servers, each on a machine of its own.
level: 4
own-network: true
# No other server has the data of a lost one.
replace-after: never
fixed: [persistence.enabled]
security:
  enabled: "{{ .options.security.enabled }}"
  lifetime: "{{ .options.security.certificate_lifetime }}"
  changeable: true
logins: ["{{ if .options.security.enabled }}default{{ end }}"]
refuse:
  - |
    {{ if and .options.redis.appendonly (not .options.persistence.enabled) -}}
    redis.appendonly is for the sandbox of an app: leave it out, or install with persistence.enabled
    {{- end }}

client-files:
  client.env: |
    REDIS_HOST={{ host "server" 0 }}
    REDIS_PORT={{ .ports.server.redis }}
    REDIS_TLS={{ .options.security.enabled }}
    {{- if .options.security.enabled }}
    REDIS_USERNAME=default
    REDISCLI_AUTH={{ login "default" | shell }}
    {{- end }}

pods:
  server:
    count: "{{ .options.service.instances }}"
    parallel: true
    image: redis:7.2
    user: redis
    cpus: "{{ .options.service.cpus }}"
    mem: "{{ .options.service.mem }}"
    grace: 30s
    volumes:
      data:
        path: /data
        size: "{{ if .options.persistence.enabled }}{{ .options.persistence.disk }}{{ else }}16{{ end }}"
        type: "{{ .options.persistence.disk_type }}"
        profile: "{{ .options.persistence.disk_profile }}"
    ports:
      redis: "{{ or .options.redis.port 6379 }}"
    # To shorten its log, Redis forks, and may then need its memory twice. A hash needs no quoting.
    command: |
      mem={{ .options.service.mem }}
      exec redis-server /etc/redis/redis.conf - <<END
      maxmemory $((${mem%.*} * {{ if .options.persistence.enabled }}2{{ else }}3{{ end }} / 4))mb
      {{- if .options.security.enabled }}
      user default on #$(sha256sum </etc/redis/password | cut -c 1-64) ~* &* +@all
      {{- end }}
      END
    ready: {command: sh /etc/redis/cli ping | grep -x PONG, interval: 1s}
    figures:
      command: [sh, /etc/redis/cli, info]
      values:
        memory: {title: Memory in use, unit: bytes, match: '\nused_memory:(\d+)'}
        clients: {title: Clients, match: '\nconnected_clients:(\d+)'}
        commands: {title: Commands per second, match: '\ninstantaneous_ops_per_sec:(\d+)'}
        evicted-keys: {title: Evicted keys, match: '\nevicted_keys:(\d+)'}
    files:
      /etc/redis/redis.conf: |
        bind 0.0.0.0
        protected-mode no
        unixsocket /data/redis.sock
        unixsocketperm 700
        dir /data
        save ""
        maxmemory-policy {{ .options.redis.maxmemory_policy }}
        {{- if .options.persistence.enabled }}
        appendonly yes
        auto-aof-rewrite-min-size {{ min 64 (div .options.persistence.disk 8) }}mb
        appendfsync {{ .options.persistence.fsync }}
        {{- end }}
        {{- if .options.security.enabled }}
        port 0
        tls-port {{ .port.redis }}
        tls-cert-file /etc/redis/server.pem
        tls-key-file /etc/redis/server.pem
        tls-auth-clients no
        {{- else }}
        port {{ .port.redis }}
        {{- end }}
      /etc/redis/server.pem: '{{ tls "key" }}{{ tls "cert" }}'
      /etc/redis/password: '{{ if .options.security.enabled }}{{ login "default" }}{{ end }}'
      # The socket works even if the certificate has expired. The dot keeps a password's last line end.
      /etc/redis/cli: |
        password=$(cat /etc/redis/password; echo .)
        [ "$password" = . ] || export REDISCLI_AUTH="${password%.}"
        exec redis-cli -e -s /data/redis.sock "$@"
    renewed: load
    commands:
      load: {run: [sh, /etc/redis/cli, config, set, tls-cert-file, /etc/redis/server.pem], timeout: 1m}
