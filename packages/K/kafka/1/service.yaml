# Apache Kafka without ZooKeeper. All nodes are brokers; the first three are also the controllers, which agree on the
# metadata. The first one begins as the only controller, and the others join it.
level: 4
replace-after: "{{ .options.service.replace_after }}"
small: {brokers: {count: 1, cpus: 0.5, mem: 768, disk: 2048}}
values: {cluster: base64}
fixed: [kafka.offsets.topic.num.partitions, kafka.transaction.state.log.num.partitions, kafka.share.coordinator.state.topic.num.partitions]
security:
  enabled: "{{ .options.security.enabled }}"
  lifetime: "{{ .options.security.certificate_lifetime }}"
  names: ['{{ join " " .options.external.hosts }}']
logins: ["{{ if .options.security.enabled }}admin{{ range .options.security.users }} {{ .name }}{{ end }}{{ end }}"]

client-files:
  client.properties: |
    bootstrap.servers={{ addresses "broker" "client" 3 | join "," }}
    {{- if .options.security.enabled }}
    security.protocol=SASL_SSL
    sasl.mechanism=SCRAM-SHA-512
    sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="admin" password={{ login "admin" | jvm | property }};
    ssl.truststore.type=PEM
    ssl.truststore.certificates={{ tls "ca" | property }}
    {{- end }}
  external.properties: |
    {{ $out := .options.external }}{{ $port := .ports.broker.external }}{{ $count := .options.brokers.count -}}
    {{ if $out.hosts -}}
    bootstrap.servers={{ range $i, $host := $out.hosts }}{{ if lt $i $count }}
      {{- if $i }},{{ end }}{{ property $host }}:{{ if $out.first_port }}{{ add $out.first_port $i }}{{ else }}{{ $port }}{{ end }}
    {{- end }}{{ end }}
    {{- if .options.security.enabled }}
    security.protocol=SASL_SSL
    sasl.mechanism=SCRAM-SHA-512
    sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="admin" password={{ login "admin" | jvm | property }};
    ssl.truststore.type=PEM
    ssl.truststore.certificates={{ tls "ca" | property }}
    {{- end }}
    {{ end -}}

pods:
  broker:
    count: "{{ .options.brokers.count }}"
    grow:
      option: brokers.count
      max: "{{ .options.brokers.autoscale.max }}"
      cpu: "{{ .options.brokers.autoscale.cpu }}"
      disk: "{{ .options.brokers.autoscale.disk }}"
      after: "{{ .options.brokers.autoscale.after }}"
    image: "{{ .options.service.image }}"
    user: appuser
    cpus: "{{ .options.brokers.cpus }}"
    mem: "{{ .options.brokers.mem }}"
    volumes:
      data: {path: /var/lib/kafka/data, size: "{{ .options.brokers.disk }}", type: "{{ .options.brokers.disk_type }}", profile: "{{ .options.brokers.disk_profile }}"}
    ports:
      client: {port: "{{ .options.brokers.port }}", vip: "broker:9092"}
      controller: {port: 9093, internal: true}
      # With security, brokers and the package's commands come in here, with their certificates.
      peer: {port: 9091, internal: true}
      # Its addresses for clients are in external.properties.
      external: {port: "{{ .options.external.port }}", internal: true}
    constraints: ["{{ .options.brokers.constraint }}"]
    # A broker hands its partitions over before it ends.
    grace: 3m
    # No check starts Java, which takes long on a busy machine.
    ready: {command: sh /etc/kafka/ready, interval: 2s, timeout: 5m}
    # A broker answers only when it has checked its logs, which can take hours after a crash.
    live: {command: test -e /var/lib/kafka/data/left || sh /etc/kafka/ping, interval: 5s, timeout: 15s, failures: 4, grace: 24h}
    figures:
      command: |
        state=$(sh /etc/kafka/state) || exit
        echo "$state" | awk -v me={{ .pod.index }} '
          $1 == "broker" { brokers++ }
          $1 == "partition" && $4 < 0 { offline++ }
          $1 == "partition" && $4 == me { led++; under += split($6, list, ",") < split($5, list, ",") }
          END { printf "under_replicated_partitions %d\noffline_partitions %d\nled_partitions %d\nbrokers %d\n", under, offline, led, brokers }'
      values:
        under-replicated-partitions: {title: Under-replicated partitions}
        offline-partitions: {title: Partitions without a leader, total: max}
        led-partitions: {title: Partitions led}
        brokers: {title: Working brokers, total: min}

    # Files on the volume say that it is ready for use (formatted), that this controller votes (voter), and that the broker has
    # left the cluster (left).
    command: |
      ulimit -n "$(ulimit -H -n)"
      cd /var/lib/kafka/data
      if [ ! -e formatted ]; then
        rm -rf log
        sh /etc/kafka/java kafka.tools.StorageTool format --cluster-id={{ .value.cluster }} --config=/etc/kafka/server.properties \
          {{ if and (eq .pod.index 0) (or (not .previous.ip) (eq .pod.count 1)) }}--standalone{{ else }}--no-initial-controllers{{ end }} || exit
        touch formatted
      fi
      trap exit TERM
      while [ -e left ]; do sleep 1; done
      (
        {{- if lt .pod.index 3 }}
        until [ -e voter ]; do sh /etc/kafka/ping 2>/dev/null && sh /etc/kafka/vote || sleep 2; done
        {{- end }}
        until [ -e left ]; do sleep 2; done
        kill $$
      ) &
      /opt/dcos/scripts/throttle.sh watch &
      exec java @/etc/kafka/java.options -cp "/opt/kafka/libs/*" kafka.Kafka /etc/kafka/server.properties

    scripts: [ask-tls.sh, state.awk, throttle.sh]
    files:
      # Later settings replace earlier ones.
      /etc/kafka/server.properties: |
        {{- $copies := min 3 .pod.count }}
        default.replication.factor={{ $copies }}
        # Kafka reads this one only when it founds the cluster. The command configure sets it from then on.
        min.insync.replicas=2
        offsets.topic.replication.factor={{ $copies }}
        transaction.state.log.replication.factor={{ $copies }}
        transaction.state.log.min.isr=2
        share.coordinator.state.topic.replication.factor={{ $copies }}
        share.coordinator.state.topic.min.isr=2
        {{- range $key, $value := .options.kafka }}{{ if ne $key "min.insync.replicas" }}
        {{ propertyKey $key }}={{ property $value }}
        {{- end }}{{ end }}
        node.id={{ .pod.index }}
        broker.rack={{ fact "zone" | property }}
        log.dirs=/var/lib/kafka/data/log
        controller.quorum.bootstrap.servers={{ host "broker" 0 }}:{{ .port.controller }},{{ host "broker" 1 }}:{{ .port.controller }},{{ host "broker" 2 }}:{{ .port.controller }}
        controller.listener.names=CONTROLLER
        {{- $locked := .options.security.enabled }}
        {{- if $locked }}
        inter.broker.listener.name=PEER
        listener.security.protocol.map=CLIENT:SASL_SSL,EXTERNAL:SASL_SSL,PEER:SSL,CONTROLLER:SSL
        listener.name.peer.ssl.client.auth=required
        listener.name.controller.ssl.client.auth=required
        sasl.enabled.mechanisms=SCRAM-SHA-512
        listener.name.client.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;
        listener.name.external.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;
        authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
        super.users=User:CN=dcos-instance;User:admin
        ssl.keystore.type=PEM
        ssl.keystore.location=/etc/kafka/own.pem
        ssl.truststore.type=PEM
        ssl.truststore.location=/etc/kafka/ca.crt
        # For the tools, which read this file too.
        security.protocol=SSL
        {{- else }}
        inter.broker.listener.name=CLIENT
        listener.security.protocol.map=CLIENT:PLAINTEXT,EXTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT
        {{- end }}
        {{- $controller := lt .pod.index 3 }}{{ $out := .options.external }}{{ $external := lt .pod.index (len $out.hosts) }}
        process.roles=broker{{ if $controller }},controller{{ end }}
        listeners=CLIENT://{{ fact "ip" }}:{{ .port.client }}
          {{- if $locked }},PEER://{{ fact "ip" }}:{{ .port.peer }}{{ end }}
          {{- if $controller }},CONTROLLER://{{ fact "ip" }}:{{ .port.controller }}{{ end }}
          {{- if $external }},EXTERNAL://0.0.0.0:{{ .port.external }}{{ end }}
        advertised.listeners=CLIENT://{{ fact "ip" }}:{{ .port.client }}
          {{- if $locked }},PEER://{{ fact "ip" }}:{{ .port.peer }}{{ end }}
          {{- if $controller }},CONTROLLER://{{ host "broker" .pod.index }}:{{ .port.controller }}{{ end }}
          {{- if $external }},EXTERNAL://{{ index $out.hosts .pod.index | property }}:
            {{- if $out.first_port }}{{ add $out.first_port .pod.index }}{{ else }}{{ .port.external }}{{ end }}
          {{- end }}
      /etc/kafka/own.pem: '{{ tls "key" }}{{ tls "cert" }}'
      /etc/kafka/ca.crt: '{{ tls "ca" }}'
      /etc/kafka/java.options: |
        {{- $heap := .options.brokers.heap }}{{ if not $heap }}{{ $heap = min 6144 (div .options.brokers.mem 2) }}{{ end }}
        -Xms{{ $heap }}m
        -Xmx{{ $heap }}m
        {{- $own := false }}{{ range .options.brokers.java_options }}{{ if matches `^-XX:\+Use(Serial|Parallel|G1|Z|Shenandoah)GC$` . }}{{ $own = true }}{{ end }}{{ end }}
        {{ if $own }}{{ else if lt $heap 1024 }}-XX:+UseSerialGC{{ else }}-XX:+UseG1GC -XX:MaxGCPauseMillis=20 -XX:InitiatingHeapOccupancyPercent=35{{ end }}
        -XX:+ExitOnOutOfMemoryError
        -XX:+PerfDisableSharedMem
        -Djava.net.preferIPv4Stack=true
        -Dlog4j2.configurationFile=/etc/kafka/log4j2.properties
        # Java would otherwise remember the address of a broker for 30 seconds.
        -Dsun.net.inetaddr.ttl=1
        -Dsun.net.inetaddr.negative.ttl=1
        {{- range .options.brokers.java_options }}
        {{ jvm . }}
        {{- end }}
      /etc/kafka/log4j2.properties: |
        rootLogger.level=${sys:level:-INFO}
        rootLogger.appenderRefs=stdout
        rootLogger.appenderRef.stdout.ref=stdout
        appender.stdout.type=Console
        appender.stdout.name=stdout
        appender.stdout.layout.type=PatternLayout
        appender.stdout.layout.pattern=%d %-5p %c{1}: %m%n
      /etc/kafka/java: |
        exec java -Xmx128m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -XX:-UsePerfData -Dlevel=ERROR \
          -Dlog4j2.configurationFile=/etc/kafka/log4j2.properties -cp "/opt/kafka/libs/*" "$@"
      # sh /etc/kafka/tool TopicCommand --list
      /etc/kafka/tool: |
        tool=org.apache.kafka.tools.$1
        shift
        servers=${BOOTSTRAP:-{{ fact "ip" | shell }}:{{ if .options.security.enabled }}{{ .port.peer }}{{ else }}{{ .port.client }}{{ end }}}
        login="{{ if .options.security.enabled }}--command-config /etc/kafka/server.properties{{ end }}"
        [ "$tool" != org.apache.kafka.tools.ConfigCommand ] || tool=kafka.admin.ConfigCommand
        case $tool in
        *.MetadataQuorumCommand | *.FeatureCommand) set -- --bootstrap-server "$servers" $login "$@" ;;
        *) set -- "$@" --bootstrap-server "$servers" $login ;;
        esac
        exec sh /etc/kafka/java "$tool" "$@"
      # sh /etc/kafka/ask SECONDS [HOST PORT] sends the request on its input to a broker, by default this one, and prints the answer.
      /etc/kafka/ask: |
        [ $# -gt 1 ] || set -- "$1" {{ fact "ip" | shell }} {{ if .options.security.enabled }}{{ .port.peer }}{{ else }}{{ .port.client }}{{ end }}
        exec {{ if .options.security.enabled }}/opt/dcos/scripts/ask-tls.sh{{ else }}nc -w{{ end }} "$@"
      # sh /etc/kafka/ping [HOST PORT] succeeds if a broker answers a request: ApiVersions, version 0, with the id "ping". A
      # process that hangs still accepts connections.
      /etc/kafka/ping: |
        printf '\0\0\0\12\0\22\0\0ping\0\0' | sh /etc/kafka/ask 15 "$@" | tr -dc a-z | grep -q ping && exit
        echo "the broker${1:+ at $1:$2} does not answer" >&2
        exit 1
      # Prints what this broker knows of the cluster, from its answer to Metadata, version 4, for all topics:
      #   broker ID HOST PORT RACK                             for each broker that works
      #   partition TOPIC NUMBER LEADER REPLICAS IN-SYNC       -1 is no leader, - an empty list
      /etc/kafka/state: |
        printf '\0\0\0\17\0\3\0\4\0\0\0\0\0\0\377\377\377\377\0' | sh /etc/kafka/ask 60 |
          od -An -v -tu1 | awk -f /opt/dcos/scripts/state.awk
      # A broker is ready when it has all messages that it should have. Other brokers that are down must not matter.
      /etc/kafka/ready: |
        state=$(sh /etc/kafka/state) || exit
        {{- if lt .pod.index 3 }}
        [ -e /var/lib/kafka/data/voter ] || { echo "its controller does not vote yet" >&2; exit 1; }
        {{- end }}
        echo "$state" | awk -v me={{ .pod.index }} '
          function among(list) { return index("," list ",", "," me ",") }
          $1 == "broker" && $2 == me { member = 1 }
          $1 == "partition" && $4 >= 0 && among($5) && !among($6) { behind++ }
          END {
            if (!member) print "the controllers have not admitted it yet"
            else if (behind) print "it is catching up on " behind " of its partitions"
            exit !member || behind
          }' >&2
      # Reads the controllers and the state, and says why the broker with the number me must not stop. Where all copies are in
      # sync, waiting cannot help.
      /etc/kafka/needed.awk: |
        $7 == "Leader" { now = $6 }
        $7 == "Follower" && $1 != me && now - $6 > 10000 { why = "the controller of broker-" $1 " is behind, and the others need a majority" }
        $1 == "partition" && index("," $6 ",", "," me ",") && split($6, list, ",") < split($5, list, ",") {
          why = "partition " $3 " of topic " $2 " is on the brokers " $5 ", but in sync only on " $6
        }
        END {
          if (why != "") print why
          exit why != ""
        }
      # Reads the state, and says why the broker at the address in the variable IP must not be replaced.
      /etc/kafka/lost.awk: |
        $1 == "broker" && $3 == ENVIRON["IP"] { why = "Kafka still reaches broker-" $2 }
        $1 == "partition" && $4 < 0 && why == "" {
          why = "no working broker has all messages of topic " $2 ": bring the machine back, or give them up with dcos service pod replace"
        }
        END {
          if (why != "") print why
          exit why != ""
        }
      # Makes this node a controller that votes, in place of the one that had its number before it was replaced.
      /etc/kafka/vote: |
        cd /var/lib/kafka/data
        [ ! -e voter ] || exit 0
        own=$(sed -n s/^directory.id=//p log/meta.properties)
        all=$(sh /etc/kafka/tool MetadataQuorumCommand describe --replication) || exit
        echo "$all" | grep -F -e "$own" || exit
        before=$(echo "$all" | awk -v own="$own" '$1 == "{{ .pod.index }}" && $2 != own && $NF != "Observer" {print $2}')
        if [ -n "$before" ]; then
          sh /etc/kafka/tool MetadataQuorumCommand remove-controller --controller-id={{ .pod.index }} --controller-directory-id="$before" || exit
        fi
        if echo "$all" | grep -F -e "$own" | grep Observer; then
          sh /etc/kafka/tool MetadataQuorumCommand --command-config /etc/kafka/server.properties add-controller || exit
        fi
        touch voter

    joined: spread
    leave: leave
    gone: fenced
    may-stop: spare
    settled: configure
    renewed: restart
    commands:
      spread:
        timeout: 240h
        mem: 384
        scripts: &spreading [spread.sh, spread.awk]
        env: &rate {MOVE_RATE: "{{ .options.brokers.move_rate }}"}
        run: /opt/dcos/scripts/spread.sh -v count={{ .pod.count }}
      throttle: {run: "/opt/dcos/scripts/throttle.sh change {{ shell .params.rate }}", mem: 384, retries: 0}
      # Succeeds if the cluster can do without this broker. Kafka notices only after some seconds that one hangs, so all are asked.
      spare:
        timeout: 3m
        mem: 384
        run: |
          {{- if and (lt .pod.index 3) (gt .pod.count 1) }}
          quorum=$(sh /etc/kafka/tool MetadataQuorumCommand describe --replication) || { echo "the controllers do not answer" >&2; exit 1; }
          {{- end }}
          state=$(sh /etc/kafka/state) || exit
          printf '%s\n' "$quorum" "$state" | awk -v me={{ .pod.index }} -f /etc/kafka/needed.awk >&2 || exit
          echo "$state" | grep ^broker | while read -r _ id host port _; do
            timeout 10 sh /etc/kafka/ping "$host" "$port" || { echo "broker-$id does not answer" >&2; exit 1; }
          done
      # Applies the users, and the settings that Kafka reads only once: when it founds the cluster, or creates one of its own topics.
      configure:
        timeout: 240h
        mem: 384
        scripts: [spread.sh, spread.awk, users.sh]
        env: *rate
        files:
          /etc/kafka/users: |
            {{- if .options.security.enabled -}}
            login admin {{ login "admin" | property }}
            {{- range $user := .options.security.users }}
            login {{ .name }} {{ login .name | property }}
            {{- range $right := list "read" "write" }}{{ if has $user $right }}{{ range index $user $right }}
            {{ $right }} {{ $user.name }} {{ . }}
            {{- end }}{{ end }}{{ end }}
            {{- end }}{{ end }}
        run: |
          set -e
          {{- if .options.security.enabled }}
          /opt/dcos/scripts/users.sh
          {{- end }}
          alter() { sh /etc/kafka/tool ConfigCommand --alter "$@"; }
          # Setting it makes Kafka forget its eligible leader replicas, even if the value is the same.
          insync() {
            least=$1
            shift
            sh /etc/kafka/tool ConfigCommand --describe "$@" | grep -q "^ *min.insync.replicas=$least " ||
              alter "$@" --add-config min.insync.replicas="$least"
          }
          own() {
            case $1 in
            offsets.*) topic=__consumer_offsets ;;
            transaction.*) topic=__transaction_state ;;
            share.*) topic=__share_group_state ;;
            esac
            state=$(sh /etc/kafka/state)
            echo "$state" | grep -q "^partition $topic " || return 0
            case $1 in
            *.replication.factor) /opt/dcos/scripts/spread.sh -v topic=$topic -v copies="$2" ;;
            *.min.isr) insync "$2" --topic $topic ;;
            *.segment.bytes) alter --topic $topic --add-config segment.bytes="$2" ;;
            esac
          }
          insync {{ shell (index .options.kafka "min.insync.replicas") }} --broker-defaults
          {{- range $key, $value := .options.kafka }}
          {{- if matches `^(offsets\.topic|transaction\.state\.log|share\.coordinator\.state\.topic)\.(replication\.factor|min\.isr|segment\.bytes)$` $key }}
          own {{ shell $key }} {{ shell $value }}
          {{- end }}{{ end }}
      # The broker ends by itself when it finds the file left, and does nothing when it is started again.
      leave:
        timeout: 240h
        mem: 384
        scripts: *spreading
        env:
          MOVE_RATE: "{{ .options.brokers.move_rate }}"
          BOOTSTRAP: '{{ $port := "client" }}{{ if .options.security.enabled }}{{ $port = "peer" }}{{ end }}{{ addresses "broker" $port | join "," }}'
        run: |
          cd /var/lib/kafka/data
          if [ ! -e left ]; then
            /opt/dcos/scripts/spread.sh -v count={{ .pod.index }} || exit
            {{- if lt .pod.index 3 }}
            own=$(sed -n s/^directory.id=//p log/meta.properties)
            all=$(sh /etc/kafka/tool MetadataQuorumCommand describe --replication) || exit
            if ! echo "$all" | grep -F -e "$own" | grep Observer; then
              sh /etc/kafka/tool MetadataQuorumCommand remove-controller --controller-id={{ .pod.index }} --controller-directory-id="$own" || exit
            fi
            {{- end }}
            touch left
          fi
          while :; do
            all=$(sh /etc/kafka/tool ClusterTool list-endpoints --include-fenced-brokers) || exit
            case $(echo "$all" | grep '^{{ .pod.index }} ') in
            "") exit 0 ;;
            *" unfenced "*) sleep 1 ;;
            *) sh /etc/kafka/tool ClusterTool unregister --id {{ .pod.index }} || exit ;;
            esac
          done
      # A replacement starts empty. That must not happen by itself while messages are only on a lost machine, which may return.
      fenced: |
        state=$(sh /etc/kafka/state) || exit
        echo "$state" | IP={{ shell .params.ip }} awk -f /etc/kafka/lost.awk >&2
      topic:
        timeout: 240h
        mem: 384
        scripts: *spreading
        env: *rate
        run: |
          set -e
          name={{ shell .params.name }}
          partitions={{ shell .params.partitions }}
          copies={{ shell .params.copies }}
          sh /etc/kafka/tool TopicCommand --create --if-not-exists --topic="$name" ${partitions:+--partitions="$partitions"} ${copies:+--replication-factor="$copies"}
          # Kafka has checked the name. Where it is a pattern, a dot must not match other topics.
          pattern=$(printf %s "$name" | sed 's/\./[.]/g')
          until now=$(sh /etc/kafka/state | grep -c "^partition $pattern "); do sleep 1; done
          if [ "${partitions:-0}" -gt "$now" ]; then
            sh /etc/kafka/tool TopicCommand --alter --topic="$pattern" --partitions="$partitions"
          fi
          [ -n "$copies" ] || exit 0
          /opt/dcos/scripts/spread.sh -v topic="$name" -v copies="$copies"
          # With two copies, one broker may be down. With more, the setting of the cluster counts.
          if [ "$copies" -gt 2 ]; then set -- --delete-config min.insync.replicas; else set -- --add-config min.insync.replicas=1; fi
          sh /etc/kafka/tool ConfigCommand --alter --topic="$name" "$@"
      finish:
        mem: 384
        run: |
          version=$(ls /opt/kafka/libs/kafka_*.jar | sed 's/.*-\([0-9]*\.[0-9]*\).*/\1/')
          sh /etc/kafka/tool FeatureCommand upgrade --release-version "$version"

plans:
  # Creates a topic, or gives one more partitions or another number of copies.
  topic:
    params:
      name: {description: Name of the topic}
      partitions: {description: "Number of partitions; it can only grow", default: ""}
      copies: {description: "On how many brokers each partition is", default: ""}
    phases: [{command: topic, first: true}]
  # Moves partitions so that all brokers have and lead as many.
  spread:
    phases: [{command: spread, first: true}]
  # Changes the speed of the moves that are under way.
  throttle:
    params:
      rate: {description: Megabytes a second that each broker may send and receive for moves}
    phases: [{command: throttle, first: true}]
  # After an upgrade to another version has proved itself: there is no way back.
  finish-upgrade:
    phases: [{command: finish, first: true}]

refuse:
  - >-
    {{ with .options.security }}{{ if and .users (not .enabled) }}security.users would have no effect without security.enabled{{ end }}{{ end }}
  - >-
    {{ range .options.security.users }}{{ if eq .name "admin" }}security.users cannot limit admin, who may do everything: choose another name{{ end }}{{ end }}
  - >-
    {{ $have := len .options.external.hosts }}{{ $need := max .options.brokers.count .options.brokers.autoscale.max }}
    {{- if and $have (lt $have $need) }}there can be {{ $need }} brokers, but external.hosts names only {{ $have }}: give a host for each{{ end }}
  - >-
    {{ with .options.external }}{{ if and .first_port (not .hosts) }}external.first_port would have no effect without external.hosts{{ end }}{{ end }}
  - >-
    {{ $out := .options.external }}{{ $twice := "" }}{{ if not $out.first_port }}{{ range $i, $a := $out.hosts }}{{ range $j, $b := $out.hosts }}
    {{- if and (lt $i $j) (eq $a $b) }}{{ $twice = $a }}{{ end }}{{ end }}{{ end }}{{ end }}
    {{- if $twice }}external.hosts has {{ $twice }} twice, but each broker needs an address of its own: set external.first_port{{ end }}
  - >-
    {{ if eq .options.brokers.count 2 }}brokers.count cannot be 2: the controllers need a majority, so the cluster would stop whenever
    either broker does. Choose 1, or 3 and more{{ end }}
  - >-
    {{ with .options.brokers }}{{ if and (eq .count 1) (gt .autoscale.max 1) }}a single broker cannot grow one at a time, because two are
    not possible: set brokers.count to 3, or brokers.autoscale.max to 0{{ end }}{{ end }}
  - >-
    {{ with .options.brokers }}{{ if gt .heap (sub .mem 192) }}brokers.heap is {{ .heap }} MiB and brokers.mem {{ .mem }} MiB, but Java
    needs 192 MiB besides its heap: lower the heap, or raise mem to at least {{ add .heap 192 }}{{ end }}{{ end }}
  - |-
    {{- $count := .options.brokers.count }}
    {{- range $key, $value := .options.kafka }}
      {{- if not (matches `^[a-z.]+\.replication\.factor$` $key) }}
      {{- else if not (matches `^[1-9][0-9]{0,3}$` (print $value)) }}
    kafka.{{ $key }} is {{ quote $value }}: give a number of copies, such as 3
      {{- else if gt (add $value) $count }}
    kafka.{{ $key }} is {{ $value }}, but brokers.count only {{ $count }}: each copy needs a broker of its own
      {{- end }}
    {{- end }}
  # Kafka ignores settings that it does not know. Another image may have a newer Kafka or plugins, and so other settings.
  - |-
    {{- $known := list
      "add.partitions.to.txn.retry.backoff.max.ms" "add.partitions.to.txn.retry.backoff.ms" "allow.everyone.if.no.acl.found"
      "alter.config.policy.class.name" "alter.log.dirs.replication.quota.window.num" "alter.log.dirs.replication.quota.window.size.seconds"
      "authorizer.class.name" "auto.create.topics.enable" "auto.leader.rebalance.enable" "background.threads" "broker.heartbeat.interval.ms"
      "broker.session.timeout.ms" "client.quota.callback.class" "compression.gzip.level" "compression.lz4.level" "compression.type"
      "compression.zstd.level" "config.providers" "connection.failed.authentication.delay.ms" "connections.max.idle.ms" "connections.max.reauth.ms"
      "controlled.shutdown.enable" "controller.performance.always.log.threshold.ms" "controller.performance.sample.period.ms"
      "controller.quorum.append.linger.ms" "controller.quorum.election.backoff.max.ms" "controller.quorum.election.timeout.ms"
      "controller.quorum.fetch.max.bytes" "controller.quorum.fetch.snapshot.max.bytes" "controller.quorum.fetch.timeout.ms"
      "controller.quorum.request.timeout.ms" "controller.quorum.retry.backoff.ms" "controller.quota.window.num" "controller.quota.window.size.seconds"
      "controller.socket.timeout.ms" "cordoned.log.dirs" "create.topic.policy.class.name" "default.replication.factor"
      "delete.records.purgatory.purge.interval.requests" "delete.topic.enable" "early.start.listeners" "fetch.max.bytes"
      "fetch.purgatory.purge.interval.requests" "follower.fetch.last.tiered.offset.enable" "group.consumer.assignment.interval.ms"
      "group.consumer.assignors" "group.consumer.heartbeat.interval.ms" "group.consumer.max.assignment.interval.ms"
      "group.consumer.max.heartbeat.interval.ms" "group.consumer.max.session.timeout.ms" "group.consumer.max.size" "group.consumer.migration.policy"
      "group.consumer.min.assignment.interval.ms" "group.consumer.min.heartbeat.interval.ms" "group.consumer.min.session.timeout.ms"
      "group.consumer.regex.refresh.interval.ms" "group.consumer.session.timeout.ms" "group.coordinator.append.linger.ms"
      "group.coordinator.background.threads" "group.coordinator.cached.buffer.max.bytes" "group.coordinator.rebalance.protocols"
      "group.coordinator.threads" "group.initial.rebalance.delay.ms" "group.max.session.timeout.ms" "group.max.size" "group.min.session.timeout.ms"
      "group.share.assignment.interval.ms" "group.share.assignors" "group.share.delivery.count.limit" "group.share.heartbeat.interval.ms"
      "group.share.initialize.retry.interval.ms" "group.share.max.assignment.interval.ms" "group.share.max.delivery.count.limit"
      "group.share.max.heartbeat.interval.ms" "group.share.max.partition.max.record.locks" "group.share.max.record.lock.duration.ms"
      "group.share.max.session.timeout.ms" "group.share.max.share.sessions" "group.share.max.size" "group.share.min.assignment.interval.ms"
      "group.share.min.delivery.count.limit" "group.share.min.heartbeat.interval.ms" "group.share.min.partition.max.record.locks"
      "group.share.min.record.lock.duration.ms" "group.share.min.session.timeout.ms" "group.share.partition.max.record.locks"
      "group.share.persister.class.name" "group.share.record.lock.duration.ms" "group.share.session.timeout.ms" "group.streams.assignment.interval.ms"
      "group.streams.heartbeat.interval.ms" "group.streams.initial.rebalance.delay.ms" "group.streams.max.assignment.interval.ms"
      "group.streams.max.heartbeat.interval.ms" "group.streams.max.session.timeout.ms" "group.streams.max.size" "group.streams.max.standby.replicas"
      "group.streams.min.assignment.interval.ms" "group.streams.min.heartbeat.interval.ms" "group.streams.min.session.timeout.ms"
      "group.streams.num.standby.replicas" "group.streams.session.timeout.ms" "initial.broker.registration.timeout.ms"
      "internal.metadata.delete.delay.millis" "internal.metadata.log.segment.bytes" "internal.metadata.max.batch.size.in.bytes"
      "kafka.metrics.polling.interval.secs" "kafka.metrics.reporters" "leader.imbalance.check.interval.seconds" "log.cleaner.backoff.ms"
      "log.cleaner.dedupe.buffer.size" "log.cleaner.delete.retention.ms" "log.cleaner.enable" "log.cleaner.io.buffer.load.factor"
      "log.cleaner.io.buffer.size" "log.cleaner.io.max.bytes.per.second" "log.cleaner.max.compaction.lag.ms" "log.cleaner.min.cleanable.ratio"
      "log.cleaner.min.compaction.lag.ms" "log.cleaner.threads" "log.cleanup.policy" "log.dir.failure.timeout.ms" "log.flush.interval.messages"
      "log.flush.interval.ms" "log.flush.offset.checkpoint.interval.ms" "log.flush.scheduler.interval.ms"
      "log.flush.start.offset.checkpoint.interval.ms" "log.index.interval.bytes" "log.index.size.max.bytes" "log.initial.task.delay.ms"
      "log.local.retention.bytes" "log.local.retention.ms" "log.message.timestamp.after.max.ms" "log.message.timestamp.before.max.ms"
      "log.message.timestamp.type" "log.preallocate" "log.retention.bytes" "log.retention.check.interval.ms" "log.retention.hours"
      "log.retention.minutes" "log.retention.ms" "log.roll.hours" "log.roll.jitter.hours" "log.roll.jitter.ms" "log.roll.ms" "log.segment.bytes"
      "log.segment.delete.delay.ms" "max.connection.creation.rate" "max.connections" "max.connections.per.ip" "max.connections.per.ip.overrides"
      "max.incremental.fetch.session.cache.slots" "max.request.partition.size.limit" "message.max.bytes"
      "metadata.log.max.record.bytes.between.snapshots" "metadata.log.max.snapshot.interval.ms" "metadata.log.segment.bytes" "metadata.log.segment.ms"
      "metadata.max.idle.interval.ms" "metadata.max.retention.bytes" "metadata.max.retention.ms" "metric.reporters" "metrics.jmx.exclude"
      "metrics.jmx.include" "metrics.num.samples" "metrics.recording.level" "metrics.sample.window.ms" "min.insync.replicas" "num.io.threads"
      "num.network.threads" "num.partitions" "num.recovery.threads.per.data.dir" "num.replica.alter.log.dirs.threads" "num.replica.fetchers"
      "offset.metadata.max.bytes" "offsets.commit.timeout.ms" "offsets.load.buffer.size" "offsets.retention.check.interval.ms"
      "offsets.retention.minutes" "offsets.topic.compression.codec" "offsets.topic.num.partitions" "offsets.topic.replication.factor"
      "offsets.topic.segment.bytes" "principal.builder.class" "producer.id.expiration.check.interval.ms" "producer.id.expiration.ms"
      "producer.purgatory.purge.interval.requests" "queued.max.request.bytes" "queued.max.requests" "quota.window.num" "quota.window.size.seconds"
      "remote.fetch.max.wait.ms" "remote.list.offsets.request.timeout.ms" "remote.log.index.file.cache.total.size.bytes"
      "remote.log.index.file.cache.ttl.ms" "remote.log.manager.copier.thread.pool.size" "remote.log.manager.copy.max.bytes.per.second"
      "remote.log.manager.copy.quota.window.num" "remote.log.manager.copy.quota.window.size.seconds" "remote.log.manager.expiration.thread.pool.size"
      "remote.log.manager.fetch.max.bytes.per.second" "remote.log.manager.fetch.quota.window.num" "remote.log.manager.fetch.quota.window.size.seconds"
      "remote.log.manager.follower.thread.pool.size" "remote.log.manager.task.interval.ms" "remote.log.manager.task.retry.backoff.max.ms"
      "remote.log.manager.task.retry.backoff.ms" "remote.log.manager.task.retry.jitter" "remote.log.manager.thread.pool.size"
      "remote.log.metadata.custom.metadata.max.bytes" "remote.log.metadata.manager.class.name" "remote.log.metadata.manager.class.path"
      "remote.log.metadata.manager.impl.prefix" "remote.log.metadata.manager.listener.name" "remote.log.reader.max.pending.tasks"
      "remote.log.reader.threads" "remote.log.storage.manager.class.name" "remote.log.storage.manager.class.path"
      "remote.log.storage.manager.impl.prefix" "remote.log.storage.system.enable" "replica.fetch.backoff.ms" "replica.fetch.max.bytes"
      "replica.fetch.min.bytes" "replica.fetch.response.max.bytes" "replica.fetch.wait.max.ms" "replica.high.watermark.checkpoint.interval.ms"
      "replica.lag.time.max.ms" "replica.selector.class" "replica.socket.receive.buffer.bytes" "replica.socket.timeout.ms"
      "replication.quota.window.num" "replication.quota.window.size.seconds" "request.timeout.ms" "security.providers" "server.max.startup.time.ms"
      "share.coordinator.append.linger.ms" "share.coordinator.cached.buffer.max.bytes" "share.coordinator.cold.partition.snapshot.interval.ms"
      "share.coordinator.load.buffer.size" "share.coordinator.snapshot.update.records.per.snapshot" "share.coordinator.state.topic.compression.codec"
      "share.coordinator.state.topic.min.isr" "share.coordinator.state.topic.num.partitions" "share.coordinator.state.topic.prune.interval.ms"
      "share.coordinator.state.topic.replication.factor" "share.coordinator.state.topic.segment.bytes" "share.coordinator.threads"
      "share.coordinator.write.timeout.ms" "share.fetch.purgatory.purge.interval.requests" "socket.connection.setup.timeout.max.ms"
      "socket.connection.setup.timeout.ms" "socket.listen.backlog.size" "socket.receive.buffer.bytes" "socket.request.max.bytes"
      "socket.send.buffer.bytes" "super.users" "telemetry.max.bytes" "transaction.abort.timed.out.transaction.cleanup.interval.ms"
      "transaction.max.timeout.ms" "transaction.partition.verification.enable" "transaction.remove.expired.transaction.cleanup.interval.ms"
      "transaction.state.log.load.buffer.size" "transaction.state.log.min.isr" "transaction.state.log.num.partitions"
      "transaction.state.log.replication.factor" "transaction.state.log.segment.bytes" "transaction.two.phase.commit.enable"
      "transactional.id.expiration.ms" "unclean.leader.election.enable" "unclean.leader.election.interval.ms" "unstable.api.versions.enable"
      "unstable.feature.versions.enable" }}
    {{- $official := eq .options.service.image "apache/kafka:4.3.2" }}{{ $locked := .options.security.enabled }}
    {{- range $key, $value := .options.kafka }}
      {{- $why := "" }}
      {{- if matches `^((node|broker)\.id|broker\.rack|process\.roles|(metadata\.)?log\.dirs?|(advertised\.)?listeners|listener\.security\.protocol\.map|controller\.listener\.names|inter\.broker\.listener\.name|controller\.quorum\.(voters|bootstrap\.servers|auto\.join\.enable))$` $key }}
        {{- $why = "cannot be set: the service chooses ids, racks, roles, listeners and directories" }}
      {{- else if matches `^(listener\.name\.\w+\.)?(ssl|sasl|delegation\.token|security\.inter\.broker)\.` $key }}
        {{- $why = "cannot be set: TLS and logins come with security.enabled" }}
      {{- else if and $locked (matches `^(listener\.name\.\w+\.)?(authorizer\.class\.name|super\.users|principal\.builder\.class|early\.start\.listeners|security\.protocol)$` $key) }}
        {{- $why = "cannot be set with security.enabled: the service chooses how rights are checked" }}
      {{- else if and $official (not (has $known $key)) (not (matches `^(listener\.name|config\.providers|metrics\.context|kafka\.csv\.metrics|rlmm\.config|rsm\.config)\.` $key)) }}
        {{- $why = "would have no effect: the brokers of Kafka 4.3 have no such setting" }}
        {{- if has $known (print "log." $key) }}{{ $why = print $why ", but log." $key }}{{ end }}
      {{- end }}
      {{- if $why }}
    {{ quote (print "kafka." $key) }} {{ $why }} (leave it out; in an update, set it to null)
      {{- end }}
    {{- end }}
