"""Talks to the ring. No password is an argument of a process, where all users of the machine could read it."""
import json, os, re, subprocess, sys, tempfile
from pathlib import Path

SERVICE = json.loads(Path("/etc/cassandra/service.json").read_text("utf-8"))
IP = os.environ["DCOS_IP"]
# The first login that works. A new open ring knows only Cassandra's default.
logins = [] if SERVICE["locked"] else [("cassandra", "cassandra")]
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
    with tempfile.TemporaryDirectory(dir="/dev/shm") as home:  # statements may hold passwords
        script = Path(home, "script.cql")
        script.write_text("".join(s + ";\n" for s in statements), "utf-8")
        while logins:
            user, password = logins[0]
            done = run(["cqlsh", "--connect-timeout=60", "--request-timeout=120", "--encoding=utf-8", "--username=" + user,
                        "--cqlshrc=/etc/cassandra/cqlshrc", "-f", str(script), IP, str(SERVICE["cql"])],
                       input=password + "\n", env={**os.environ, "HOME": home, "PYTHONUTF8": "1"})
            if not done.returncode:
                return re.sub(r"\AWARNING: cqlsh .*", "", done.stdout)
            if "Bad credentials" not in done.stderr or "Unable to perform authentication" in done.stderr:
                raise failed("cqlsh", done.stderr.rpartition("Password: ")[2].replace(str(script), "line"))
            del logins[0]
    if SERVICE["locked"]:
        raise Failure(f"cannot log in to Cassandra: give the role cassandra the password in the secret {SERVICE['name']}.cassandra")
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
    if SERVICE["locked"]:
        args += ["-f", "/etc/cassandra/security.yaml"]
    if ignore:
        args += ["-i", ",".join(ignore)]
    with open(os.memfd_create("arguments"), "w", encoding="utf-8") as file:
        print(*('"' + re.sub(r'["\\]', r"\\\g<0>", str(a)) + '"' for a in args), file=file, flush=True)
        done = run(["java", "-Xmx512m", "@/etc/cassandra/java.options", "@/etc/cassandra/tools.options", f"@/proc/self/fd/{file.fileno()}"],
                   pass_fds=[file.fileno()])
    # The loader succeeds although it skips files that it cannot read.
    if done.returncode or "Skipping file" in done.stdout:
        raise failed(f"the files of {keyspace}.{table} cannot be loaded", done.stdout + done.stderr)
