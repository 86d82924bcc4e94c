# Apache HDFS: journals, two name nodes that record every change there, and data nodes. ZooKeeper runs beside the journals
# and keeps only who leads; a name node that has lost the lead cannot write to the journals, whatever ZooKeeper says.
level: 4
replace-after: "{{ .options.service.replace_after }}"
small:
  names: {count: 1, cpus: 0.5, mem: 384, disk: 512}
  data: {count: 1, cpus: 0.5, mem: 384, disk: 2048}
fixed: [names.count]
values: {cluster: uuid}
security: {enabled: false, open: "HDFS runs without Kerberos, so keep its ports from everyone whom you do not trust"}
backup:
  save: [{pod: name, command: save, first: true}]
  seed: {name: seed}

client-files:
  core-site.xml: |
    <configuration>
      <property><name>fs.defaultFS</name><value>hdfs://{{ .service.name }}</value></property>
    </configuration>
  hdfs-site.xml: |
    <configuration>
      <property><name>dfs.replication</name><value>{{ min 3 .options.data.count }}</value></property>
      {{- range $key, $value := .options.hdfs }}
      <property><name>{{ xml $key }}</name><value>{{ xml $value }}</value></property>
      {{- end }}
      <property><name>dfs.nameservices</name><value>{{ .service.name }}</value></property>
      <property><name>dfs.ha.namenodes.{{ .service.name }}</name><value>name-0,name-1</value></property>
      <property><name>dfs.namenode.rpc-address.{{ .service.name }}.name-0</name><value>{{ host "name" 0 }}:{{ .ports.name.rpc }}</value></property>
      <property><name>dfs.namenode.rpc-address.{{ .service.name }}.name-1</name><value>{{ host "name" 1 }}:{{ .ports.name.rpc }}</value></property>
      <property><name>dfs.client.failover.proxy.provider.{{ .service.name }}</name><value>org.apache.hadoop.hdfs.server.namenode.ha.ConfiguredFailoverProxyProvider</value></property>
    </configuration>

pods:
  journal:
    count: "{{ if eq .options.names.count 1 }}0{{ else }}3{{ end }}"
    # ZooKeeper works when two of them run.
    parallel: true
    image: "{{ .options.service.image }}"
    user: hadoop
    volumes:
      data: {path: /data, size: "{{ .options.journals.disk }}", type: "{{ .options.journals.disk_type }}", profile: "{{ .options.journals.disk_profile }}"}
    ports:
      rpc: {port: 8485, internal: true}
      http: {port: 8480, internal: true}
      # Others than the usual ones, which are for the service zookeeper.
      zookeeper: {port: 12181, internal: true}
      peer: {port: 12888, internal: true}
      election: {port: 13888, internal: true}
    constraints: ["{{ .options.journals.constraint }}"]
    containers:
      journal:
        cpus: "{{ .options.journals.cpus }}"
        mem: "{{ .options.journals.mem }}"
        grace: 20s
        command: exec java -Xmx{{ div .options.journals.mem 2 }}m @/etc/hdfs/java.options org.apache.hadoop.hdfs.qjournal.server.JournalNode
      zookeeper:
        cpus: "{{ .options.journals.cpus }}"
        mem: 192
        command: |
          mkdir -p /data/zookeeper
          echo {{ add .pod.index 1 }} >/data/zookeeper/myid
          exec java -Xmx64m @/etc/hdfs/java.options org.apache.zookeeper.server.quorum.QuorumPeerMain /etc/hdfs/zoo.cfg
    files:
      /etc/hdfs/core-site.xml: &core |
        <configuration>
          <property><name>fs.defaultFS</name><value>hdfs://{{ .service.name }}</value></property>
          <property><name>hadoop.tmp.dir</name><value>/data/tmp</value></property>
          <property><name>ipc.client.connect.timeout</name><value>5000</value></property>
          <property><name>ipc.client.connect.max.retries.on.timeouts</name><value>2</value></property>
          {{- if eq .options.names.count 2 }}
          <property><name>ha.zookeeper.quorum</name><value>{{ addresses "journal" "zookeeper" | join "," }}</value></property>
          {{- end }}
        </configuration>
      /etc/hdfs/hdfs-site.xml: &site |
        {{ $fs := .service.name }}{{ $ports := .ports -}}
        <configuration>
          {{- if not (has .options.hdfs "dfs.replication") }}
          <property><name>dfs.replication</name><value>{{ min 3 .options.data.count }}</value></property>
          {{- end }}
          {{- if eq .pod.name "name" }}
          <property><name>net.topology.script.file.name</name><value>/opt/dcos/scripts/rack.sh</value></property>
          <property><name>net.topology.script.number.args</name><value>1</value></property>
          <!-- Hadoop would pass over a busy data node even if no other can take the replica, and accept the write without it. -->
          <property><name>dfs.namenode.redundancy.considerLoad</name><value>false</value></property>
          {{- else if eq .pod.name "data" }}
          <!-- Hadoop would leave 1 GiB free, which is all of a small volume. -->
          <property><name>dfs.datanode.round-robin-volume-choosing-policy.additional-available-space</name><value>{{ mul (min 1024 (div .options.data.disk 10)) 1048576 }}</value></property>
          {{- end }}
          <property><name>dfs.journalnode.sync.interval</name><value>30000</value></property>
          {{- range $key, $value := .options.hdfs }}
          <property><name>{{ xml $key }}</name><value>{{ xml $value }}</value></property>
          {{- end }}
          <property><name>dfs.nameservices</name><value>{{ $fs }}</value></property>
          <property><name>dfs.ha.namenodes.{{ $fs }}</name><value>name-0{{ if eq .options.names.count 2 }},name-1{{ end }}</value></property>
          {{- range $i, $host := hosts "name" }}
          <property><name>dfs.namenode.rpc-address.{{ $fs }}.name-{{ $i }}</name><value>{{ $host }}:{{ $ports.name.rpc }}</value></property>
          <property><name>dfs.namenode.http-address.{{ $fs }}.name-{{ $i }}</name><value>{{ $host }}:{{ $ports.name.http }}</value></property>
          {{- end }}
          <property><name>dfs.client.failover.proxy.provider.{{ $fs }}</name><value>org.apache.hadoop.hdfs.server.namenode.ha.ConfiguredFailoverProxyProvider</value></property>
          {{- if eq .options.names.count 2 }}
          <property><name>dfs.namenode.shared.edits.dir</name><value>qjournal://{{ addresses "journal" "rpc" | join ";" }}/{{ $fs }}</value></property>
          <property><name>dfs.ha.automatic-failover.enabled</name><value>true</value></property>
          <property><name>dfs.ha.fencing.methods</name><value>shell(/bin/true)</value></property>
          <property><name>dfs.journalnode.enable.sync.format</name><value>true</value></property>
          {{- end }}
          {{- if eq .pod.name "journal" }}
          <property><name>dfs.journalnode.edits.dir</name><value>/data/journal</value></property>
          <property><name>dfs.journalnode.rpc-address</name><value>{{ host "journal" .pod.index }}:{{ .port.rpc }}</value></property>
          <property><name>dfs.journalnode.http-address</name><value>{{ host "journal" .pod.index }}:{{ .port.http }}</value></property>
          {{- else if eq .pod.name "name" }}
          <property><name>dfs.ha.namenode.id</name><value>name-{{ .pod.index }}</value></property>
          <property><name>dfs.namenode.name.dir</name><value>/data/name</value></property>
          <property><name>dfs.hosts.exclude</name><value>/data/leaving</value></property>
          <property><name>dfs.ha.zkfc.port</name><value>{{ .port.failover }}</value></property>
          <property><name>dfs.namenode.datanode.registration.ip-hostname-check</name><value>false</value></property>
          {{- else }}
          <property><name>dcos.zone</name><value>{{ fact "zone" | xml }}</value></property>
          <property><name>dfs.datanode.data.dir</name><value>/data/blocks</value></property>
          <property><name>dfs.datanode.hostname</name><value>{{ host "data" .pod.index }}</value></property>
          <property><name>dfs.datanode.address</name><value>{{ fact "ip" | xml }}:{{ .port.transfer }}</value></property>
          <property><name>dfs.datanode.ipc.address</name><value>{{ fact "ip" | xml }}:{{ .port.ipc }}</value></property>
          <property><name>dfs.datanode.http.address</name><value>{{ fact "ip" | xml }}:{{ .port.http }}</value></property>
          {{- end }}
        </configuration>
      /etc/hdfs/java.options: &java |
        -cp "/etc/hdfs:/opt/hadoop/share/hadoop/hdfs:/opt/hadoop/share/hadoop/common/*:/opt/hadoop/share/hadoop/common/lib/*:/opt/hadoop/share/hadoop/hdfs/*:/opt/hadoop/share/hadoop/hdfs/lib/*"
        -XX:+ExitOnOutOfMemoryError
        -XX:+PerfDisableSharedMem
        -Djava.net.preferIPv4Stack=true
        -Djava.library.path=/opt/hadoop/lib/native
        # Java would otherwise remember the address of a machine for 30 seconds.
        -Dsun.net.inetaddr.ttl=1
        -Dsun.net.inetaddr.negative.ttl=1
      /etc/hdfs/log4j.properties: &log |
        log4j.rootLogger=INFO,stdout
        log4j.appender.stdout=org.apache.log4j.ConsoleAppender
        log4j.appender.stdout.layout=org.apache.log4j.PatternLayout
        log4j.appender.stdout.layout.ConversionPattern=%d{ISO8601} %-5p %c{1}: %m%n
        log4j.logger.org.apache.hadoop.hdfs.server.namenode.FSNamesystem.audit=WARN
      /etc/hdfs/tools.properties: &quiet |
        log4j.rootLogger=ERROR,stderr
        log4j.appender.stderr=org.apache.log4j.ConsoleAppender
        log4j.appender.stderr.target=System.err
        log4j.appender.stderr.layout=org.apache.log4j.PatternLayout
        log4j.appender.stderr.layout.ConversionPattern=%-5p %m%n
      # Servers listen at their own name, which must lead to this machine from the start.
      /etc/hosts: &hosts |
        127.0.0.1 localhost
        {{ fact "ip" }} {{ host .pod.name .pod.index }} {{ fact "hostname" }}
      # sh /etc/hdfs/hdfs dfs -ls /
      /etc/hdfs/hdfs: &tool |
        tool=$1
        shift
        case $tool in
        dfs) tool=fs.FsShell ;;
        dfsadmin) tool=hdfs.tools.DFSAdmin ;;
        haadmin) tool=hdfs.tools.DFSHAAdmin ;;
        fsck) tool=hdfs.tools.DFSck ;;
        balancer) tool=hdfs.server.balancer.Balancer ;;
        daemonlog) tool=log.LogLevel ;;
        *) echo "expected dfs, dfsadmin, haadmin, fsck, balancer or daemonlog, got $tool" >&2; exit 2 ;;
        esac
        exec java -Xmx${HEAP:-128m} -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -XX:-UsePerfData @/etc/hdfs/java.options \
          -Dlog4j.configuration=file:/etc/hdfs/tools.properties org.apache.hadoop.$tool "$@"
      /etc/hdfs/zoo.cfg: |
        tickTime=2000
        initLimit=30
        syncLimit=5
        dataDir=/data/zookeeper
        clientPort={{ .port.zookeeper }}
        clientPortAddress={{ host "journal" .pod.index }}
        admin.enableServer=false
        4lw.commands.whitelist=srvr
        autopurge.purgeInterval=1
        {{- $port := .port }}
        {{- range $i, $host := hosts "journal" }}
        server.{{ add $i 1 }}={{ $host }}:{{ $port.peer }}:{{ $port.election }}
        {{- end }}
      # sh /etc/hdfs/serves HOST succeeds if the ZooKeeper there is part of a majority.
      /etc/hdfs/serves: |
        java -Xmx32m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 @/etc/hdfs/java.options -Dlog4j.configuration=file:/etc/hdfs/tools.properties \
          org.apache.zookeeper.client.FourLetterWordMain "$1" {{ .port.zookeeper }} srvr | grep ^Mode:
      # sh /etc/hdfs/listens PORT spares the start of Java as long as a server is not up.
      /etc/hdfs/listens: &listens |
        grep -qi "$(printf ':%04X 0*:0000 0A' "$1")" /proc/net/tcp && exit
        echo "it does not listen on port $1 yet" >&2
        exit 1
      # Succeeds if ZooKeeper serves and the journal records what the leading name node writes. One that was away does so only
      # from the next segment on, which therefore begins here. What has succeeded is not asked again.
      /etc/hdfs/ready: |
        sh /etc/hdfs/listens {{ .port.rpc }} || exit
        [ -e "$MESOS_SANDBOX/serves" ] || sh /etc/hdfs/serves {{ host "journal" .pod.index }} || exit 1
        touch "$MESOS_SANDBOX/serves"
        cd /data/journal/{{ .service.name }}/current 2>/dev/null && [ -e VERSION ] || exit {{ if .previous.ip }}1{{ else }}0{{ end }}
        segment=$(sh /etc/hdfs/hdfs dfsadmin -rollEdits | sed -n 's/^New segment starts at txid //p')
        [ -n "$segment" ] && ls edits_inprogress_*"$segment"
    ready: {command: sh /etc/hdfs/ready, interval: 2s, timeout: 5m}
    # The smallest page of a server. A name node has none while it waits for the other one to give it the file system.
    live: &live {http: {port: http, path: "/jmx?qry=java.lang:type=Compilation"}, interval: 5s, timeout: 20s, failures: 4, grace: 24h}
    gone: unreachable
    may-stop: spare
    commands:
      unreachable: "! sh /etc/hdfs/serves {{ shell .params.ip }}"
      # A name node ends when it cannot write to two journals. One that has missed a change takes part again from the next segment on.
      spare:
        timeout: 5m
        run: |
          for host in {{ hosts "journal" | join " " }}; do
            [ "$host" != {{ host "journal" .pod.index }} ] || continue
            sh /etc/hdfs/serves "$host" || { echo "ZooKeeper on $host does not serve" >&2; exit 1; }
            timeout 60 sh /etc/hdfs/hdfs daemonlog -getlevel "$host:{{ .port.http }}" root || { echo "the journal on $host does not answer" >&2; exit 1; }
          done
          sh /etc/hdfs/hdfs dfsadmin -rollEdits || { echo "no name node begins a new segment in the journals" >&2; exit 1; }

  name:
    count: "{{ .options.names.count }}"
    image: "{{ .options.service.image }}"
    user: hadoop
    volumes:
      data: {path: /data, size: "{{ .options.names.disk }}", type: "{{ .options.names.disk_type }}", profile: "{{ .options.names.disk_profile }}"}
    ports:
      rpc: "{{ .options.names.port }}"
      http: "{{ .options.names.web_port }}"
      failover: {port: 8019, internal: true}
    constraints: ["{{ .options.names.constraint }}"]
    env: {NAMES: "{{ .options.names.count }}", DATA_HTTP_PORT: "{{ .ports.data.http }}"}
    containers:
      name:
        cpus: "{{ .options.names.cpus }}"
        mem: "{{ .options.names.mem }}"
        grace: 30s
        scripts: [name.sh, rack.sh]
        command: exec /opt/dcos/scripts/name.sh {{ if and (eq .pod.index 0) (not .previous.ip) }}create CID-{{ .value.cluster }}{{ end }}
      # Has ZooKeeper decide which name node leads.
      failover:
        cpus: 0.3
        mem: 192
        command: |
          {{ if eq .options.names.count 1 -}}
          echo "There is only one name node."
          {{- else }}
          trap 'kill $!; wait $!; exit' TERM
          until ls /data/name/current/fsimage_* >/dev/null 2>&1; do sleep 1; done
          while :; do
            sh /etc/hdfs/failover &
            wait $!
            # ZooKeeper may have lost everything with its volumes. This does nothing if it still knows the file system.
            sh /etc/hdfs/failover -formatZK -nonInteractive &
            wait $!
          done
          {{- end }}
    files:
      /etc/hdfs/core-site.xml: *core
      /etc/hdfs/hdfs-site.xml: *site
      /etc/hdfs/java.options: *java
      /etc/hdfs/log4j.properties: *log
      /etc/hdfs/tools.properties: *quiet
      /etc/hdfs/hdfs: *tool
      /etc/hdfs/listens: *listens
      /etc/hosts: *hosts
      /etc/hdfs/server.options: |
        {{- $heap := .options.names.heap }}{{ if not $heap }}{{ $heap = min (div (mul .options.names.mem 3) 4) (sub .options.names.mem 192) }}{{ end }}
        -Xms{{ $heap }}m
        -Xmx{{ $heap }}m
        {{- $own := false }}{{ range .options.names.java_options }}{{ if matches `^-XX:\+Use(Serial|Parallel|G1|Z|Shenandoah)GC$` . }}{{ $own = true }}{{ end }}{{ end }}
        {{ if $own }}{{ else if lt $heap 1024 }}-XX:+UseSerialGC{{ else }}-XX:+UseG1GC{{ end }}
        {{- range .options.names.java_options }}
        {{ jvm . }}
        {{- end }}
      /etc/hdfs/failover: |
        exec java -Xmx64m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 @/etc/hdfs/java.options org.apache.hadoop.hdfs.tools.DFSZKFailoverController "$@"
      # Succeeds if this name node leads, or could take over at once from the other one. The safe mode ends when the data
      # nodes have reported nearly all parts of the files.
      /etc/hdfs/ready: |
        sh /etc/hdfs/listens {{ .port.rpc }} || exit
        [ -e "$MESOS_SANDBOX/open" ] || sh /etc/hdfs/hdfs dfsadmin -fs hdfs://{{ host "name" .pod.index }}:{{ .port.rpc }} -safemode get | grep OFF || exit 1
        touch "$MESOS_SANDBOX/open"
        {{- if eq .options.names.count 2 }}
        sh /etc/hdfs/listens {{ .port.failover }} || exit
        sh /etc/hdfs/hdfs haadmin -getServiceState name-{{ .pod.index }} | grep active ||
          sh /etc/hdfs/hdfs haadmin -getServiceState name-{{ sub 1 .pod.index }} | grep active
        {{- end }}
    ready: {command: sh /etc/hdfs/ready, interval: 2s, timeout: 5m}
    live: *live
    figures:
      http: {port: http, path: "/jmx?qry=Hadoop:service=NameNode,name=FSNamesystem"}
      values:
        missing-blocks: {title: Missing blocks, total: max, match: '"MissingBlocks" : (\d+)'}
        under-replicated-blocks: {title: Under-replicated blocks, total: max, match: '"LowRedundancyBlocks" : (\d+)'}
        dead-data-nodes: {title: Dead data nodes, total: max, match: '"NumDeadDataNodes" : (\d+)'}
        free-space: {title: Free space, unit: bytes, total: max, match: '"CapacityRemaining" : (\d+)'}
    gone: unreachable
    may-stop: spare
    commands:
      unreachable: |
        ! sh /etc/hdfs/hdfs dfsadmin -fs {{ shell (print "hdfs://" .params.ip ":" .port.rpc) }} -safemode get
      spare:
        timeout: 2m
        run: |
          {{- if eq .options.names.count 1 }}
          echo "There is only one name node."
          {{- else }}{{ $other := sub 1 .pod.index }}
          timeout 90 sh /etc/hdfs/hdfs dfsadmin -fs hdfs://{{ host "name" $other }}:{{ .port.rpc }} -safemode get | grep OFF && exit
          echo "name-{{ $other }} could not take over: it does not answer, or is in safe mode" >&2
          exit 1
          {{- end }}
      # Tells this name node which data nodes leave, and waits until the others have their data.
      members:
        timeout: 240h
        run: |
          all=$(sh /etc/hdfs/hdfs dfsadmin -report) || exit
          echo "$all" | sed -n 's/^Hostname: //p' | sort -u | grep -vxF '{{ hosts "data" | join "\n" }}' >/data/leaving
          sh /etc/hdfs/hdfs dfsadmin -fs hdfs://{{ host .pod.name .pod.index }}:{{ .port.rpc }} -refreshNodes || exit
          while :; do
            all=$(sh /etc/hdfs/hdfs dfsadmin -report -decommissioning) || exit
            echo "$all" | grep ^Name: || exit 0
            sleep 5
          done
      balance: {run: sh /etc/hdfs/hdfs balancer, timeout: 240h, mem: 512}
      # Hadoop records the file system as it is. The standby does that; a single name node takes no changes meanwhile.
      prepare: |
        admin() { sh /etc/hdfs/hdfs dfsadmin "$@"; }
        {{- if eq .options.names.count 1 }}
        trap 'admin -safemode leave' EXIT
        trap 'exit 1' TERM
        admin -safemode enter || exit
        {{- end }}
        admin -rollingUpgrade prepare || exit
        # Only a query looks whether the standby's image has arrived.
        while :; do
          said=$(admin -rollingUpgrade query) || exit
          echo "$said" | grep ^Proceed && exit
          sleep 10
        done
      finish: sh /etc/hdfs/hdfs dfsadmin -rollingUpgrade finalize
      save:
        timeout: 6h
        scripts: [save.sh]
        run: /opt/dcos/scripts/save.sh {{ shell .service.name }} {{ addresses "journal" "http" | join " " }}
      seed: |
        touch /data/restored
        {{- if eq .pod.index 0 }}
        [ ! -e /data/name/current ] && [ ! -e /data/seed/current ] || exit 0
        mkdir -p /data/seed
        exec /opt/dcos/bin/dcos store get metadata /data/seed/current
        {{- end }}
      complete:
        retries: 0
        run: |
          sh /etc/hdfs/hdfs fsck / >/dev/null && exec rm -f /data/restored
          echo "fsck does not find all blocks: copy them from the old data nodes, or save what is left with fsck / -move and then give the files up with fsck / -delete" >&2
          exit 1

  data:
    count: "{{ .options.data.count }}"
    grow:
      option: data.count
      max: "{{ .options.data.autoscale.max }}"
      cpu: "{{ .options.data.autoscale.cpu }}"
      disk: "{{ .options.data.autoscale.disk }}"
      after: "{{ .options.data.autoscale.after }}"
    parallel: true
    image: "{{ .options.service.image }}"
    user: hadoop
    cpus: "{{ .options.data.cpus }}"
    mem: "{{ .options.data.mem }}"
    volumes:
      data: {path: /data, size: "{{ .options.data.disk }}", type: "{{ .options.data.disk_type }}", profile: "{{ .options.data.disk_profile }}"}
    ports:
      transfer: {port: 9866, internal: true}
      ipc: {port: 9867, internal: true}
      http: {port: 9864, internal: true}
    constraints: ["{{ .options.data.constraint }}"]
    grace: 20s
    # The disk may have more room than the volume: what is used and free there, except for 95% of the volume's size, is not
    # for HDFS.
    command: |
      set -- $(df -Pk /data | tail -n 1)
      exec java -Dsandbox="$MESOS_SANDBOX" @/etc/hdfs/server.options @/etc/hdfs/java.options org.apache.hadoop.hdfs.server.datanode.DataNode \
        -Ddfs.datanode.du.reserved=$((($3 + $4 - {{ .options.data.disk }} * 973) * 1024))
    files:
      /etc/hdfs/core-site.xml: *core
      /etc/hdfs/hdfs-site.xml: *site
      /etc/hdfs/java.options: *java
      # The first report of all blocks to a name node leaves a line in the file reported.
      /etc/hdfs/log4j.properties: |
        log4j.rootLogger=INFO,stdout,reported
        log4j.appender.stdout=org.apache.log4j.ConsoleAppender
        log4j.appender.stdout.layout=org.apache.log4j.PatternLayout
        log4j.appender.stdout.layout.ConversionPattern=%d{ISO8601} %-5p %c{1}: %m%n
        log4j.appender.reported=org.apache.log4j.FileAppender
        log4j.appender.reported.File=${sandbox}/reported
        log4j.appender.reported.layout=org.apache.log4j.PatternLayout
        log4j.appender.reported.layout.ConversionPattern=%d{ISO8601} %m%n
        log4j.appender.reported.filter.1=org.apache.log4j.varia.StringMatchFilter
        log4j.appender.reported.filter.1.StringToMatch=Successfully sent block report
        log4j.appender.reported.filter.2=org.apache.log4j.varia.DenyAllFilter
      /etc/hdfs/tools.properties: *quiet
      /etc/hdfs/hdfs: *tool
      /etc/hosts: *hosts
      /etc/hdfs/server.options: |
        {{- $heap := .options.data.heap }}{{ if not $heap }}{{ $heap = div .options.data.mem 2 }}{{ end }}
        -Xms{{ $heap }}m
        -Xmx{{ $heap }}m
        {{- $own := false }}{{ range .options.data.java_options }}{{ if matches `^-XX:\+Use(Serial|Parallel|G1|Z|Shenandoah)GC$` . }}{{ $own = true }}{{ end }}{{ end }}
        {{ if $own }}{{ else if lt $heap 1024 }}-XX:+UseSerialGC{{ else }}-XX:+UseG1GC{{ end }}
        {{- range .options.data.java_options }}
        {{ jvm . }}
        {{- end }}
    ready: {command: 'test -s "$MESOS_SANDBOX/reported"', interval: 2s}
    live: *live
    joined: name.members
    leave: name.members
    gone: seen-dead
    may-stop: spare
    commands:
      # A replacement starts empty. That must not happen by itself while blocks are only on a lost machine, which may return.
      seen-dead: |
        live=$(sh /etc/hdfs/hdfs dfsadmin -report -live) || exit
        if echo "$live" | grep -F {{ shell (print "Name: " .params.ip ":") }}; then
          echo "the name node does not count it as dead yet" >&2
          exit 1
        fi
        if echo "$live" | grep -E 'Missing (blocks|block groups): [1-9]'; then
          echo "some blocks are on no working data node: bring the machine back, or give them up with dcos service pod replace" >&2
          exit 1
        fi
      # The blocks with the highest priority are those that have one copy left and should have more. The only data node cannot wait for that.
      spare:
        timeout: 5m
        run: |
          report=$(sh /etc/hdfs/hdfs dfsadmin -report -live) || { echo "no name node answers" >&2; exit 1; }
          [ {{ .pod.count }} != 1 ] || exit 0
          for blocks in $(echo "$report" | sed -n 's/.*with highest priority to recover: //p'); do
            [ "$blocks" = 0 ] || { echo "HDFS is still copying blocks that have only one copy left: $blocks" >&2; exit 1; }
          done

plans:
  # Moves data until all data nodes are about equally full.
  balance:
    phases: [{pod: name, command: balance, first: true}]
  # Before an update to another version of Hadoop.
  prepare-upgrade:
    phases: [{pod: name, command: prepare, first: true}]
  # After that version has proved itself: there is no way back.
  finish-upgrade:
    phases: [{pod: name, command: finish, first: true}]
  # Once a restored service has its blocks, its name nodes wait for them at each start, as all others do.
  finish-restore:
    phases: [{pod: name, command: complete}]

refuse:
  - >-
    {{ with .options.names }}{{ if gt .heap (sub .mem 128) }}names.heap is {{ .heap }} MiB and names.mem {{ .mem }} MiB, but Java needs
    128 MiB besides its heap: lower the heap, or raise mem to at least {{ add .heap 128 }}{{ end }}{{ end }}
  - >-
    {{ with .options.data }}{{ if gt .heap (sub .mem 128) }}data.heap is {{ .heap }} MiB and data.mem {{ .mem }} MiB, but Java needs
    128 MiB besides its heap: lower the heap, or raise mem to at least {{ add .heap 128 }}{{ end }}{{ end }}
  - |-
    {{- range $key, $value := .options.hdfs }}
      {{- $why := "" }}
      {{- if or
        (matches `^dfs\.(nameservices|hosts\.exclude|ha\.(namenodes|namenode\.id|zkfc\.port)|client\.failover\.proxy\.provider)(\.|$)` $key)
        (matches `^dfs\.(namenode|journalnode)\.((rpc|http)-address|(name|edits|shared\.edits)\.dir)(\.|$)` $key)
        (matches `^dfs\.datanode\.(data\.dir|hostname|(ipc\.|http\.)?address)$` $key) }}
        {{- $why = "cannot be set: the service chooses names, addresses and directories" }}
      {{- else if matches `^dfs\.(ha\.(automatic-failover\.enabled|fencing\.methods)|journalnode\.enable\.sync\.format|namenode\.datanode\.registration\.ip-hostname-check)$` $key }}
        {{- $why = "cannot be set: failover and replacement depend on the service's value" }}
      {{- else if eq $key "dfs.datanode.du.reserved" }}
        {{- $why = "cannot be set: it follows from data.disk" }}
      {{- else if and (eq $key "dfs.http.policy") (eq (print $value) "HTTPS_ONLY") }}
        {{- $why = "cannot be HTTPS_ONLY: the servers and their checks use HTTP" }}
      {{- else if not (matches `^\S+$` $key) }}
        {{- $why = "is no name of a setting: it is empty or has blanks" }}
      {{- end }}
      {{- if $why }}
    {{ quote (print "hdfs." $key) }} {{ $why }} (leave it out; in an update, set it to null)
      {{- end }}
    {{- end }}
