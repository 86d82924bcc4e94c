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
