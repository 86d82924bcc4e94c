# Apache Spark. With the option job.file it is a job, one program with a cluster of its own: the driver, which has Spark's
# master beside it, and workers. Without it, it is a standing cluster.
level: 4
job: "{{ if .options.job.file }}driver{{ end }}"
replace-after: "{{ .options.service.replace_after }}"
small: {workers: {count: 1, cpus: 0.5, mem: 1024}, driver: {cpus: 0.5, mem: 1024}, history: {mem: 640}}
values: {secret: password}
security:
  enabled: "{{ if or .options.security.enabled .options.job.file }}true{{ else }}false{{ end }}"
  open: "{{ if .options.master.secret }}master.secret only makes clients log in; security.enabled in its place encrypts too{{ end }}"
  changeable: true
logins: ["{{ if and .options.security.enabled (not .options.job.file) }}secret{{ end }}"]

client-files:
  spark-defaults.conf: |
    {{ if and .options.security.enabled (not .options.job.file) -}}
    spark.master=spark://{{ host "master" 0 }}:{{ .ports.master.master }}
    spark.authenticate=true
    spark.authenticate.secret={{ login "secret" | property }}
    spark.network.crypto.enabled=true
    spark.network.crypto.authEngineVersion=2
    spark.network.crypto.saslFallback=false
    {{- end }}

pods:
  master:
    count: "{{ if .options.job.file }}0{{ else }}1{{ end }}"
    image: "{{ .options.service.image }}"
    cpus: 0.5
    mem: 384
    env: &env {LC_ALL: C.UTF-8, SPARK_CONF_DIR: /etc/spark, SPARK_SCALA_VERSION: "2.13"}
    ports:
      master: "{{ .options.master.port }}"
      http: 8080
    ready: {http: {port: http, path: /json/}, interval: 1s}
    live: &live {http: {port: http, path: /json/}, interval: 5s, timeout: 30s, failures: 4, grace: 10m}
    figures:
      http: {port: http, path: /metrics/master/json/}
      values:
        workers: {title: Live workers, match: '"master.aliveWorkers":\{"value":(\d+)'}
        programs: {title: Programs, match: '"master.apps":\{"value":(\d+)'}
        waiting-programs: {title: Waiting programs, match: '"master.waitingApps":\{"value":(\d+)'}
    command: exec sh /etc/spark/java -Xmx192m org.apache.spark.deploy.master.Master --host "$DCOS_IP" --port {{ .port.master }} --webui-port {{ .port.http }}
    files:
      # Settings are properties of Java, so that their texts need no escapes.
      /etc/spark/java: &java |
        exec java -XX:-UsePerfData -XX:+ExitOnOutOfMemoryError -Djava.net.preferIPv4Stack=true -cp "/etc/spark:$SPARK_HOME/jars/*" \
          -XX:+IgnoreUnrecognizedVMOptions --enable-native-access=ALL-UNNAMED \
          --add-opens=java.base/java.lang=ALL-UNNAMED --add-opens=java.base/java.lang.invoke=ALL-UNNAMED \
          --add-opens=java.base/java.lang.reflect=ALL-UNNAMED --add-opens=java.base/java.io=ALL-UNNAMED \
          --add-opens=java.base/java.net=ALL-UNNAMED --add-opens=java.base/java.nio=ALL-UNNAMED \
          --add-opens=java.base/java.util=ALL-UNNAMED --add-opens=java.base/java.util.concurrent=ALL-UNNAMED \
          --add-opens=java.base/java.util.concurrent.atomic=ALL-UNNAMED --add-opens=java.base/jdk.internal.ref=ALL-UNNAMED \
          --add-opens=java.base/sun.nio.ch=ALL-UNNAMED --add-opens=java.base/sun.nio.cs=ALL-UNNAMED \
          --add-opens=java.base/sun.security.action=ALL-UNNAMED --add-opens=java.base/sun.util.calendar=ALL-UNNAMED \
          --add-opens=java.security.jgss/sun.security.krb5=ALL-UNNAMED -Djdk.reflect.useDirectMethodHandle=false \
          -Dio.netty.tryReflectionSetAccessible=true -Dio.netty.allocator.type=pooled \
          -Dio.netty.handler.ssl.defaultEndpointVerificationAlgorithm=NONE -Dderby.connection.requireAuthentication=false \
          {{ range $name, $value := .options.conf }}{{ shell (print "-D" $name "=" $value) }} {{ end }}"$@"
      /etc/spark/log4j2.properties: &log |
        rootLogger.level=${sys:level:-info}
        rootLogger.appenderRef.err.ref=err
        appender.err.type=Console
        appender.err.name=err
        appender.err.target=SYSTEM_ERR
        appender.err.layout.type=PatternLayout
        appender.err.layout.pattern=%d{yy/MM/dd HH:mm:ss} %p %c{1}: %m%n%ex
        # The image has no native libraries of Hadoop, and needs none.
        logger.native.name=org.apache.hadoop.util.NativeCodeLoader
        logger.native.level=error
      # The service's name is enough to reach HDFS.
      /etc/spark/core-site.xml: &hdfs |
        <configuration>
        {{- with .options.service.hdfs }}
          <property><name>dfs.nameservices</name><value>{{ . }}</value></property>
          <property><name>dfs.ha.namenodes.{{ . }}</name><value>name-0,name-1</value></property>
          <property><name>dfs.namenode.rpc-address.{{ . }}.name-0</name><value>name-0.{{ . }}.dcos:8020</value></property>
          <property><name>dfs.namenode.rpc-address.{{ . }}.name-1</name><value>name-1.{{ . }}.dcos:8020</value></property>
          <property><name>dfs.client.failover.proxy.provider.{{ . }}</name><value>org.apache.hadoop.hdfs.server.namenode.ha.ConfiguredFailoverProxyProvider</value></property>
        {{- end }}
        </configuration>
      /etc/spark/spark-defaults.conf: &defaults |
        {{- if .options.job.file }}
        # The cluster of a job works for nobody else.
        spark.authenticate=true
        spark.authenticate.secret={{ secret "value.secret" | property }}
        {{- else if .options.master.secret }}
        spark.authenticate=true
        spark.authenticate.secret={{ secret "master.secret" | property }}
        {{- else if .options.security.enabled }}
        spark.authenticate=true
        spark.authenticate.secret={{ login "secret" | property }}
        {{- end }}
        {{- if .options.security.enabled }}
        spark.network.crypto.enabled=true
        spark.network.crypto.authEngineVersion=2
        spark.network.crypto.saslFallback=false
        {{- end }}
        {{- if or .options.job.file .options.master.secret .options.security.enabled }}
        # The web pages ask for no secret, so they must not end programs.
        spark.ui.killEnabled=false
        {{- end }}
        {{- if and .options.job.file (eq .options.workers.priority "best-effort") }}
        # Evictions must not use up the attempts of a program.
        spark.deploy.maxExecutorRetries=100
        spark.task.maxFailures=16
        spark.stage.maxConsecutiveAttempts=16
        {{- end }}
        spark.master.rest.enabled=false
        # How long a worker may be silent before its work is given to others.
        spark.worker.timeout=30

  driver:
    count: "{{ if .options.job.file }}1{{ else }}0{{ end }}"
    image: "{{ .options.service.image }}"
    cpus: "{{ .options.driver.cpus }}"
    mem: "{{ .options.driver.mem }}"
    env: *env
    ports:
      ui: 4040
      cluster: {port: 7100, internal: true}
      driver: {port: 7101, internal: true}
      blocks: {port: 7102, internal: true}
    ready: {tcp: cluster, interval: 1s}
    # The program takes the place of the shell: the driver ends with its exit code.
    command: |
      mkdir -p "$MESOS_SANDBOX/job" && cd "$MESOS_SANDBOX/job" || exit
      while read -r name content; do
        [ -z "$name" ] || echo "$content" | base64 -d >"$(echo "$name" | base64 -d)" || exit
      done </etc/spark/inline
      sh /etc/spark/java -Xmx96m -XX:TieredStopAtLevel=1 org.apache.spark.deploy.master.Master \
        --host "$DCOS_IP" --port {{ .port.cluster }} --webui-port 0 >../master.log 2>&1 &
      {{- if .options.history.folder }}
      sh /etc/spark/java -Xmx96m -XX:TieredStopAtLevel=1 -Dlevel=error org.apache.hadoop.fs.FsShell -mkdir -p {{ shell .options.history.folder }} || exit
      {{- end }}
      {{- if .options.job.wait }}
      tries=0
      until [ -e ../complete ]; do
        if [ $((tries += 1)) -gt 3000 ]; then
          echo "The files of this job have not arrived within 10 minutes: the command that sent them seems to have ended. Run the job again." >&2
          exit 1
        fi
        sleep 0.2
      done
      {{- end }}
      # Until the master listens.
      until grep -qi "$(printf ':%04X 0*:0000 0A' {{ .port.cluster }})" /proc/net/tcp; do sleep 0.2; done
      . /etc/spark/submit
    files:
      /etc/spark/java: *java
      /etc/spark/log4j2.properties: *log
      /etc/spark/core-site.xml: *hdfs
      /etc/spark/spark-defaults.conf: *defaults
      /etc/spark/inline: |
        {{ secret "job.inline" }}
      /etc/spark/submit: |
        {{- $heap := .options.driver.heap }}{{ if not $heap }}{{ $heap = sub .options.driver.mem 192 (max 320 (div .options.driver.mem 5)) }}{{ end }}
        {{- $executor := .options.workers.heap }}{{ if not $executor }}{{ $executor = sub .options.workers.mem 192 (max 320 (div .options.workers.mem 5)) }}{{ end }}
        export SPARK_LOCAL_DIRS="$MESOS_SANDBOX/local"
        set -- {{ shell .options.job.file }}{{ range .options.job.arguments }} {{ shell . }}{{ end }}
        {{- range $name, $value := .options.job.env }}
        set -- --conf {{ shell (print "spark.executorEnv." $name "=" $value) }} "$@"
        {{- end }}
        {{- with .options.job.class }}
        set -- --class {{ shell . }} "$@"
        {{- end }}
        {{- with .options.job.jars }}
        set -- --jars {{ shell (join "," .) }} "$@"
        {{- end }}
        {{- with .options.job.py_files }}
        set -- --py-files {{ shell (join "," .) }} "$@"
        {{- end }}
        {{- with .options.job.files }}
        set -- --files {{ shell (join "," .) }} "$@"
        {{- end }}
        {{- range $name, $value := .options.conf }}
        set -- --conf {{ shell (print $name "=" $value) }} "$@"
        {{- end }}
        cores={{ .options.workers.cpus }}
        [ "${cores%.*}" = "$cores" ] || cores=$((${cores%.*} + 1))
        # A program begins when all workers are there, or after 30 seconds. The port after a given one may be that of another job.
        exec env{{ range $name, $value := .options.job.env }} {{ shell (print $name "=" $value) }}{{ end }} \
          /bin/sh /etc/spark/java -Xmx{{ $heap }}m -Dlevel=warn{{ range .options.driver.java_options }} {{ shell . }}{{ end }} \
          org.apache.spark.deploy.SparkSubmit --master "spark://$DCOS_IP:{{ .port.cluster }}" \
          --name {{ shell (or .options.job.name .options.job.class .options.job.file) }} \
          --conf spark.driver.host="$DCOS_IP" --conf spark.driver.port={{ .port.driver }} --conf spark.driver.blockManager.port={{ .port.blocks }} \
          --conf spark.jars.ivy="$MESOS_SANDBOX/ivy" --conf spark.ui.port={{ .port.ui }} --conf spark.port.maxRetries=0 --conf spark.executor.memory={{ $executor }}m \
          --conf spark.cores.max=$(({{ .options.workers.count }} * cores)) --conf spark.scheduler.minRegisteredResourcesRatio=1 \
          {{ with .options.history.folder }}--conf spark.eventLog.enabled=true --conf {{ shell (print "spark.eventLog.dir=" .) }} {{ end }}"$@"

  worker:
    count: "{{ .options.workers.count }}"
    grow:
      option: workers.count
      max: "{{ .options.workers.autoscale.max }}"
      cpu: "{{ .options.workers.autoscale.cpu }}"
      after: "{{ .options.workers.autoscale.after }}"
    parallel: true
    image: "{{ .options.service.image }}"
    cpus: "{{ .options.workers.cpus }}"
    mem: "{{ .options.workers.mem }}"
    constraints: ["{{ .options.workers.constraint }}"]
    priority: "{{ .options.workers.priority }}"
    env: *env
    ports:
      http: {port: 8081, internal: true}
    live: *live
    command: |
      export SPARK_LOCAL_DIRS="$MESOS_SANDBOX/local"
      mkdir -p "$SPARK_LOCAL_DIRS" || exit
      cores={{ .options.workers.cpus }}
      [ "${cores%.*}" = "$cores" ] || cores=$((${cores%.*} + 1))
      exec sh /etc/spark/java -Xmx96m -XX:TieredStopAtLevel=1 -Dspark.worker.cleanup.enabled=true -Dspark.worker.preferConfiguredMasterAddress=true \
        org.apache.spark.deploy.worker.Worker --host "$DCOS_IP" --webui-port {{ .port.http }} --work-dir "$MESOS_SANDBOX/work" --cores $cores \
        --memory {{ or .options.workers.heap (sub .options.workers.mem 192 (max 320 (div .options.workers.mem 5))) }}m \
        spark://{{ if .options.job.file }}{{ host "driver" 0 }}:{{ .ports.driver.cluster }}{{ else }}{{ host "master" 0 }}:{{ .ports.master.master }}{{ end }}
    files:
      /etc/spark/java: *java
      /etc/spark/log4j2.properties: *log
      /etc/spark/core-site.xml: *hdfs
      /etc/spark/spark-defaults.conf: *defaults

  history:
    count: "{{ if and .options.history.folder (not .options.job.file) }}1{{ else }}0{{ end }}"
    image: "{{ .options.service.image }}"
    cpus: 0.5
    mem: "{{ .options.history.mem }}"
    env: *env
    ports:
      history: 18080
    ready: {http: history, interval: 2s}
    live: {http: {port: history, path: /api/v1/version}, interval: 5s, timeout: 30s, failures: 4, grace: 24h}
    command: |
      sh /etc/spark/java -Xmx96m -XX:TieredStopAtLevel=1 -Dlevel=error org.apache.hadoop.fs.FsShell -mkdir -p {{ shell .options.history.folder }} || exit
      exec sh /etc/spark/java -Xmx{{ div .options.history.mem 2 }}m {{ shell (print "-Dspark.history.fs.logDirectory=" .options.history.folder) }} \
        -Dspark.history.ui.port={{ .port.history }} -Dspark.history.fs.cleaner.enabled=true org.apache.spark.deploy.history.HistoryServer
    files:
      /etc/spark/java: *java
      /etc/spark/log4j2.properties: *log
      /etc/spark/core-site.xml: *hdfs
      /etc/spark/spark-defaults.conf: *defaults

refuse:
  - >-
    {{ if and .options.security.enabled .options.master.secret }}security.enabled takes its secret from {{ .service.id }}.secret:
    set master.secret to an empty text{{ end }}
  - >-
    {{ with .options.workers }}{{ if gt .heap (sub .mem 192) }}workers.heap is {{ .heap }} MiB and workers.mem {{ .mem }} MiB, but Java needs
    192 MiB besides its heap: lower the heap, or raise mem to at least {{ add .heap 192 }}{{ end }}{{ end }}
  - >-
    {{ with .options.driver }}{{ if gt .heap (sub .mem 192) }}driver.heap is {{ .heap }} MiB and driver.mem {{ .mem }} MiB, but Java needs
    192 MiB besides its heap: lower the heap, or raise mem to at least {{ add .heap 192 }}{{ end }}{{ end }}
  - |-
    {{- range $name, $value := .options.job.env }}
      {{- if not (matches `^[A-Za-z_][A-Za-z0-9_]*$` $name) }}
    job.env: {{ quote $name }} is no name for a variable: use letters, digits and _, and no digit first
      {{- end }}
    {{- end }}
  # The driver's Java already runs when Spark reads its settings.
  - |-
    {{- range $key, $value := .options.conf }}
      {{- $why := "" }}
      {{- if not (matches `^[^\s=]+$` $key) }}
        {{- $why = "is no name of a setting: it is empty, or has blanks or =" }}
      {{- else if matches `^spark\.(master|remote|submit\.deployMode)$` $key }}
        {{- $why = "cannot be set: a job runs in a cluster of its own" }}
      {{- else if matches `^spark\.driver\.(memory|cores|(extra|default)JavaOptions)$` $key }}
        {{- $why = "would have no effect: use driver.heap, driver.cpus or driver.java_options" }}
      {{- else if matches `^spark\.driver\.extra(Class|Library)Path$` $key }}
        {{- $why = "would have no effect: use job.jars, or an image that has the libraries" }}
      {{- else if matches `^spark\.(master|worker|history)\.ui\.port$` $key }}
        {{- $why = "cannot be set: the service chooses the ports that it checks" }}
      {{- else if and $.options.security.enabled (matches `^spark\.(authenticate|master\.rest\.enabled|network\.crypto\.(enabled|authEngineVersion|saslFallback))` $key) }}
        {{- $why = "is decided by security.enabled" }}
      {{- else if matches `^spark\.executor\.(memory|instances)$` $key }}
        {{- $why = "cannot be set: use workers.heap or workers.count" }}
      {{- end }}
      {{- if $why }}
    {{ quote (print "conf." $key) }} {{ $why }} (leave it out; in an update, set it to null)
      {{- end }}
    {{- end }}
