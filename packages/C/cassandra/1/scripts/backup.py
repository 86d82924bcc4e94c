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

def snapshot(tag="backup", part=BACKUP):
    """Takes a snapshot, and writes what describes it to the folder part. Returns its files by their names in a backup."""
    clear(tag, part)
    text = cql("DESCRIBE SCHEMA")
    nodetool("snapshot", "-t", tag)
    tables, found = schema.tables(text), snapshots(DATA, tag)
    if missing := sorted(set(tables) - set(found)):
        raise Failure(f"there is no snapshot of {missing[0]} in {DATA}: the table was just dropped, or its data is elsewhere")
    part.mkdir(0o700)
    files = {str(f.parents[1].relative_to(DATA) / "backup" / f.name): f for name in tables for f in found[name].iterdir() if f.is_file()}
    (part / "files.json").write_text(json.dumps(list(files) + ["roles.json"] * (SERVICE["index"] == 0)))
    if SERVICE["index"] == 0:
        (part / "roles.json").write_text(json.dumps(roles.dump()))
    (part / "schema.cql").write_text(text, "utf-8")
    return files

def clear(tag="backup", part=BACKUP):
    shutil.rmtree(part, ignore_errors=True)
    nodetool("clearsnapshot", "-t", tag)

def store(*args):
    done = run(["/opt/dcos/bin/dcos", "store", *args])
    if done.returncode:
        raise Failure((done.stderr.strip().splitlines() or ["the copy was killed"])[-1])
    return done.stdout

def save():
    """Stores this node's part for dcos backup. It shares no files with the plan backup, which may run meanwhile."""
    tag, part = "dcos-backup", HOME / "saving"
    try:
        for name, file in snapshot(tag, part).items():
            (part / name).parent.mkdir(parents=True, exist_ok=True)
            os.link(file, part / name)
        store("put", f"node-{SERVICE['index']}", part)
        if SERVICE["index"] == 0:
            store("put", "schema.cql", part / "schema.cql")
    finally:
        clear(tag, part)

def fetch():
    """Gets this node's share of the parts. The ring may have more or fewer nodes than the one that was backed up."""
    discard()
    RESTORE.mkdir(0o700)
    for name in store("parts").split():
        if name.startswith("node-") and int(name.removeprefix("node-")) % SERVICE["count"] == SERVICE["index"]:
            store("get", name, RESTORE / name)
    store("get", "schema.cql", RESTORE / "schema.cql")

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

def clear_truncated():
    """Removes the snapshots that Cassandra took when restores emptied tables, which never expire. One with rows that
    came after the restore's own snapshot stays until a later restore finds that expired."""
    for kept in snapshots(DATA, KEPT).values():
        for made in kept.parent.glob("truncated-*/manifest.json"):
            if manifest(made.parent)["created_at"] >= manifest(kept)["created_at"]:
                (made.parent / "restore").write_text(KEPT)
    for mark in list(DATA.glob("*/*/snapshots/truncated-*/restore")):
        kept = mark.parents[1] / read(mark)
        if not kept.exists() or all((kept / f.name).exists() for f in mark.parent.glob("*-Data.db")):
            shutil.rmtree(mark.parent, ignore_errors=True)

def discard():
    shutil.rmtree(RESTORE, ignore_errors=True)
    clear_truncated()

main(globals())
