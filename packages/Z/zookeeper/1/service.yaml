# Apache ZooKeeper: an ensemble whose members are changed while it works. The first node creates it, the others join.
level: 4
replace-after: "{{ .options.service.replace_after }}"
small: {nodes: {count: 1, mem: 256, disk: 512}}
fixed: [nodes.port]
values: {admin: password}
security: {enabled: "{{ .options.security.enabled }}", lifetime: "{{ .options.security.certificate_lifetime }}"}
logins: ['{{ if .options.security.enabled }}{{ join " " .options.security.users }}{{ end }}']
refuse:
  - '{{ if has .options.security.users "super" }}security.users has super, which the service itself uses: choose another name{{ end }}'
  - |
    {{ with .options.nodes }}{{ if ge .heap .mem -}}
    nodes.heap is {{ .heap }} MiB, but Java's heap must fit into nodes.mem, which is {{ .mem }} MiB: lower the heap, or raise mem
    {{- end }}{{ end }}
  # ZooKeeper writes zoo.cfg anew without escapes when the members change, and then reads it again.
  - |
    {{ range $key, $value := .options.zookeeper -}}
    {{ if not (matches `^[A-Za-z0-9_.-]+$` $key) -}}
    zookeeper has the setting {{ quote $key }}, expected a name of letters, digits, dots and dashes
    {{ else if matches `^(data(Log)?Dir|dynamicConfigFile|clientPort(Address)?|peerType|(server|group|weight)\..*|reconfigEnabled|standaloneEnabled|db\.autocreate|admin\.enableServer|DigestAuthenticationProvider\.superDigest)$` $key -}}
    zookeeper.{{ $key }} is set by the service: leave it out, or remove it in an update with the value null
    {{ else if and $.options.security.enabled (matches `^(secureClientPort.*|serverCnxnFactory|sslQuorum.*|(client\.)?portUnification|ssl\.(quorum\.)?((key|trust)Store\..*|clientAuth|authProvider)|sessionRequireClientSASLAuth|enforce\.auth\..*|authProvider\.sasl|superUser|fips-mode)$` $key) -}}
    zookeeper.{{ $key }} is decided by security.enabled: leave it out
    {{ else if matches `\\u` $value -}}
    zookeeper.{{ $key }} contains \u, which ZooKeeper cannot read back: write the character itself
    {{ end }}{{ end }}

client-files:
  client.properties: |
    {{ if .options.security.enabled -}}
    # The servers are {{ addresses "node" "client" | join "," }}
    zookeeper.client.secure=true
    zookeeper.clientCnxnSocket=org.apache.zookeeper.ClientCnxnSocketNetty
    zookeeper.ssl.trustStore.location=ca.crt
    zookeeper.ssl.trustStore.type=PEM
    # Otherwise the client refuses DIGEST-MD5, ZooKeeper's only login by password.
    zookeeper.fips-mode=false
    {{- end }}
  jaas.conf: |
    {{ if .options.security.enabled }}{{ $user := index .options.security.users 0 -}}
    Client {
      org.apache.zookeeper.server.auth.DigestLoginModule required username="{{ $user }}" password={{ login $user | jvm }};
    };
    {{- end }}

pods:
  node:
    count: "{{ .options.nodes.count }}"
    image: "{{ .options.service.image }}"
    user: zookeeper
    cpus: "{{ .options.nodes.cpus }}"
    mem: "{{ .options.nodes.mem }}"
    volumes:
      data: {path: /data, size: "{{ .options.nodes.disk }}", type: "{{ .options.nodes.disk_type }}", profile: "{{ .options.nodes.disk_profile }}"}
    ports:
      client: "{{ .options.nodes.port }}"
      peer: {port: 2888, internal: true}
      election: {port: 3888, internal: true}
    constraints: ["{{ .options.nodes.constraint }}"]
    # A node serves clients only while it knows the leader.
    ready: {command: [/opt/dcos/scripts/node.sh, join], interval: 2s}
    # A node answers even without a leader, and hangs up if this machine has too many connections. Only a hung one is
    # silent, so only the timeout fails the check.
    live: {command: 'printf ruok | nc -w 60 "$ZK_LOCAL" "$ZK_PORT" || true', interval: 5s, timeout: 10s}

    figures:
      command: [/opt/dcos/scripts/node.sh, ask, mntr]
      values:
        synced-followers: {title: Followers in step, sample: zk_synced_followers}
        outstanding-requests: {title: Outstanding requests, sample: zk_outstanding_requests}
        connections: {title: Connections, sample: zk_num_alive_connections}
        data: {title: Data, unit: bytes, total: max, sample: zk_approximate_data_size}

    scripts: [start.sh, node.sh]
    command: exec /opt/dcos/scripts/start.sh {{ if and (eq .pod.index 0) (or (not .previous.ip) (eq .pod.count 1)) }}found{{ else }}join{{ end }}
    env:
      ZK_ID: "{{ add .pod.index 1 }}"
      ZK_PORT: "{{ .port.client }}"
      ZK_LOCKED: "{{ .options.security.enabled }}"
      # Where the node answers without TLS, so that checks need no Java. 127.0.0.1 may be the address of the machine.
      ZK_LOCAL: '{{ if .options.security.enabled }}127.0.0.2{{ else }}{{ host "node" .pod.index }}{{ end }}'
    files:
      /etc/zookeeper/zoo.cfg: |
        {{ range $key, $value := .options.zookeeper }}{{ propertyKey $key }}={{ property $value }}
        {{ end -}}
        dataDir=/data
        admin.enableServer=false
        4lw.commands.whitelist=conf,mntr,ruok,srvr,stat{{ if has .options.zookeeper "4lw.commands.whitelist" }},{{ index .options.zookeeper "4lw.commands.whitelist" | property }}{{ end }}
        reconfigEnabled=true
        standaloneEnabled=false
        db.autocreate=false
        {{- if .options.security.enabled }}
        serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory
        clientPortAddress=127.0.0.2
        clientPort={{ .port.client }}
        secureClientPortAddress={{ fact "ip" }}
        secureClientPort={{ .port.client }}
        ssl.keyStore.location=/etc/zookeeper/node.pem
        ssl.trustStore.location=/etc/zookeeper/ca.pem
        ssl.clientAuth=none
        sslQuorum=true
        ssl.quorum.clientHostnameVerification=false
        sslQuorumReloadCertFiles=true
        ssl.quorum.keyStore.type=PEM
        ssl.quorum.trustStore.location=/etc/zookeeper/ca.pem
        authProvider.sasl=org.apache.zookeeper.server.auth.SASLAuthenticationProvider
        sessionRequireClientSASLAuth=true
        superUser=super
        fips-mode=false
        {{- end }}
      /etc/zookeeper/java.options: |
        {{- $heap := .options.nodes.heap }}{{ if not $heap }}{{ $heap = div .options.nodes.mem 2 }}{{ end }}
        -Xms{{ $heap }}m
        -Xmx{{ $heap }}m
        {{ if lt $heap 1024 }}-XX:+UseSerialGC{{ else }}-XX:+UseG1GC -XX:MaxGCPauseMillis=100{{ end }}
        -XX:+ExitOnOutOfMemoryError
        -XX:+PerfDisableSharedMem
        -Djava.net.preferIPv4Stack=true
        -Dlogback.configurationFile=/etc/zookeeper/logback.xml
        # Java would otherwise remember the address of a node for 30 seconds.
        -Dsun.net.inetaddr.ttl=1
        -Dsun.net.inetaddr.negative.ttl=1
        {{- if .options.security.enabled }}
        -Djava.security.auth.login.config=/etc/zookeeper/jaas.conf
        {{- end }}
        {{- range .options.nodes.java_options }}
        {{ jvm . }}
        {{- end }}
      /etc/zookeeper/logback.xml: |
        <configuration>
          <appender name="STDOUT" class="ch.qos.logback.core.ConsoleAppender">
            <encoder><pattern>%date{ISO8601} %-5level %logger{0}: %msg%n</pattern></encoder>
          </appender>
          <root level="INFO"><appender-ref ref="STDOUT"/></root>
        </configuration>
      /etc/zookeeper/quiet.xml: <configuration><root level="OFF"/></configuration>
      /etc/zookeeper/password: '{{ secret "value.admin" }}'
      # The node listens at its own name, which must lead to this machine from the start.
      /etc/hosts: |
        127.0.0.1 localhost
        {{ fact "ip" }} {{ host "node" .pod.index }}
      # Members as ZooKeeper writes them: this node, and the first three, of which a new node asks those that exist.
      # An address for clients would be one without TLS.
      /etc/zookeeper/self: |
        {{ $name := host "node" .pod.index -}}
        server.{{ add .pod.index 1 }}={{ $name }}:{{ .port.peer }}:{{ .port.election }}:participant
        {{- if not .options.security.enabled }};{{ $name }}:{{ .port.client }}{{ end }}
      /etc/zookeeper/first: |
        {{ range list 0 1 2 -}}
        server.{{ add . 1 }}={{ host "node" . }}:{{ $.port.peer }}:{{ $.port.election }}:participant
        {{- if not $.options.security.enabled }};{{ host "node" . }}:{{ $.port.client }}{{ end }}
        {{ end -}}
      # sh /etc/zookeeper/client ls /
      /etc/zookeeper/client: exec /opt/dcos/scripts/node.sh client "$@"
      /etc/zookeeper/node.pem: '{{ tls "key" }}{{ tls "cert" }}'
      /etc/zookeeper/ca.pem: '{{ tls "ca" }}'
      /etc/zookeeper/jaas.conf: |
        {{ if .options.security.enabled -}}
        Server {
          org.apache.zookeeper.server.auth.DigestLoginModule required user_super={{ secret "value.admin" | jvm }}
          {{- range .options.security.users }} user_{{ . }}={{ login . | jvm }}{{ end }};
        };
        Client {
          org.apache.zookeeper.server.auth.DigestLoginModule required username="super" password={{ secret "value.admin" | jvm }};
        };
        {{- end }}

    leave: leave
    gone: unreachable
    may-stop: majority
    commands:
      majority: {run: [/opt/dcos/scripts/node.sh, majority], timeout: 2m}
      leave: [/opt/dcos/scripts/node.sh, leave]
      unreachable: [/opt/dcos/scripts/node.sh, unreachable, "{{ .params.ip }}"]
      save: {run: [/opt/dcos/scripts/backup.sh, save], scripts: [backup.sh]}
      # The other nodes get the data from the one that founds the ensemble.
      seed:
        run: "{{ if and (eq .pod.index 0) (or (not .previous.ip) (eq .pod.count 1)) }}/opt/dcos/scripts/backup.sh seed{{ else }}true{{ end }}"
        scripts: [backup.sh]

backup:
  save: [{command: save, first: true}]
  seed: {node: seed}
