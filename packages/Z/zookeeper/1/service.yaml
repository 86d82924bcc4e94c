# Apache ZooKeeper: an ensemble whose members are changed while it works. The first node creates it, the others join.
level: 4
replace-after: "{{ .options.service.replace_after }}"
small: {nodes: {count: 1, mem: 256, disk: 512}}
fixed: [nodes.port]
values: {admin: password}
refuse:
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
    {{ else if matches `\\u` $value -}}
    zookeeper.{{ $key }} contains \u, which ZooKeeper cannot read back: write the character itself
    {{ end }}{{ end }}

pods:
  node:
    count: "{{ .options.nodes.count }}"
    image: "{{ .options.service.image }}"
    user: zookeeper
    cpus: "{{ .options.nodes.cpus }}"
    mem: "{{ .options.nodes.mem }}"
    volumes:
      data: {path: /data, size: "{{ .options.nodes.disk }}"}
    ports:
      client: "{{ .options.nodes.port }}"
      peer: {port: 2888, internal: true}
      election: {port: 3888, internal: true}
    constraints: ["{{ .options.nodes.constraint }}"]
    # A node serves clients only while it knows the leader.
    ready: {command: sh /etc/zookeeper/join, interval: 2s}
    # A node answers even without a leader, and hangs up if this machine has too many connections. Only a hung one is
    # silent, so only the timeout fails the check.
    live: {command: 'printf ruok | nc -w 60 {{ host "node" .pod.index }} {{ .port.client }} || true', interval: 5s, timeout: 10s}

    # ZooKeeper changes zoo.cfg: there it notes the file with the members. A node without data asks the others for them. It
    # must not vote before it has the data, because it might have been there when something was written; ZooKeeper
    # knows by the file initialize that there never was any.
    command: |
      cd /data
      echo {{ add .pod.index 1 }} >myid
      if ! ls version-2/snapshot.* >/dev/null 2>&1; then
        {{- if and (eq .pod.index 0) (or (not .previous.ip) (eq .pod.count 1)) }}
        touch initialize
        cat /etc/zookeeper/self >members
        {{- else }}
        grep -v '^server.{{ add .pod.index 1 }}=' /etc/zookeeper/first >members
        sed s/:participant/:observer/ /etc/zookeeper/self >>members
        {{- end }}
        echo dynamicConfigFile=/data/members >zoo.cfg
      fi
      hash=$(printf %s "super:$(cat /etc/zookeeper/password)" | sha1sum | cut -c 1-40 | sed 's/../0x& /g')
      {
        cat /etc/zookeeper/zoo.cfg
        echo "DigestAuthenticationProvider.superDigest=super:$(for byte in $hash; do printf "\\$(printf %o "$byte")"; done | base64)"
        grep ^dynamicConfigFile= zoo.cfg
      } >next.cfg
      mv next.cfg zoo.cfg
      exec java @/etc/zookeeper/java.options -cp "$(echo /apache-zookeeper-*-bin)/lib/*" \
        org.apache.zookeeper.server.quorum.QuorumPeerMain /data/zoo.cfg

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
      /etc/zookeeper/self: |
        {{ $name := host "node" .pod.index -}}
        server.{{ add .pod.index 1 }}={{ $name }}:{{ .port.peer }}:{{ .port.election }}:participant;{{ $name }}:{{ .port.client }}
      /etc/zookeeper/first: |
        server.1={{ host "node" 0 }}:{{ .port.peer }}:{{ .port.election }}:participant;{{ host "node" 0 }}:{{ .port.client }}
        server.2={{ host "node" 1 }}:{{ .port.peer }}:{{ .port.election }}:participant;{{ host "node" 1 }}:{{ .port.client }}
        server.3={{ host "node" 2 }}:{{ .port.peer }}:{{ .port.election }}:participant;{{ host "node" 2 }}:{{ .port.client }}
      # sh /etc/zookeeper/client ls /
      /etc/zookeeper/client: |
        {
          echo "addauth digest super:$(cat /etc/zookeeper/password)"
          if [ $# = 0 ]; then cat; else echo "$*"; fi
        } | java -Xmx48m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -XX:-UsePerfData -Dlogback.configurationFile=/etc/zookeeper/quiet.xml \
          -cp "$(ls /apache-zookeeper-*-bin/lib/*.jar | grep -v jline | tr '\n' :)" \
          org.apache.zookeeper.ZooKeeperMain -server {{ host "node" .pod.index }}:{{ .port.client }}
      # Succeeds if the node is a member of the ensemble and serves clients. Joins it if it is not.
      /etc/zookeeper/join: |
        member() {
          members=$(printf conf | nc -w 2 {{ host "node" .pod.index }} {{ .port.client }} | sed '1,/^membership/d')
          echo "$members" | grep -q '^server.{{ add .pod.index 1 }}=.*:participant'
        }
        member && exit
        [ -n "$members" ] && [ ! -e /data/left ] || exit 1
        sh /etc/zookeeper/client reconfig -add "$(cat /etc/zookeeper/self)"
        member

    leave: leave
    gone: unreachable
    may-stop: majority
    commands:
      # Succeeds if most members serve clients without this one, or if waiting cannot help. Not every nc gives up
      # on a hung peer by itself.
      majority:
        timeout: 1m
        run: |
          own=$(printf conf | timeout 10 nc -w 5 {{ host "node" .pod.index }} {{ .port.client }})
          case $own in
          *membership*) ;;
          *"not currently serving"*) exit 0 ;;
          *) echo "node-{{ .pod.index }} does not answer" >&2; exit 1 ;;
          esac
          all=0 up=0 down=
          for member in $(echo "$own" | sed -n 's/^server\.[0-9]*=\([^:]*\):.*:participant.*/\1/p'); do
            all=$((all + 1))
            [ "$member" != {{ host "node" .pod.index }} ] || continue
            if printf srvr | timeout 5 nc -w 3 "$member" {{ .port.client }} | grep -E '^Mode: (leader|follower)'; then
              up=$((up + 1))
            else
              down="$down ${member%%.*}"
            fi
          done
          [ -z "$down" ] || [ $((2 * up)) -gt $all ] || {
            echo "only $up of $all members would be left to serve clients; not serving:$down" >&2
            exit 1
          }
      leave: |
        touch /data/left
        for attempt in 1 2 3 4 5 6; do
          members=$(printf conf | nc -w 2 {{ host "node" .pod.index }} {{ .port.client }} | sed '1,/^membership/d')
          [ -z "$members" ] || echo "$members" | grep '^server.{{ add .pod.index 1 }}=' || exit 0
          sh /etc/zookeeper/client reconfig -remove {{ add .pod.index 1 }}
          sleep 2
        done
        exit 1
      unreachable: |
        ! printf srvr | timeout 10 nc -w 3 {{ .params.ip }} {{ .port.client }} | grep ^Mode:
