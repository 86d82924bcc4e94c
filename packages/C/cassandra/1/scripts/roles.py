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

def settle():
    spread()
    if SERVICE["locked"]:
        password = literal(Path("/etc/cassandra/admin.password").read_text("utf-8"))
        cql("CREATE ROLE IF NOT EXISTS admin", f"ALTER ROLE admin WITH LOGIN = true AND SUPERUSER = true AND PASSWORD = {password}")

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
