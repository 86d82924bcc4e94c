# Apache Cassandra: a ring of equal nodes. Nodes join one after the other.
level: 4
replace-after: "{{ .options.service.replace_after }}"
small: {nodes: {count: 1, cpus: 0.5, mem: 1024, disk: 2048}}
fixed: [service.datacenter, cassandra.cluster_name, cassandra.num_tokens]
values:
  jmx: password
  # The package 5.0.8 did not escape the names of racks. Its rings must go on reading them as they did.
  names: {install: escaped, update: raw}
security:
  enabled: "{{ .options.security.enabled }}"
  lifetime: "{{ .options.security.certificate_lifetime }}"
# The service itself logs in as cassandra, so that it can give admin a new password.
logins: ["{{ if .options.security.enabled }}admin cassandra{{ end }}"]
client-files:
  cqlsh.ini: |
    [connection]
    hostname = {{ host "node" 0 }}
    port = {{ .ports.node.cql }}
    {{- if .options.security.enabled }}
    ssl = true
    [ssl]
    certfile = ca.crt
    validate = true
    [authentication]
    username = admin
    password = {{ login "admin" | line }}
    {{- end }}
refuse:
  - >-
    {{ if .options.security.enabled }}{{ range $key, $value := .options.cassandra }}{{ if or (matches "^(client|server)_encryption_options" $key)
    (and (has (list "authenticator" "authorizer") $key) (not (matches "\\b(AllowAllAuth|PasswordAuthenticator|CassandraAuthorizer)" (json $value))))
    }}cassandra.{{ $key }} would have no effect, since security.enabled sets it: leave it out, or set it to null. {{ end }}{{ end }}{{ end }}
  - >-
    {{ if and .options.security.enabled .options.service.username }}service.username would have no effect, since security.enabled
    generates the logins: leave it out, or set it to null{{ end }}
  - >-
    {{ with .options.nodes }}{{ if and .heap (gt .heap (sub .mem 192)) }}nodes.heap is {{ .heap }} MiB, but a node has only {{ .mem }} MiB (nodes.mem)
    and needs at least 192 beside the heap: lower the heap, set it to 0 for half of the memory, or raise nodes.mem
    {{- else if and .heap (lt .heap 128) }}nodes.heap is {{ .heap }} MiB, with which Cassandra cannot start: give it at least 128,
    or 0 for half of the memory{{ end }}{{ end }}
  - >-
    {{ range $key, $value := .options.cassandra }}{{ if or (has (list "listen_address" "rpc_address" "seed_provider") $key)
    (and (eq $key "endpoint_snitch") (not (matches "GossipingPropertyFileSnitch" (json $value)))) }}cassandra.{{ $key }} would have
    no effect, since the service sets it: leave it out, or set it to null in an update. {{ end }}{{ end }}

pods:
  node:
    count: "{{ .options.nodes.count }}"
    grow:
      option: nodes.count
      max: "{{ .options.nodes.autoscale.max }}"
      cpu: "{{ .options.nodes.autoscale.cpu }}"
      disk: "{{ .options.nodes.autoscale.disk }}"
      after: "{{ .options.nodes.autoscale.after }}"
    image: "{{ .options.service.image }}"
    user: cassandra
    cpus: "{{ .options.nodes.cpus }}"
    mem: "{{ .options.nodes.mem }}"
    volumes:
      data: {path: /var/lib/cassandra, size: "{{ .options.nodes.disk }}", type: "{{ .options.nodes.disk_type }}", profile: "{{ .options.nodes.disk_profile }}"}
    ports:
      cql: "{{ .options.cassandra.native_transport_port }}"
      storage: {port: "{{ .options.cassandra.storage_port }}", internal: true}
      jmx: {port: 7199, internal: true}
    constraints: ["{{ .options.nodes.constraint }}"]
    # A replacement keeps its rack wherever it runs. In another region it would be in another data center.
    keep-zone: "{{ or .options.nodes.keep_zone (not .options.service.datacenter) }}"
    # Cassandra writes what it has in memory to the disk before it ends.
    grace: 3m
    # Clients are served only when the node has joined, and 8 seconds after its peers see it as normal.
    ready: {tcp: cql, interval: 2s}
    # Joining takes as long as the data needs.
    live: {command: [python3, -IS, /etc/cassandra/alive.py], interval: 10s, timeout: 20s, failures: 4, grace: 720h}

    dcos-binary: true
    scripts: [lock.sh]
    figures:
      command:
        - /opt/dcos/bin/dcos
        - jmx
        - --port={{ .port.jmx }}
        - --login=/etc/cassandra/jmx.password
        - pending_compactions=org.apache.cassandra.metrics:type=Compaction,name=PendingTasks/Value
        - nodes_down=org.apache.cassandra.net:type=FailureDetector/DownEndpointCount
        - write_timeouts=org.apache.cassandra.metrics:type=ClientRequest,scope=Write,name=Timeouts/Count
        - data=org.apache.cassandra.metrics:type=Storage,name=Load/Count
      values:
        pending-compactions: {title: Pending compactions}
        nodes-down: {title: Nodes seen as down, total: max}
        write-timeouts: {title: Write timeouts since the start}
        data: {title: Data on disk, unit: bytes}

    # A seed takes no data from others when it joins. Therefore no node is among its own seeds until it has joined, which
    # Cassandra records in the file joined (see logback.xml), except for the one that creates the ring. Later it must be:
    # if all nodes were down, only a seed starts without the others.
    #
    # Cassandra chooses tokens for three replicas in one rack or in at least three, but not in two. Tokens for two replicas
    # suit any number, which is unknown for a data center that is a region.
    command: |
      set -e
      ulimit -n "$(ulimit -H -n)"
      home=/var/lib/cassandra
      config=$MESOS_SANDBOX/cassandra.yaml
      replicas=2
      {{- if .options.service.datacenter }}
      [ "$(cat /etc/cassandra/racks)" = 2 ] || replicas=3
      {{- end }}
      echo "allocate_tokens_for_local_replication_factor: $replicas" | cat - /etc/cassandra/cassandra.yaml >"$config"
      {{- $joins := or (gt .pod.index 0) (and .previous.ip (gt .pod.count 1)) }}
      {{- if $joins }}
      [ -s $home/joined ] ||
        sed -i '$s/- seeds: .*/- seeds: {{ range $i, $name := hosts "node" 3 }}{{ if ne $i $.pod.index }}{{ $name }},{{ end }}{{ end }}/' "$config"
      {{- end }}
      # The rack stays with the data, also when the service is installed again on its volumes.
      if [ ! -s $home/joined ] || [ ! -s $home/rackdc.properties ]; then
        cat /etc/cassandra/cassandra-rackdc.properties >$home/rackdc.properties
      fi
      {{- if .options.security.enabled }}
      cat /etc/cassandra/security.yaml >>"$config"
      /opt/dcos/scripts/lock.sh {{ if $joins }}joins{{ else }}creates{{ end }} "$config" {{ .port.jmx }}
      {{- end }}
      exec java @/etc/cassandra/java.options @/etc/cassandra/server.options -Dcassandra.config="file://$config" \
        org.apache.cassandra.service.CassandraDaemon

    files:
      # Later settings replace earlier ones. Names of nodes that do not exist are harmless: with them, a change of the
      # number of nodes restarts none.
      /etc/cassandra/cassandra.yaml: |
        partitioner: org.apache.cassandra.dht.Murmur3Partitioner
        commitlog_sync: periodic
        commitlog_total_space: {{ min 8192 (div .options.nodes.disk 4) }}MiB
        commit_failure_policy: die
        {{ yaml .options.cassandra }}
        cluster_name: {{ if .options.cassandra.cluster_name }}{{ quote .options.cassandra.cluster_name }}{{ else }}{{ quote .service.name }}{{ end }}
        endpoint_snitch: GossipingPropertyFileSnitch
        listen_address: {{ fact "ip" }}
        rpc_address: {{ fact "ip" }}
        native_transport_port: {{ .port.cql }}
        storage_port: {{ .port.storage }}
        seed_provider:
          - class_name: org.apache.cassandra.locator.SimpleSeedProvider
            parameters:
              - seeds: {{ host "node" 0 }},{{ host "node" 1 }},{{ host "node" 2 }}
      /etc/cassandra/cassandra-rackdc.properties: |
        {{- $raw := eq .value.names "raw" }}
        dc={{ if .options.service.datacenter }}{{ property .options.service.datacenter }}{{ else if $raw }}{{ fact "region" }}{{ else }}{{ fact "region" | property }}{{ end }}
        rack={{ if $raw }}{{ fact "rack" }}{{ else }}{{ fact "rack" | property }}{{ end }}
      # For security.enabled. Only the service's own nodes and commands have a certificate of its CA.
      /etc/cassandra/security.yaml: |
        authenticator: PasswordAuthenticator
        authorizer: CassandraAuthorizer
        {{- range list "server" "client" }}
        {{ . }}_encryption_options:
          {{ if eq . "server" }}internode_encryption: all{{ else }}enabled: true{{ end }}
          require_client_auth: {{ eq . "server" }}
          optional: false
          ssl_context_factory: {class_name: org.apache.cassandra.security.PEMBasedSslContextFactory}
          keystore: /etc/cassandra/node.pem
          truststore: /etc/cassandra/ca.crt
        {{- end }}
      /etc/cassandra/node.pem: '{{ tls "key" }}{{ tls "cert" }}'
      /etc/cassandra/ca.crt: '{{ tls "ca" }}'
      /etc/cassandra/lock.cql: '{{ if .options.security.enabled }}ALTER ROLE cassandra WITH PASSWORD = {{ login "cassandra" | cql }};{{ end }}'
      /etc/cassandra/lock.password: '{{ if .options.security.enabled }}{{ login "cassandra" | line }}{{ end }}'
      /etc/cassandra/cqlshrc: |
        [connection]
        hostname = {{ fact "ip" }}
        port = {{ .port.cql }}
        ssl = {{ .options.security.enabled }}
        [ssl]
        certfile = /etc/cassandra/ca.crt
        validate = true
        userkey = /etc/cassandra/node.pem
        usercert = /etc/cassandra/node.pem
      /etc/cassandra/racks: '{{ fact "racks" }}'
      /etc/cassandra/jmx.password: |
        dcos {{ secret "value.jmx" }}
      # A process that hangs still accepts connections, so this asks for the options of the protocol. A node that insists on
      # TLS closes the connection, which is an answer too.
      /etc/cassandra/alive.py: |
        import socket, sys{{ if .options.security.enabled }}, ssl{{ end }}
        try:
            with socket.create_connection(({{ fact "ip" | quote }}, {{ .port.cql }}), 15) as node:
                {{- if .options.security.enabled }}
                tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
                tls.check_hostname, tls.verify_mode = False, ssl.CERT_NONE  # whether it answers, not who it is
                node = tls.wrap_socket(node)
                {{- end }}
                node.sendall(bytes([4, 0, 0, 0, 5, 0, 0, 0, 0]))
                node.recv(1 << 16)
        except ConnectionResetError:
            pass
        except OSError as error:
            sys.exit(f"Cassandra does not answer clients: {error}")
      /etc/cassandra/server.options: |
        {{- $heap := .options.nodes.heap }}{{ if not $heap }}{{ $heap = div .options.nodes.mem 2 }}{{ end }}
        -Xms{{ $heap }}m
        -Xmx{{ $heap }}m
        {{ if lt $heap 2048 }}-XX:+UseSerialGC{{ else }}-XX:+UseG1GC -XX:MaxGCPauseMillis=300 -XX:+ParallelRefProcEnabled{{ end }}
        -XX:+ExitOnOutOfMemoryError
        -XX:+PerfDisableSharedMem
        -javaagent:/opt/cassandra/lib/jamm-0.4.0.jar
        -Dcassandra.storagedir=/var/lib/cassandra
        -Dcassandra-foreground=yes
        -Dcassandra-rackdc.properties=file:///var/lib/cassandra/rackdc.properties
        # Reachable from this machine only, but by all of its tasks and users.
        -Dcassandra.jmx.local.port={{ .port.jmx }}
        -Dcom.sun.management.jmxremote.authenticate=true
        -Dcom.sun.management.jmxremote.password.file=/etc/cassandra/jmx.password
        # Java would otherwise remember the address of a node for ever.
        -Dsun.net.inetaddr.ttl=5
        -Dsun.net.inetaddr.negative.ttl=1
        {{- if and .previous.ip (gt .pod.count 1) }}
        # Ignored when the node has joined.
        -Dcassandra.replace_address_first_boot={{ .previous.ip }}
        {{- end }}
        {{- range .options.nodes.java_options }}
        {{ jvm . }}
        {{- end }}
      # For Cassandra and for its tools: what Java 17 must open to them.
      /etc/cassandra/java.options: |
        -cp "/etc/cassandra:/opt/cassandra/lib/*"
        -Djava.net.preferIPv4Stack=true
        -Djdk.attach.allowAttachSelf=true
        --add-exports=java.base/jdk.internal.misc=ALL-UNNAMED
        --add-exports=java.base/jdk.internal.ref=ALL-UNNAMED
        --add-exports=java.base/java.lang.ref=ALL-UNNAMED
        --add-exports=java.base/sun.nio.ch=ALL-UNNAMED
        --add-exports=java.management/com.sun.jmx.remote.security=ALL-UNNAMED
        --add-exports=java.management.rmi/com.sun.jmx.remote.internal.rmi=ALL-UNNAMED
        --add-exports=java.rmi/sun.rmi.registry=ALL-UNNAMED
        --add-exports=java.rmi/sun.rmi.server=ALL-UNNAMED
        --add-exports=java.rmi/sun.rmi.transport.tcp=ALL-UNNAMED
        --add-exports=java.sql/java.sql=ALL-UNNAMED
        --add-exports=jdk.unsupported/sun.misc=ALL-UNNAMED
        --add-opens=java.base/java.io=ALL-UNNAMED
        --add-opens=java.base/java.lang=ALL-UNNAMED
        --add-opens=java.base/java.lang.module=ALL-UNNAMED
        --add-opens=java.base/java.lang.reflect=ALL-UNNAMED
        --add-opens=java.base/java.nio=ALL-UNNAMED
        --add-opens=java.base/java.util=ALL-UNNAMED
        --add-opens=java.base/java.util.concurrent=ALL-UNNAMED
        --add-opens=java.base/java.util.concurrent.atomic=ALL-UNNAMED
        --add-opens=java.base/jdk.internal.loader=ALL-UNNAMED
        --add-opens=java.base/jdk.internal.math=ALL-UNNAMED
        --add-opens=java.base/jdk.internal.module=ALL-UNNAMED
        --add-opens=java.base/jdk.internal.ref=ALL-UNNAMED
        --add-opens=java.base/jdk.internal.reflect=ALL-UNNAMED
        --add-opens=java.base/jdk.internal.util.jar=ALL-UNNAMED
        --add-opens=java.base/sun.nio.ch=ALL-UNNAMED
        --add-opens=jdk.management/com.sun.management.internal=ALL-UNNAMED
      /etc/cassandra/logback.xml: |
        <configuration>
          <appender name="STDOUT" class="ch.qos.logback.core.ConsoleAppender">
            <encoder><pattern>%date{ISO8601} %-5level %logger{0}: %msg%n</pattern></encoder>
          </appender>
          <!-- Empty until the node serves clients for the first time. -->
          <appender name="JOINED" class="ch.qos.logback.core.FileAppender">
            <file>/var/lib/cassandra/joined</file>
            <encoder><pattern>%date{ISO8601} %msg%n</pattern></encoder>
          </appender>
          <logger name="org.apache.cassandra.transport.PipelineConfigurator"><appender-ref ref="JOINED"/></logger>
          <!-- It warns of each name of a node that does not exist, many times. -->
          <logger name="org.apache.cassandra.locator.SimpleSeedProvider" level="ERROR"/>
          <root level="INFO"><appender-ref ref="STDOUT"/></root>
        </configuration>
      /etc/cassandra/tools.xml: |
        <configuration>
          <appender name="STDERR" class="ch.qos.logback.core.ConsoleAppender">
            <target>System.err</target>
            <encoder><pattern>%-5level %msg%n</pattern></encoder>
          </appender>
          <root level="WARN"><appender-ref ref="STDERR"/></root>
        </configuration>
      /etc/cassandra/tools.options: |
        -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -XX:-UsePerfData -Dlogback.configurationFile=/etc/cassandra/tools.xml
      # sh /etc/cassandra/tool NodeTool status
      /etc/cassandra/tool: |
        tool=$1
        shift
        [ "$tool" != NodeTool ] || set -- -p {{ .port.jmx }} -u dcos -pwf /etc/cassandra/jmx.password "$@"
        exec java -Xmx${HEAP:-128m} @/etc/cassandra/java.options @/etc/cassandra/tools.options org.apache.cassandra.tools.$tool "$@"

    joined: cleanup
    settled: spread-roles
    leave: decommission
    gone: seen-down
    may-stop: all-up
    renewed: reload-certificates
    commands:
      reload-certificates: {run: sh /etc/cassandra/tool NodeTool reloadssl, timeout: 5m, mem: 384}
      cleanup: {run: sh /etc/cassandra/tool NodeTool cleanup, timeout: 24h, mem: 384}
      seen-down: |
        status=$(sh /etc/cassandra/tool NodeTool status) || exit
        ! echo "$status" | grep -F {{ print " " .params.ip " " | shell }} | grep '^U'
      all-up:
        timeout: 2m
        mem: 384
        run: |
          status=$(sh /etc/cassandra/tool NodeTool status) || exit
          others=$(echo "$status" | awk '/^[UD?][NLJM] / && $1 != "UN" { printf "%s%s is %s", sep, $2, ($1 ~ /^U/ ? "joining, leaving or moving" : "down"); sep = ", " }')
          [ -z "$others" ] || { echo "the ring cannot spare a node: $others" >&2; exit 1; }
          # Gossip takes some seconds to notice a node that hangs or has died. This asks each node now.
          answers=$(sh /etc/cassandra/tool NodeTool describecluster)
          for ip in $(echo "$answers" | sed -n 's/^[[:space:]]*UNREACHABLE: \[\(.*\)\]$/\1/p' | tr , ' '); do
            # It also names nodes that have left or were replaced, for days.
            case $status in *" $ip "*) echo "the ring cannot spare a node: $ip does not answer" >&2; exit 1 ;; esac
          done
          echo "$answers" | grep -q 'Schema versions:'
      # Only the ranges of which the node is the first replica: the plan repairs all nodes.
      repair:
        timeout: 24h
        mem: 384
        run: |
          {{ if eq .pod.count 1 }}echo "a single node has nothing to compare its data with"{{ else }}sh /etc/cassandra/tool NodeTool repair --full -pr{{ end }}
      upgrade: {run: sh /etc/cassandra/tool NodeTool upgradesstables, timeout: 24h, mem: 384}

      spread-roles:
        run: [python3, /opt/dcos/scripts/roles.py, settle]
        retries: 5
        mem: 512
        # The scripts use the standard library, cqlsh and Cassandra's tools. Each function that a command names is safe to
        # repeat. They are not among the files of the nodes, so that a change to them restarts none.
        scripts: &scripts [ring.py, roles.py, schema.py, backup.py]
        files: &login
          /etc/cassandra/password: '{{ if .options.security.enabled }}{{ login "cassandra" }}{{ else }}{{ secret "service.password" }}{{ end }}'
          /etc/cassandra/admin.password: '{{ if .options.security.enabled }}{{ login "admin" }}{{ end }}'
          /etc/cassandra/service.json: |
            {"name": {{ quote .service.name }}, "index": {{ .pod.index }}, "count": {{ .pod.count }}, "locked": {{ .options.security.enabled }},
             "username": {{ if .options.security.enabled }}"cassandra"{{ else }}{{ quote .options.service.username }}{{ end }},
             "cql": {{ .port.cql }}, "storage": {{ .port.storage }}}
      decommission: {run: [python3, /opt/dcos/scripts/roles.py, decommission], scripts: *scripts, files: *login, timeout: 24h, mem: 512}

      save: {run: [python3, /opt/dcos/scripts/backup.py, save], scripts: *scripts, files: *login, timeout: 24h, mem: 512, retries: 1}
      fetch: {run: [python3, /opt/dcos/scripts/backup.py, fetch], scripts: *scripts, files: *login, timeout: 24h, retries: 1}
      all-roles: {run: [python3, /opt/dcos/scripts/backup.py, load-roles], scripts: *scripts, files: *login, env: {ROLES: "yes"}}

      # The plans backup and restore have a store of their own, and restore into a running ring.
      # Each backup goes to a folder of its own, NAME/run-TIME. The file NAME/complete names it when all nodes are done, so that
      # a backup never mixes with an earlier one, nor harms it by failing. Flat backups, those of the package 5.0.8, have their
      # parts right in NAME.
      snapshot: {run: [python3, /opt/dcos/scripts/backup.py, snapshot], scripts: *scripts, files: *login, mem: 512}
      upload:
        image: "{{ .options.backup.image }}"
        user: "999"
        timeout: 24h
        mem: 512
        env: &backup
          BUCKET: "{{ .params.bucket }}"
          NAME: "{{ if .params.name }}{{ .params.name }}{{ else }}{{ .service.name }}-{{ .plan.started }}{{ end }}"
          RUN: run-{{ .plan.started }}
        files: &store
          /etc/secret_key: '{{ secret "backup.secret_key" }}'
          # Not in rclone.conf, where quotes and %(name)s have a meaning.
          /etc/store: |
            set -e
            export RCLONE_CONFIG=/dev/null RCLONE_CONFIG_STORE_TYPE=s3 RCLONE_S3_NO_CHECK_BUCKET=true
            export RCLONE_S3_PROVIDER={{ if .options.backup.endpoint }}Other{{ else }}AWS{{ end }}
            export RCLONE_S3_ENDPOINT={{ shell .options.backup.endpoint }} RCLONE_S3_REGION={{ shell .options.backup.region }}
            export RCLONE_S3_ACCESS_KEY_ID={{ shell .options.backup.access_key }} RCLONE_S3_SECRET_ACCESS_KEY="$(cat /etc/secret_key)"
            fail() { printf '%s\n' "$*" >&2; exit 1; }
            [ -n "$BUCKET" ] && [ -n "$NAME" ] || fail "the parameters bucket and name must not be empty"
            at=store:$BUCKET/$NAME
            # 3 is the exit code for a bucket or folder that does not exist.
            code=0
            entries=$(rclone lsf "$at") || code=$?
            [ $code = 0 ] || [ $code = 3 ] || fail "cannot list $BUCKET/$NAME: check the options in the section backup"
            count= last=
            if printf '%s\n' "$entries" | grep -qx complete; then
              complete=$(rclone cat "$at/complete")
              count=${complete%% *}
              case $complete in *" in "*) last=${complete##* } ;; esac
            fi
            cd /var/lib/cassandra
        run: |
          . /etc/store
          [ "$last" != "$RUN" ] || fail "this backup is complete: start the plan again for a new one"
          [ -e backup/schema.cql ] || fail "this node has no snapshot: start the plan again"
          # Many keys may not create buckets, so it is tried only for one that is missing.
          [ $code = 0 ] || rclone lsf "store:${BUCKET%%/*}" >/dev/null || RCLONE_S3_NO_CHECK_BUCKET=false rclone mkdir "store:${BUCKET%%/*}"
          to=$at/$RUN/node-{{ .pod.index }}
          printf 'copy to %s\n' "$to"
          rclone sync --checksum data "$to" --filter '- /{system,system_auth,system_distributed,system_schema,system_traces}/**' \
            --filter '+ /*/*/snapshots/backup/*' --filter '- *'
          rclone copy --checksum backup "$to"
      complete:
        image: "{{ .options.backup.image }}"
        user: "999"
        timeout: 24h
        env: *backup
        files: *store
        run: |
          . /etc/store
          parts=$(rclone lsf -R --files-only --include '/node-*/schema.cql' --max-depth 2 "$at/$RUN" | wc -l)
          [ "$parts" = {{ .pod.count }} ] || fail "only $parts of {{ .pod.count }} nodes have copied their data: start the plan again"
          echo "$parts nodes in $RUN" | rclone rcat "$at/complete"
          printf '%s is complete\n' "$at"
          # The backup that it replaces, and attempts that failed.
          earlier='run-[0-9]{8}T[0-9]{6}Z/'
          [ -z "$count" ] || [ -n "$last" ] || earlier="$earlier|node-[0-9]+/"
          for old in $(printf '%s\n' "$entries" | grep -Ex "$earlier"); do
            [ "$old" = "$RUN/" ] || rclone delete "$at/$old" || printf 'cannot remove the earlier backup %s\n' "$at/$old"
          done
      clear: {run: [python3, /opt/dcos/scripts/backup.py, clear], scripts: *scripts, files: *login, mem: 384}

      # The ring may have more or fewer nodes than the one that was backed up: each loads its share of the parts.
      download:
        image: "{{ .options.backup.image }}"
        user: "999"
        timeout: 24h
        mem: 512
        env: {BUCKET: "{{ .params.bucket }}", NAME: "{{ .params.name }}", ROLES: "{{ .params.roles }}"}
        files: *store
        run: |
          . /etc/store
          [ "$ROLES" = yes ] || [ "$ROLES" = no ] || fail "the parameter roles is yes or no"
          case $count in "" | *[!0-9]*) fail "there is no complete backup in $BUCKET/$NAME" ;; esac
          from=$at${last:+/$last}
          rm -rf restore
          mkdir -m 700 restore
          [ -n "$last" ] || touch restore/flat
          for part in $(seq {{ .pod.index }} {{ .pod.count }} $((count - 1))); do
            mkdir "restore/node-$part"
            rclone copy "$from/node-$part" "restore/node-$part"
          done
          rclone copyto "$from/node-0/schema.cql" restore/schema.cql
      stage: {run: [python3, /opt/dcos/scripts/backup.py, stage], scripts: *scripts, files: *login, env: {SNAPSHOT: "{{ .params.snapshot }}"}, retries: 0}
      check: {run: [python3, /opt/dcos/scripts/backup.py, check], scripts: *scripts, files: *login, timeout: 24h, retries: 0}
      schema: {run: [python3, /opt/dcos/scripts/backup.py, create], scripts: *scripts, files: *login, retries: 1}
      rehearse: {run: [python3, /opt/dcos/scripts/backup.py, rehearse], scripts: *scripts, files: *login, timeout: 24h, mem: 768, retries: 1}
      keep: {run: [python3, /opt/dcos/scripts/backup.py, keep], scripts: *scripts, files: *login, env: &started {STARTED: "{{ .plan.started }}"}, mem: 384}
      truncate: {run: [python3, /opt/dcos/scripts/backup.py, truncate], scripts: *scripts, files: *login, env: *started}
      load: {run: [python3, /opt/dcos/scripts/backup.py, load], scripts: *scripts, files: *login, env: *started, timeout: 24h, mem: 768}
      index: {run: [python3, /opt/dcos/scripts/backup.py, index], scripts: *scripts, files: *login}
      roles: {run: [python3, /opt/dcos/scripts/backup.py, load-roles], scripts: *scripts, files: *login, env: {ROLES: "{{ .params.roles }}"}}
      discard: {run: [python3, /opt/dcos/scripts/backup.py, discard], scripts: *scripts, files: *login, env: *started}

backup:
  save: [{command: save, parallel: true}]
  load:
    - {command: fetch, parallel: true}
    - {command: check, parallel: true}
    - {command: schema, first: true}
    - {command: keep, parallel: true}
    - {command: truncate, first: true}
    - {command: load}
    - {command: index, first: true}
    - {command: all-roles, first: true}
    - {command: discard, parallel: true}

plans:
  repair:
    schedule: "{{ .options.service.repair }}"
    phases: [{command: repair}]
  # After an upgrade to another major version.
  upgrade-tables:
    phases: [{command: upgrade}]
  backup:
    params:
      bucket: {description: "Bucket of the object store, and a folder if you like"}
      name: {description: "Name of the backup; without one, the service and the time", default: ""}
    phases:
      - {command: snapshot, parallel: true}
      - {command: upload, parallel: true}
      - {command: complete, first: true}
      - {command: clear, parallel: true}
  # Tables that are in the backup get its state; others are not touched. No row is lost before truncate.
  restore:
    params:
      bucket: {description: Bucket of the object store}
      name: {description: Name of the backup}
      roles: {description: "Whether roles that the ring lacks are restored too: yes or no", default: "yes"}
    phases:
      - {command: download, parallel: true}
      - {command: check, parallel: true}
      - {command: schema, first: true}
      - {command: rehearse, parallel: true}
      - {command: keep, parallel: true}
      - {command: truncate, first: true}
      - {command: load}
      - {command: index, first: true}
      - {command: roles, first: true}
      - {command: discard, parallel: true}
  undo-restore:
    params:
      snapshot: {description: "The snapshot that the restore has made, such as before-restore-20260131T030000Z"}
    phases:
      - {command: stage, parallel: true}
      - {command: check, parallel: true}
      - {command: schema, first: true}
      - {command: rehearse, parallel: true}
      - {command: keep, parallel: true}
      - {command: truncate, first: true}
      - {command: load}
      - {command: index, first: true}
      - {command: discard, parallel: true}
