# Apache Cassandra: a ring of equal nodes. Nodes join one after the other.
level: 4
replace-after: "{{ .options.service.replace_after }}"
small: {nodes: {count: 1, cpus: 0.5, mem: 1024, disk: 2048}}
fixed: [service.datacenter, cassandra.cluster_name, cassandra.num_tokens]
values:
  jmx: password
  # The package 5.0.8 did not escape the names of racks. Its rings must go on reading them as they did.
  names: {install: escaped, update: raw}
refuse:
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
      data: {path: /var/lib/cassandra, size: "{{ .options.nodes.disk }}"}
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
      {{- if or (gt .pod.index 0) (and .previous.ip (gt .pod.count 1)) }}
      [ -s $home/joined ] ||
        sed -i '$s/- seeds: .*/- seeds: {{ range $i, $name := hosts "node" 3 }}{{ if ne $i $.pod.index }}{{ $name }},{{ end }}{{ end }}/' "$config"
      {{- end }}
      # The rack stays with the data, also when the service is installed again on its volumes.
      if [ ! -s $home/joined ] || [ ! -s $home/rackdc.properties ]; then
        cat /etc/cassandra/cassandra-rackdc.properties >$home/rackdc.properties
      fi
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
      /etc/cassandra/racks: '{{ fact "racks" }}'
      /etc/cassandra/jmx.password: |
        dcos {{ secret "value.jmx" }}
      # A process that hangs still accepts connections, so this asks for the options of the protocol. A node that insists on
      # TLS closes the connection, which is an answer too.
      /etc/cassandra/alive.py: |
        import socket, sys
        try:
            with socket.create_connection(({{ fact "ip" | quote }}, {{ .port.cql }}), 15) as node:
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
    commands:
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
        run: [python3, /etc/cassandra/roles.py, spread]
        retries: 5
        mem: 512
        # The scripts use the standard library, cqlsh and Cassandra's tools. Each function that a command names is safe to
        # repeat. They are not among the files of the nodes, so that a change to them restarts none.
        files: &scripts
          /etc/cassandra/password: '{{ secret "service.password" }}'
          /etc/cassandra/service.json: |
            {"name": {{ quote .service.name }}, "index": {{ .pod.index }}, "username": {{ quote .options.service.username }},
             "cql": {{ .port.cql }}, "storage": {{ .port.storage }}}
          /etc/cassandra/ring.py: |
            """Talks to the ring. No password is an argument of a process, where all users of the machine could read it."""
            import json, os, re, subprocess, sys, tempfile
            from pathlib import Path

            SERVICE = json.loads(Path("/etc/cassandra/service.json").read_text("utf-8"))
            IP = os.environ["DCOS_IP"]
            # The first login that works. A new ring knows only Cassandra's default.
            logins = [("cassandra", "cassandra")]
            if SERVICE["username"]:
                logins.insert(0, (SERVICE["username"], Path("/etc/cassandra/password").read_text("utf-8")))

            class Failure(Exception):
                """Ends a command with one line for the operator."""

            def main(functions):
                try:
                    functions[sys.argv[1].replace("-", "_")]()
                except Failure as failure:
                    sys.stdout.flush()
                    sys.exit(str(failure))

            def run(args, **more):
                # Without a terminal, cqlsh reads the password from its input.
                return subprocess.run(args, capture_output=True, encoding="utf-8", errors="replace", start_new_session=True, **more)

            def failed(what, output):
                print(output)
                lines = [l.strip() for l in output.splitlines() if re.search("error|exception|skipping|timed ?out|nodetool:", l, re.I)]
                return Failure(f"{what}: {(lines or output.strip().splitlines() or ['it was killed'])[0][:300]}")

            def nodetool(*args):
                done = run(["sh", "/etc/cassandra/tool", "NodeTool", *args])
                if done.returncode:
                    raise failed("nodetool " + args[0], done.stdout + done.stderr)
                return done.stdout

            def cql(*statements):
                """Runs all statements, also those after one that fails, and returns what cqlsh prints."""
                with tempfile.TemporaryDirectory() as home:
                    script = Path(home, "script.cql")
                    script.write_text("".join(s + ";\n" for s in statements), "utf-8")
                    while logins:
                        user, password = logins[0]
                        done = run(["cqlsh", "--connect-timeout=60", "--request-timeout=120", "--encoding=utf-8", "--username=" + user,
                                    "-f", str(script), IP, str(SERVICE["cql"])],
                                   input=password + "\n", env={**os.environ, "HOME": home, "PYTHONUTF8": "1"})
                        if not done.returncode:
                            return re.sub(r"\AWARNING: cqlsh .*", "", done.stdout)
                        if "Bad credentials" not in done.stderr or "Unable to perform authentication" in done.stderr:
                            raise failed("cqlsh", done.stderr.rpartition("Password: ")[2].replace(str(script), "line"))
                        del logins[0]
                raise Failure("cannot log in to Cassandra: put a superuser into the options service.username and service.password")

            def select(*queries, consistency="ONE"):
                """Returns the rows of each SELECT JSON."""
                parts = re.split(r"(?m)^ \[json\] *$", cql("CONSISTENCY " + consistency, *queries))[1:]
                if len(parts) != len(queries):
                    raise Failure(f"cqlsh printed {len(parts)} results for {len(queries)} queries")
                def plain(line):  # cqlsh doubles backslashes and writes control characters as \xNN
                    return re.sub(r"\\(\\|x..)", lambda m: "\\" if m[1] == "\\" else chr(int(m[1][1:], 16)), line)
                return [[json.loads(plain(line)) for line in re.findall(r"(?m)^ *(\{.*\}) *$", part)] for part in parts]

            def literal(text):
                return "'" + text.replace("'", "''") + "'"

            def stream(keyspace, table, folder, ignore=()):
                """Sends the files in a folder to the nodes that are not ignored. It takes the login that cql has found."""
                user, password = logins[0]
                args = ["org.apache.cassandra.tools.BulkLoader", "--no-progress", "-d", IP, "-p", SERVICE["cql"], "-sp", SERVICE["storage"],
                        "-k", keyspace, "-tb", table, folder]
                for option, value in ("-u", user), ("-pw", password):  # in quotes, the loader does not take it for an option
                    args += [option, value if '"' in value else f'"{value}"']
                if ignore:
                    args += ["-i", ",".join(ignore)]
                with open(os.memfd_create("arguments"), "w", encoding="utf-8") as file:
                    print(*('"' + re.sub(r'["\\]', r"\\\g<0>", str(a)) + '"' for a in args), file=file, flush=True)
                    done = run(["java", "-Xmx512m", "@/etc/cassandra/java.options", "@/etc/cassandra/tools.options", f"@/proc/self/fd/{file.fileno()}"],
                               pass_fds=[file.fileno()])
                # The loader succeeds although it skips files that it cannot read.
                if done.returncode or "Skipping file" in done.stdout:
                    raise failed(f"the files of {keyspace}.{table} cannot be loaded", done.stdout + done.stderr)

          /etc/cassandra/roles.py: |
            """Keeps the keyspace system_auth, which holds roles and rights, on up to three nodes of each data center."""
            import json, re
            from ring import *

            # roles is the last one: a role that exists has all its rights.
            TABLES = ["cidr_groups", "cidr_permissions", "network_permissions", "identity_to_role", "role_permissions",
                      "resource_role_permissons_index", "role_members", "roles"]
            READ = [f"SELECT JSON * FROM system_auth.{table}" for table in TABLES]
            SIMPLE = "replication_factor"
            # Exists while new replicas may be empty.
            UNREPAIRED = Path("/var/lib/cassandra/roles-unrepaired")

            def describe():
                """Returns the nodes of each data center, how many are down, and the replicas of each keyspace."""
                text = nodetool("describecluster")
                centers = re.findall(r"(?m)^\t(.*) #Nodes: (\d+) #Down: (\d+)$", text)
                replicas = {name: {k: int(n) for k, n in re.findall(r"([^ ,=][^,=]*)=(\d+)", options)}
                            for name, options in re.findall(r"(?m)^\t(\w+) -> Replication class: \w+ \{(.*)\}$", text)}
                return {name: int(n) for name, n, _ in centers}, sum(int(down) for _, _, down in centers), replicas

            def alter(keyspace, replicas):
                options = "".join(f", {literal(k)}: {n}" for k, n in replicas.items())
                return f"ALTER KEYSPACE {keyspace} WITH replication = " + "{'class': '" + ("Simple" if SIMPLE in replicas else "NetworkTopology") + f"Strategy'{options}" + "}"

            def spread():
                """Adds one replica at a time, so that each quorum has one with the roles and logins go on. Reading from all
                replicas repairs them, in the whole ring."""
                nodes, down, replicas = describe()
                now = replicas["system_auth"]
                if now.get(SIMPLE, 0) > 1:  # an operator's choice
                    nodes = {SIMPLE: sum(nodes.values())}
                elif SIMPLE in now:
                    now = {center: 1 for center in nodes} if sum(nodes.values()) == 1 else dict.fromkeys(nodes, 0)
                while UNREPAIRED.exists() or any(now.get(k, 0) < min(3, n) for k, n in nodes.items()):
                    if down:
                        raise Failure(f"the roles cannot be copied to more nodes while {down} of them are down")
                    if UNREPAIRED.exists():
                        cql("CONSISTENCY ALL", *READ)
                        UNREPAIRED.unlink()
                        continue
                    # The first replica stays where it is when the strategy changes, so that step can add one too.
                    now = {**now, **{k: max(now.get(k, 0), min(3, n, max(now.get(k, 0), 1) + 1)) for k, n in nodes.items()}}
                    UNREPAIRED.touch()
                    cql(alter("system_auth", now), "CONSISTENCY ALL", *READ)
                    UNREPAIRED.unlink()
                print("replicas of system_auth:", now)

            def decommission():
                """A node cannot leave if a keyspace has as many replicas as there are nodes. Cassandra's own do with fewer."""
                center = re.search(r"(?m)^Data Center *: (.*)$", nodetool("info"))[1]
                nodes, _, replicas = describe()
                # A node that has left is in no data center.
                left = {center: nodes.get(center, 1) - 1, SIMPLE: sum(nodes.values()) - 1}
                fewer = {name: {k: min(n, left.get(k, n)) for k, n in now.items()} for name, now in replicas.items()}
                fewer = {name: r for name, r in fewer.items() if r != replicas[name]}
                if fewer and "DECOMMISSIONED" not in nodetool("netstats"):
                    if users := sorted(set(fewer) - {"system_auth", "system_distributed", "system_traces"}):
                        raise Failure(f"too few nodes would be left for the replicas of {', '.join(users)}: lower their replication first")
                    cql(*(alter(name, r) for name, r in fewer.items()))
                print(nodetool("decommission"))

            def dump():
                return dict(zip(TABLES, select(*READ, consistency="QUORUM")))

            def restore(saved):
                """Creates the roles that the ring lacks. The role cassandra counts as missing while it has the default password."""
                roles, groups = select("SELECT JSON role, writetime(salted_hash) AS changed FROM system_auth.roles", READ[0], consistency="QUORUM")
                have = {r["role"] for r in roles if r["changed"] != 0 or r["role"] == SERVICE["username"]}
                missing = {r["role"] for r in saved["roles"]} - have
                groups = {g["cidr_group"] for g in groups}
                def wanted(row):
                    return row["cidr_group"] not in groups if "cidr_group" in row else row.get("member", row["role"]) in missing
                def inserts(tables):
                    # The role that is logged in may lose its rights, so it comes last.
                    rows = [(t, row) for t in tables for row in sorted(saved[t], key=lambda r: r.get("role") == logins[0][0]) if wanted(row)]
                    return [f"INSERT INTO system_auth.{t} JSON {literal(json.dumps(row))}" for t, row in rows]
                for statements in inserts(TABLES[:-1]), inserts(TABLES[-1:]):
                    if statements:
                        cql("CONSISTENCY QUORUM", *statements)
                print("restored roles:", sorted(missing))

            if __name__ == "__main__":
                main(globals())

          /etc/cassandra/schema.py: |
            """Reads what DESCRIBE and snapshots say about a schema, and decides what a restore must change. It has no effects."""
            import re

            QUOTED = r"""'[^']*'|"[^"]*"|\$\$.*?\$\$"""
            NAME = r'(?:(?:"[^"]*")+|\w+)'
            HEAD = re.compile(rf"(CREATE|ALTER) (KEYSPACE|TYPE|TABLE|INDEX|CUSTOM INDEX|MATERIALIZED VIEW|FUNCTION|AGGREGATE) (?:IF NOT EXISTS )?({NAME}(?:\.{NAME})?)")

            class Misfit(Exception):
                """The ring has something of the same name that cannot take the data."""

            def statements(text):
                """Returns verb, kind, name and the remaining text of each statement."""
                text = re.sub(QUOTED + r"|/\*.*?\*/", lambda m: "" if m[0].startswith("/") else m[0], text, flags=re.S)
                heads = [(HEAD.match(s.strip()), s.strip()) for s in re.findall(rf"((?:{QUOTED}|[^;'\"$]|\$(?!\$))*);", text, re.S)]
                if unknown := [s for m, s in heads if not m]:
                    raise ValueError(f"unknown statement in a schema: {unknown[0][:100]!r}")
                return [(m[1], m[2], m[3].replace('"', ""), m[3], s[m.end():]) for m, s in heads]

            def fields(body):
                return re.findall(rf"(?m)^    (?!PRIMARY KEY|AND )({NAME}) (.*?),?$", body.partition("\n)")[0])

            class Table:
                def __init__(self, cql, body):
                    # With its old id, the table would get what is left of the old one in commit logs and folders.
                    self.cql, self.body, self.changes = cql, re.sub(r"\) WITH ID = \S+\s+AND ", ") WITH ", body, count=1), []
                    self.key = re.findall(r"(?m)^    (?:.* )?PRIMARY KEY.*?(?=,?$)|CLUSTERING ORDER BY .*", self.body.partition("comment = ")[0])
                    self.types = {name: re.sub(" MASKED WITH .*| PRIMARY KEY", "", kind) for name, kind in fields(body)}
                    self.live, self.dropped = set(self.types), {}

                def alter(self, change):
                    self.changes.append(f"ALTER TABLE {self.cql}{change}")
                    verb, column, time = re.match(rf" (DROP|ADD) ({NAME})(?: USING TIMESTAMP (\d+))?", change).groups()
                    if verb == "ADD":
                        self.live.add(column)
                    else:
                        self.live.discard(column)
                        self.dropped[column] = int(time)

                def create(self):
                    return [f"CREATE TABLE {self.cql}{self.body}", *self.changes]

                def fit(self, ring):
                    """Returns the statements after which the table of the ring can take this one's files, and shows the same."""
                    def misfit(why):
                        return Misfit(f"the table {self.cql} {why}: drop the table and restore again")
                    if ring.key != self.key:
                        raise misfit("has another primary key than in the backup")
                    changes = []
                    for column, kind in self.types.items():
                        if column in self.live and (column not in ring.live or ring.dropped.get(column, 0) > self.dropped.get(column, 0)):
                            raise misfit(f"has lost the column {column} since the backup")
                        if column in self.live and ring.types[column] != kind:
                            raise misfit(f"has the column {column} as {ring.types[column]}, the backup as {kind}")
                        if self.dropped.get(column, 0) > ring.dropped.get(column, 0):
                            if column in ring.live:
                                raise misfit(f"would show old values of the dropped column {column}")
                            changes += [f"ALTER TABLE {self.cql} ADD {column} {kind}",
                                        f"ALTER TABLE {self.cql} DROP {column} USING TIMESTAMP {self.dropped[column]}"]
                    return changes

            def tables(text):
                """Returns the tables by KEYSPACE.TABLE."""
                found = {}
                for verb, kind, name, cql, rest in statements(text):
                    if kind == "TABLE" and verb == "CREATE":
                        found[name] = Table(cql, rest)
                    elif kind == "TABLE":
                        found[name].alter(rest)
                return found

            def attached(text):
                """Returns the storage-attached indexes: their table, and the statements that drop and create them."""
                for _, kind, _, cql, rest in statements(text):
                    if kind == "CUSTOM INDEX" and re.search(r"USING '(sai|[\w.]*StorageAttachedIndex)'", rest, re.I):
                        keyspace, table = re.match(rf" ON ({NAME})\.({NAME})", rest).groups()
                        yield f"{keyspace}.{table}".replace('"', ""), f"DROP INDEX IF EXISTS {keyspace}.{cql}", f"CREATE {kind} IF NOT EXISTS {cql}{rest}"

            def changes(backup, saved, ring):
                """Returns the statements that prepare a ring for the saved tables. backup and ring are whole schemas."""
                have, there, out = {(kind, name): rest for _, kind, name, _, rest in statements(ring)}, tables(ring), []
                for verb, kind, name, cql, rest in statements(backup):
                    if kind == "TABLE" and name in saved:
                        if verb == "CREATE":
                            out += saved[name].fit(there[name]) if name in there else saved[name].create()
                    elif kind == "TYPE" and (kind, name) in have:
                        if fields(have[kind, name])[:len(fields(rest))] != fields(rest):
                            raise Misfit(f"the type {cql} has other fields than in the backup: change or drop it and restore again")
                    elif kind not in ("KEYSPACE", "TABLE") or (kind, name) not in have:
                        out.append(f"CREATE {kind} IF NOT EXISTS {cql}{rest}")
                return out

          /etc/cassandra/backup.py: |
            """The steps of backup, restore and undo-restore on a node.

            A node's part of a backup is its schema.cql, KEYSPACE/TABLE-ID/snapshots/backup and their list files.json; that of
            node-0 has roles.json too. A restore loads the parts in RESTORE, whose schema.cql, that of node-0, says what
            tables are restored."""
            import json, os, shutil, zlib
            import roles, schema
            from ring import *

            HOME = Path("/var/lib/cassandra")
            DATA, BACKUP, RESTORE = HOME / "data", HOME / "backup", HOME / "restore"
            # The indexes that a restore has dropped. If it fails, the next one or undo-restore creates them.
            INDEXES = HOME / "dropped-indexes.json"
            KEPT = "before-restore-" + os.environ.get("STARTED", "")

            def snapshots(root, tag):
                """Returns the folders of complete snapshots by KEYSPACE.TABLE; of a table that was created twice, the newer one."""
                found = [m.parent for m in root.glob("*/*/snapshots/*/manifest.json") if m.parent.name == tag and (m.parent / "schema.cql").exists()]
                found.sort(key=lambda folder: manifest(folder)["created_at"])
                return {f"{f.parents[2].name}.{f.parents[1].name.rpartition('-')[0]}": f for f in found}

            def manifest(folder):
                return json.loads((folder / "manifest.json").read_bytes())

            def read(file):
                return file.read_text("utf-8")

            def snapshot():
                shutil.rmtree(BACKUP, ignore_errors=True)
                text = cql("DESCRIBE SCHEMA")
                nodetool("clearsnapshot", "-t", "backup")
                nodetool("snapshot", "-t", "backup")
                tables, found = schema.tables(text), snapshots(DATA, "backup")
                if missing := sorted(set(tables) - set(found)):
                    raise Failure(f"there is no snapshot of {missing[0]} in {DATA}: the table was just dropped, or its data is elsewhere")
                BACKUP.mkdir(0o700)
                files = [str(f.relative_to(DATA)) for name in tables for f in found[name].iterdir() if f.is_file()]
                (BACKUP / "files.json").write_text(json.dumps(files + ["roles.json"] * (SERVICE["index"] == 0)))
                if SERVICE["index"] == 0:
                    (BACKUP / "roles.json").write_text(json.dumps(roles.dump()))
                (BACKUP / "schema.cql").write_text(text, "utf-8")

            def clear():
                nodetool("clearsnapshot", "-t", "backup")
                shutil.rmtree(BACKUP, ignore_errors=True)

            def stage():
                """Takes the snapshot that a restore has made in place of a download."""
                found = snapshots(DATA, os.environ["SNAPSHOT"])
                if not found and SERVICE["index"] == 0:
                    known = sorted({f.name for f in DATA.glob("*/*/snapshots/before-restore-*")})
                    raise Failure(f"there is no snapshot {os.environ['SNAPSHOT']!r}; restores have left: {', '.join(known) or 'none'}")
                shutil.rmtree(RESTORE, ignore_errors=True)
                part = RESTORE / "node-0"
                part.mkdir(parents=True)
                for folder in found.values():
                    shutil.copytree(folder, part / folder.parent.relative_to(DATA) / "backup", copy_function=os.link)
                for file in RESTORE / "schema.cql", part / "schema.cql":
                    file.write_text("\n".join(read(folder / "schema.cql") for folder in found.values()), "utf-8")

            def parts():
                """Returns name and folder of each table in each part."""
                if not (RESTORE / "schema.cql").exists():
                    raise Failure("this node has no files of the backup: start the plan again")
                wanted = schema.tables(read(RESTORE / "schema.cql"))
                for part in sorted(RESTORE.glob("node-*")):
                    if not (part / "schema.cql").exists():
                        raise Failure(f"the backup is damaged: {part.name} has no schema.cql")
                    found = snapshots(part, "backup")
                    for name in schema.tables(read(part / "schema.cql")):
                        if name in found and name in wanted:
                            yield name, found[name]
                        elif name.startswith("system") and (RESTORE / "flat").exists():
                            print(f"{name} keeps its rows: the package that made this backup left out keyspaces that begin with system")
                        elif name in wanted:
                            raise Failure(f"the backup is damaged: {part.name} lacks the table {name}")

            def check():
                """Checks all files against their manifests and checksums. Flat backups have the files of earlier ones with the
                same name among theirs; these are removed from the download."""
                for listing in RESTORE.glob("node-*/files.json"):
                    for name in json.loads(listing.read_bytes()):
                        if not (listing.parent / name).exists():
                            raise Failure(f"the backup is damaged: {listing.parent.name}/{name} is missing")
                for name, folder in list(parts()):
                    def damaged(why):
                        return Failure(f"the backup is damaged: {folder.relative_to(RESTORE)}/{why}")
                    sstables = {f.rpartition("-")[0] for f in manifest(folder)["files"] if "/" not in f}
                    for file in folder.glob("*-*"):
                        if file.is_file() and not any(file.name.startswith(s + "-") for s in sstables):
                            file.unlink()
                    for s in sorted(sstables):
                        if not (folder / f"{s}-Data.db").exists():
                            raise damaged(f"{s}-Data.db is missing")
                        if (folder / f"{s}-Digest.crc32").exists():
                            crc = 0
                            with open(folder / f"{s}-Data.db", "rb") as file:
                                while block := file.read(1 << 20):
                                    crc = zlib.crc32(block, crc)
                            if str(crc).encode() != (folder / f"{s}-Digest.crc32").read_bytes().strip():
                                raise damaged(f"{s}-Data.db has another checksum")

            def saved():
                """Returns the tables of the backup as their snapshots describe them, which is with dropped columns."""
                first = RESTORE / "node-0"
                return {name: schema.tables(read(f / "schema.cql"))[name] for name, f in parts() if first in f.parents}

            def create():
                try:
                    changes = schema.changes(read(RESTORE / "schema.cql"), saved(), cql("DESCRIBE SCHEMA WITH INTERNALS"))
                except schema.Misfit as misfit:
                    raise Failure(f"nothing was changed; {misfit}") from None
                if changes:
                    cql(*changes)

            def send(ignore=()):
                for name, folder in parts():
                    if any(folder.glob("*-Data.db")):
                        stream(*name.split("."), folder, ignore)

            def rehearse():
                """Has the loader open all files with the schema of the ring, and send them to no node."""
                peers, = select("SELECT JSON peer, peer_port FROM system.peers_v2")
                send([f"{IP}:{SERVICE['storage']}"] + [f"{p['peer']}:{p['peer_port']}" for p in peers])

            def keep():
                """Takes a snapshot of the tables that will be emptied. One that exists stays: they may be empty by now."""
                there = snapshots(DATA, KEPT)
                for folder in set(DATA.glob("*/*/snapshots/" + KEPT)) - set(there.values()):
                    shutil.rmtree(folder)
                names = [name for name in schema.tables(read(RESTORE / "schema.cql")) if name not in there]
                for at in range(0, len(names), 500):
                    nodetool("snapshot", "-t", KEPT, "--ttl", "7d", "-kt", ",".join(names[at:at + 500]))
                print("the present rows are kept in the snapshot", KEPT)

            def undoable(step):
                try:
                    step()
                except Failure as failure:
                    raise Failure(f"for the old rows, run: dcos service plan start {SERVICE['name']} undo-restore -p snapshot={KEPT}; {failure}") from None

            def truncate():
                """Also drops storage-attached indexes: nodes refuse whole files from the loader for tables that have one."""
                tables = saved()
                indexes = [i for i in schema.attached(cql("DESCRIBE SCHEMA")) if i[0] in tables]
                with open(HOME / "indexes.new", "w") as file:
                    json.dump(dropped_indexes() + indexes, file)
                    file.flush()
                    os.fsync(file.fileno())
                os.replace(file.name, INDEXES)
                undoable(lambda: cql(*(drop for _, drop, _ in indexes), *("TRUNCATE " + table.cql for table in tables.values())))

            def dropped_indexes():
                return json.loads(INDEXES.read_bytes()) if INDEXES.exists() else []

            def index():
                if indexes := dropped_indexes():
                    tables = schema.tables(cql("DESCRIBE SCHEMA"))
                    cql(*(create for table, _, create in indexes if table in tables))
                INDEXES.unlink(missing_ok=True)

            def load():
                cql()  # finds the login
                undoable(send)

            def load_roles():
                file = RESTORE / "node-0/roles.json"
                if os.environ["ROLES"] == "yes" and file.exists():
                    roles.restore(json.loads(file.read_bytes()))

            def discard():
                shutil.rmtree(RESTORE, ignore_errors=True)

            main(globals())
      decommission: {run: [python3, /etc/cassandra/roles.py, decommission], files: *scripts, timeout: 24h, mem: 512}

      # Each backup goes to a folder of its own, NAME/run-TIME. The file NAME/complete names it when all nodes are done, so that
      # a backup never mixes with an earlier one, nor harms it by failing. Flat backups, those of the package 5.0.8, have their
      # parts right in NAME.
      snapshot: {run: [python3, /etc/cassandra/backup.py, snapshot], files: *scripts, mem: 512}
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
      clear: {run: [python3, /etc/cassandra/backup.py, clear], files: *scripts, mem: 384}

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
      stage: {run: [python3, /etc/cassandra/backup.py, stage], files: *scripts, env: {SNAPSHOT: "{{ .params.snapshot }}"}, retries: 0}
      check: {run: [python3, /etc/cassandra/backup.py, check], files: *scripts, timeout: 24h, retries: 0}
      schema: {run: [python3, /etc/cassandra/backup.py, create], files: *scripts, retries: 1}
      rehearse: {run: [python3, /etc/cassandra/backup.py, rehearse], files: *scripts, timeout: 24h, mem: 768, retries: 1}
      keep: {run: [python3, /etc/cassandra/backup.py, keep], files: *scripts, env: &started {STARTED: "{{ .plan.started }}"}, mem: 384}
      truncate: {run: [python3, /etc/cassandra/backup.py, truncate], files: *scripts, env: *started}
      load: {run: [python3, /etc/cassandra/backup.py, load], files: *scripts, env: *started, timeout: 24h, mem: 768}
      index: {run: [python3, /etc/cassandra/backup.py, index], files: *scripts}
      roles: {run: [python3, /etc/cassandra/backup.py, load-roles], files: *scripts, env: {ROLES: "{{ .params.roles }}"}}
      discard: {run: [python3, /etc/cassandra/backup.py, discard], files: *scripts}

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
