"""PostgreSQL: a cluster of its own below DATABASE, at a socket only; commits by pgbench, prepared statements.

  postgresql_peer.py BINARIES commits|one-key DATABASE WRITERS SECONDS
  postgresql_peer.py BINARIES mixed DATABASE WRITERS SECONDS NODES NODES.csv EDGES.csv
"""

import glob
import os
import pwd
import shutil
import subprocess
import sys

from python_peer import NAME, show

TABLES = """CREATE TABLE n(id bigint, name text, age int, score float8, created timestamp);
CREATE TABLE e(src bigint, dst bigint, weight float8, since bigint)"""
KEYS = """ALTER TABLE n ADD PRIMARY KEY (id); CREATE INDEX ON e(src); CREATE INDEX ON e(dst);
ALTER TABLE e ADD FOREIGN KEY (src) REFERENCES n, ADD FOREIGN KEY (dst) REFERENCES n; ANALYZE; CHECKPOINT"""
# Each statement is a commit.
MIXED = """\\set new {nodes} + random(0, 1000000000) * 64 + :client_id
\\set a random(0, {nodes} - 1)
\\set b random(0, {nodes} - 1)
\\set c random(0, {nodes} - 1)
INSERT INTO n VALUES (:new, '{name}', 1, 1, '2020-01-01');
UPDATE n SET score = :b WHERE id = :a;
INSERT INTO e VALUES (:b, :c, 1, 1);
DELETE FROM n WHERE id = :new;
"""


def words_as_server(words):
    """The server does not run as root."""
    return ["runuser", "-u", "postgres", "--", *words] if os.geteuid() == 0 else words


def main():
    binaries, what, database, writers, seconds, *graph = sys.argv[1:]
    if (what, len(graph)) not in (("commits", 0), ("one-key", 0), ("mixed", 3)):
        sys.exit(__doc__)
    run = os.path.abspath(database)
    os.makedirs(run)
    if os.geteuid() == 0:
        owner = pwd.getpwnam("postgres")
        os.chown(run, owner.pw_uid, owner.pw_gid)
    data, script = os.path.join(run, "data"), os.path.join(run, "insert.sql")
    sockets = "/tmp/bench-pg-%d" % os.getpid()  # a socket's path must be short
    os.mkdir(sockets)
    os.chmod(sockets, 0o777)

    def call(program, *words, stdin=subprocess.DEVNULL):
        done = subprocess.run(words_as_server([os.path.join(binaries, program), *words]), cwd=run, stdin=stdin,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        if done.returncode != 0:
            sys.exit("%s: %s" % (program, done.stdout.strip()))
        return done.stdout

    call("initdb", "-D", data)
    call("pg_ctl", "-D", data, "-o", "-k %s -c listen_addresses=" % sockets, "-l", os.path.join(run, "server.log"), "-w", "start")
    try:
        call("psql", "-q", "-h", sockets, "postgres", "-c", "CREATE SEQUENCE s CACHE 100; CREATE TABLE nodes(id bigint PRIMARY KEY, name text)")
        statements = "INSERT INTO nodes VALUES (nextval('s'), '%s');\n" % NAME
        if what == "one-key":
            statements = "INSERT INTO nodes VALUES (0, nextval('s')) ON CONFLICT (id) DO UPDATE SET name = excluded.name;\n"
        if graph:
            statements = MIXED.format(nodes=graph[0], name=NAME)
            psql = ("psql", "-q", "-h", sockets, "postgres", "-c")
            call(*psql, TABLES)
            for table, path in zip("ne", graph[1:]):
                with open(path) as file:
                    call(*psql, "COPY %s FROM STDIN CSV HEADER" % table, stdin=file)
            call(*psql, KEYS)
        with open(script, "w") as file:
            file.write(statements)
        os.chmod(script, 0o644)
        said = call("pgbench", "-n", "-h", sockets, "-M", "prepared", "-f", script, "-c", writers, "-j", str(min(int(writers), os.cpu_count())),
                    "-T", str(max(1, round(float(seconds)))), "-l", "postgres")
    finally:
        call("pg_ctl", "-D", data, "-m", "fast", "stop")
        shutil.rmtree(sockets, ignore_errors=True)
    scripts = next(float(line.split()[2]) for line in said.splitlines() if line.startswith("tps"))
    show("commits", "/s", scripts * statements.count(";"))
    if graph:  # pgbench logs the latency of scripts, not of commits
        return
    times = []
    for log in glob.glob(os.path.join(run, "pgbench_log.*")):
        with open(log) as file:
            times += [int(line.split()[2]) for line in file]
    times.sort()
    show("p50", "us", times[len(times) // 2])
    show("p99", "us", times[len(times) - 1 - len(times) // 100])


if __name__ == "__main__":
    main()
