"""What must be seen: each bar is a ratio of two medians of one run, or a number against a bound."""


class Bar:
    """`above` and `below`: keys of medians (part, case, subject, measure); `below` None: the number by itself. `limit` is at
    most, or with `least` at least, what above / below may be."""

    def __init__(self, work, against, above, below, limit, least=False, unit=""):
        self.work, self.against, self.above, self.below = work, against, above, below
        self.limit, self.least, self.unit = limit, least, unit

    def value(self, results):
        above = results.median(self.above)
        below = 1.0 if self.below is None else results.median(self.below)
        return None if above is None or not below else above / below

    def met(self, value):
        return value >= self.limit if self.least else value <= self.limit

    def bound(self):
        return "%s %g%s" % ("≥" if self.least else "≤", self.limit, self.unit)


def of_load(case, *peers):
    def load(subject, measure="wall"):
        return ("load", case, subject, measure)
    work = "load --index of %s, 2 workers" % case
    for peer, said, limit in peers:
        yield Bar(work, said, load("sluice --index"), load(peer), limit)
    yield Bar("import of %s, with inference" % case, "load --index", load("sluice import"), load("sluice --index"), 1.5)
    yield Bar("peak memory of the import of %s, --memory 256M" % case, "", load("sluice import --memory 256M", "anonymous memory"), None, 256, unit=" MiB")
    yield Bar(work + ", --memory 256M", "without it", load("sluice --index --memory 256M"), load("sluice --index"), 2)
    yield Bar("peak memory of the load of %s, --memory 256M" % case, "", load("sluice --index --memory 256M", "anonymous memory"), None, 256, unit=" MiB")
    yield Bar("bytes on disk after %s" % case, "kuzu", load("sluice --index", "disk"), load("kuzu", "disk"), 1)
    yield Bar("bytes on disk after %s, --compress" % case, "kuzu", load("sluice --index --compress", "disk"), load("kuzu", "disk"), 0.7)
    yield Bar("bytes on disk after %s, --compress" % case, "duckdb, primary key", load("sluice --index --compress", "disk"), load("duckdb", "disk"), 1)


def of_writers(case, *peers):
    def key(subject, measure="commits"):
        return ("commits", case, subject, measure)
    work = case + ", library"
    for peer in peers:
        yield Bar(work, peer, key("sluice"), key(peer), 1, least=True)
    yield Bar(work + ": the busiest", "the least busy", key("sluice", "most of one writer"),
              key("sluice", "least of one writer"), 2)
    yield Bar(work + ": p99", "the median", key("sluice", "p99"), key("sluice", "p50"), 10)


def of_queries(case):
    def key(subject, work):
        return ("queries", case, subject, work)
    for work in ("aggregate", "join"):
        yield Bar("SQL %s, %s" % (work, case), "duckdb, its own tables", key("sluice", work), key("duckdb", work), 1.2)
    for work in ("SELECT 1", "by key"):
        yield Bar("SQL %s, %s" % (work, case), "duckdb, kept open", key("sluice", work), key("duckdb", work), 3)
    yield Bar("shortest path, " + case, "kuzu", key("sluice", "path"), key("kuzu", "path"), 0.2)
    yield Bar("full breadth-first search, " + case, "load --index", key("sluice", "search"), key("sluice", "load"), 1)


def of_sorted():
    def key(subject, work):
        return ("sorted", "integers", subject, work)
    yield Bar("equality through a sorted index, Python", "the same by key", key("sluice", "equality"), key("sluice", "by key"), 1.5)
    yield Bar("building a sorted index on integers", "lancedb", key("sluice", "build"), key("lancedb", "build"), 1)


def of_cypher():
    def read(subject, work):
        return ("cypher", "reads", subject, work)
    for work in ("by key", "1 hop", "2 hops"):
        for subject, style, limit in (("sluice", "parameters", 1), ("sluice", "literals", 0.2), ("sluice, C", "parameters", 0.5)):
            name = "%s, %s" % (work, style)
            yield Bar("openCypher %s, from %s" % (name, "Python" if subject == "sluice" else "C"), "ladybug, from Python",
                      read(subject, name), read("ladybug", name), limit)
    for work in ("grouped edges", "two-hop count", "triangles"):
        yield Bar("openCypher " + work, "SQL", read("sluice", work), read("sluice, SQL", work), 2)
    yield Bar("openCypher filtered count", "ladybug", read("sluice", "filtered count"), read("ladybug", "filtered count"), 5)
    for work in ("by key, single", "1 hop, single", "2 hops, single", "filtered count", "grouped edges", "two-hop count", "triangles"):
        for state, subject in (("after a commit", "sluice"), ("in a transaction", "sluice, in a transaction")):
            yield Bar("openCypher %s, %s" % (work, state), "repeated", read(subject, work), read("sluice, repeated", work), 1.5)
    for case, measure, limit in (("one row, 1 writing", "commits", 0.8), ("one row, 16 writing", "commits", 0.8), ("one batch", "batch", 2)):
        yield Bar("MERGE by key, " + case, "mutate", ("cypher", case, "sluice, query", measure), ("cypher", case, "sluice, mutate", measure),
                  limit, least=measure == "commits")


def of_bolt():
    for style in ("session.run", "execute_query"):
        yield Bar("Bolt lookup by key, Python driver's " + style, "neo4j", ("bolt", "by key", "sluice", style), ("bolt", "by key", "neo4j", style), 1)

    def write(measure, subject="sluice"):
        return ("bolt", "writes", subject, measure)

    def host(measure):
        return ("bolt", "host", "sluice", measure)
    for style in ("session.run", "execute_query"):
        for clients in (1, 16):
            name = "%s, %d at once" % (style, clients)
            yield Bar("Bolt one-row write, " + name, "neo4j", write(name), write(name, "neo4j"), 1)
            yield Bar("Bolt one-row write, %s: the host's processor time" % name, "mutate over HTTP", write(name + ": processor"),
                      write("mutate, %d at once: processor" % clients), 2)
    step = "statement in a transaction of %d"
    for length in (10, 100, 1000):
        yield Bar("Bolt transaction of %d statements" % length, "neo4j", write(step % length), write(step % length, "neo4j"), 1)
    yield Bar("Bolt " + step % 1000, "in one of 100", write(step % 1000), write(step % 100), 1.25)
    yield Bar("Bolt, 16 clients increment one property: rate", "neo4j", write("hot row"), write("hot row", "neo4j"), 0.5, least=True)
    yield Bar("Bolt, 16 clients increment one property: failures", "", write("hot row: failures"), None, 0)
    for name in ("lookup while its graph loads", "lookup beside endless statements"):
        yield Bar("Bolt " + name, "on a quiet host", host(name), host("lookup on a quiet host"), 3)
    for name in ("reads", "writes"):
        yield Bar("Bolt %s of busy tenants: factor between their shares and the weights 10 and 1" % name, "",
                  host(name + " at weights 10 and 1: deviation"), None, 1.5)


EMBEDDINGS, GLOSSES, FASHION, DUPLICATES = "40,000 vectors", "WordNet glosses", "Fashion-MNIST", "near duplicates"
MILLION = "a million vectors"


def of_search(part, *cases):
    """A case is its name and rows of (measure, peer, limit). Without a peer, the measure is a recall."""
    for case, *rows in cases:
        for measure, peer, limit in rows:
            yield Bar("search in %s: %s" % (case, measure), peer, (part, case, "sluice", measure),
                      (part, case, peer, measure) if peer else None, limit, least=not peer)


RECALL = ("query, recall", "", 0.995)
SEARCH = list(of_search("search", (EMBEDDINGS, ("query", "lancedb", 0.2), RECALL, ("filtered query", "lancedb", 0.15),
                                   ("filtered query, recall", "", 0.995), ("build", "lancedb", 0.05)),
                        (GLOSSES, ("query", "tantivy", 2), ("build", "lancedb", 0.5), ("index", "tantivy", 1)),
                        (FASHION, RECALL), (DUPLICATES, RECALL)))
SEARCH_MILLION = list(of_search("million", (MILLION, ("query", "lancedb", 1), ("query, recall", "", 0.99))))


def of_scale(small, large, steps):
    for step in steps:
        yield Bar("%s of %s, --memory 1G: time per edge" % (step, large), small, ("scale", large, step, "wall per edge"),
                  ("scale", small, step, "wall per edge"), 1.5)
        yield Bar("%s of %s, --memory 1G: peak memory" % (step, large), "", ("scale", large, step, "anonymous memory"), None, 1024, unit=" MiB")


def of_growth(counts, constant, linear):
    for dimension, (few, many) in counts.items():
        for step in (*constant, *linear):
            small, large = (("growth", "%d %s" % (count, dimension), step, "cpu") for count in (few, many))
            yield Bar("%s, %d %s: CPU time" % (step, many, dimension), "%d %s" % (few, dimension), large, small, 2 if step in constant else 15)


def of_sync(case, nights, reads):
    def key(subject, measure="wall"):
        return ("sync", case, subject, measure)
    work = "sync of %s with 1%% changed" % case
    yield Bar(work, "the first load", key("sluice"), key("sluice, first load"), 2)
    yield Bar(work, "deltalake's MERGE", key("sluice"), key("deltalake"), 0.5)
    yield Bar(work + ": disk added", "", key("sluice", "disk added"), None, 3, unit=" %")
    yield Bar(work + ", --memory 256M: peak memory", "", key("sluice --memory 256M", "anonymous memory"), None, 256, unit=" MiB")
    for read in reads:
        yield Bar("%s after %s" % (read, nights), "a fresh load", ("sync", nights, "sluice, synced", read), ("sync", nights, "sluice, fresh", read), 1.5)


def of_job(case, alone, live):
    def key(measure, subject=live):
        return ("jobs", case, subject, measure)
    work = case + ", beside writers, --memory 256M: "
    yield Bar(work + "failed jobs", "", key("failed jobs"), None, 0)
    for said, measure in (("CPU time", "cpu"), ("bytes written", "bytes written")):
        yield Bar(work + said, "a lone run", key(measure), key(measure, alone), 1.3)
    yield Bar(work + "peak memory", "", key("anonymous memory"), None, 256, unit=" MiB")
    yield Bar(work + "failed updates", "", key("failed updates"), None, 0)
    yield Bar(work + "longest wait of the same type", "", key("its share of the job's time"), None, 0.1, unit=" of the job's time")
    yield Bar(work + "longest wait of another type", "without the job", key("longest wait, other type"), key("the same without the job"), 5)


def of_shapes(cases):
    def key(work, subject, measure="wall"):
        return ("shapes", cases[work], subject, measure)
    for measure, said in (("wall", ""), ("cpu", ": CPU time")):
        yield Bar("load of %s, CSV%s" % (cases["files"], said), "one file", key("files", "sluice, CSV", measure),
                  key("files", "sluice, one CSV file", measure), 2)
    yield Bar("load of %s, Parquet" % cases["files"], "duckdb", key("files", "sluice, Parquet"), key("files", "duckdb"), 1.5)
    for work in ("uuids", "documents"):
        for peer in ("duckdb", "ladybug"):
            yield Bar("load of " + cases[work], peer, key(work, "sluice"), key(work, peer), 1)


def of_cluster(graph, modes):
    for mode in modes:
        for place, measure in (("in a directory", "CPU time"), ("on S3", "CPU time"), ("on S3", "downloads")):
            case = "%s of %s %s" % (mode, graph, place)
            yield Bar("distributed %s, with adjacency: the driver's %s" % (case, measure), "", ("cluster", case, "sluice", "driver's " + measure), None, 5, unit="%")


def of_day(cases):
    return [Bar("a day in the life of %s: failed steps" % case, "", ("day", case, "all", "failures"), None, 0) for case in cases]


def of_lightrag(case):
    return [Bar("LightRAG's storage calls on %s, persisted after every document" % case, "its default storage",
                ("lightrag", case, "sluice", "document"), ("lightrag", case, "networkx", "document"), 0.2)]


def of_s3(graph):
    def key(work, subject, measure="wall"):
        return ("s3", "%s of %s" % (work, graph), subject, measure)
    yield Bar("load of %s to S3" % graph, "local load + bare upload", key("load", "sluice"), key("load", "local load + bare upload"), 1)
    yield Bar("warm scan of %s on S3" % graph, "a directory", key("warm scan", "sluice"), key("warm scan", "sluice, local"), 1.2)
    column = "cold scan of one column"
    yield Bar("%s of %s on S3: bytes" % (column, graph), "its plain bytes", key(column, "sluice", "bytes"), key(column, "stored", "bytes"), 1.5)
    yield Bar("%s of %s on S3" % (column, graph), "Lance", key(column, "sluice"), key(column, "lance"), 1)
    yield Bar("cold get of %s on S3" % graph, "", key("cold get", "sluice", "requests"), None, 10, unit=" requests")
    for work in ("scan", "optimize"):
        yield Bar("%s of %s on S3 with a cache of a quarter: cache afterwards" % (work, graph), "",
                  ("s3", "%s, cache of a quarter" % graph, work, "cache afterwards, of its bound"), None, 1, unit=" of its bound")


def all_bars(sizes, depth, commits, fragments):
    """`sizes`: names of the graphs that are loaded, the first of 5M edges in a whole run."""
    small = sizes[0]
    kuzu, bare = ("kuzu", "kuzu", 0.25), ("bare loader", "bare loader, 2 processes")
    bars = list(of_load(small, kuzu, ("duckdb", "duckdb, primary key, ends unchecked", 1), (*bare, 1.15)))
    for large in sizes[1:]:
        bars += of_load(large, kuzu, (*bare, 1.15))
        bars.append(Bar("peak memory of the load of %s" % large, "", ("load", large, "sluice --index", "anonymous memory"), None, 1228.8, unit=" MiB"))
    bars.append(Bar("load of %s from Parquet" % small, "from CSV", ("inputs", small, "parquet", "wall"), ("inputs", small, "csv", "wall"), 1.2))
    bars += [Bar("load of %s from Python, %s" % (small, what), "the command", ("inputs", small, "python, " + form, "call"),
                 ("inputs", small, form, "wall"), 1.15) for form, what in (("csv", "CSV files"), ("arrow", "Arrow tables"))]
    one = ("commits", "1 writer", "sluice", "commits")
    bars += [Bar("one writer, small synced commits, library", "bare flush loop", ("commits", "1 writer", "sluice", "commits beside flushes"),
                 ("commits", "1 writer", "sluice", "bare flushes"), 0.85, least=True),
             Bar("one writer, small synced commits, library", "sqlite", one, ("commits", "1 writer", "sqlite", "commits"), 0.9, least=True)]
    for writers in (4, 16, 64):
        bars += of_writers("%d writers" % writers, "postgresql", "rocksdb")
    for case in ("16 writers", "64 writers"):
        bars.append(Bar(case + ", library: p99", "postgresql", ("commits", case, "sluice", "p99"), ("commits", case, "postgresql", "p99"), 1.5))
    bars.append(Bar("500 writers, library", "64 writers", ("commits", "500 writers", "sluice", "commits"),
                    ("commits", "64 writers", "sluice", "commits"), 0.7, least=True))
    bars.append(Bar("16 writers of one key, library", "postgresql", ("commits", "16 writers, one key", "sluice", "commits"),
                    ("commits", "16 writers, one key", "postgresql", "commits"), 1, least=True))
    mixed = ("commits", "16 writers, mixed", "sluice")
    bars += of_writers(mixed[1], "postgresql")
    bars.append(Bar("16 writers, mixed: memory of the largest at the end", "at half time",
                    mixed + ("memory at the end",), mixed + ("memory at half time",), 1.25))
    bars.append(Bar("16 clients of the host's socket", "postgresql", ("commits", "16 writers", "sluice serve", "commits"),
                    ("commits", "16 writers", "postgresql", "commits"), 0.6, least=True))
    bars.append(Bar("16 clients of the HTTP API", "postgresql", ("commits", "16 writers", "sluice serve, HTTP", "commits"),
                    ("commits", "16 writers", "postgresql", "commits"), 0.5, least=True))
    bars += [Bar("%s over HTTP (%s)" % (case, client), "the graph's directory", ("api", case, client, "wall"),
                 ("api", case, "command, directory", "wall"), 1.3)
             for case in ("load of " + small, "Arrow scan of " + small) for client in ("command, URL", "curl")]
    bars += [Bar("hosted %s beside another tenant's idle uploads, slow scans and endless SQL: p99" % read, "a quiet host",
                 ("tenants", read, "sluice serve, beside a hog", "p99"), ("tenants", read, "sluice serve, quiet", "p99"), 5)
             for read in ("get", "scan", "sql")]
    bars.append(Bar("hosted commits beside 1,000 idle clients and 10,000 status requests a second", "a quiet host",
                    ("tenants", "mutate", "sluice serve, beside status requests", "commits"),
                    ("tenants", "mutate", "sluice serve, quiet", "commits"), 0.9, least=True))
    bars.append(Bar("status requests answered beside those commits", "",
                    ("tenants", "mutate", "sluice serve, beside status requests", "status requests"), None, 9900,
                    least=True, unit="/s"))
    rows = ("history", "%d rows" % (10 * depth))
    bars += [Bar("%s after %d small commits" % (what, 10 * depth), "the same rows, loaded",
                 rows + ("sluice, committed", what), rows + ("sluice, loaded", what), 2)
             for what in ("open", "get", "scan")]
    history = ("history", "%d commits" % depth, "sluice")
    turns = history[:2] + ("sluice, in turns",)
    bars.append(Bar("commit at depth %d" % depth, "depth 100", turns + ("commit at the end",), turns + ("commit at depth 100",), 1.1))

    def read(subject, measure):
        return ("reads", small, subject, measure)
    bars += [Bar("scan and sum of a float column", "duckdb, 1 thread", read("sluice", "scan"), read("duckdb", "scan, 1 thread"), 0.8),
             Bar("scan: bandwidth", "memory", read("sluice", "scan bandwidth"), ("limits", "memory", "machine", "read"), 0.5, least=True),
             Bar("point get by key, library", "lmdb", read("sluice", "point"), read("lmdb", "point"), 2),
             Bar("1-hop of 10,000 nodes, library", "kuzu, one query", read("sluice", "1-hop"), read("kuzu", "1-hop"), 0.2),
             Bar("2-hop of 1,000 nodes, library", "kuzu, one query", read("sluice", "2-hop"), read("kuzu", "2-hop"), 0.2),
             Bar("2-hop of 1,000 nodes, library", "lmdb", read("sluice", "2-hop"), read("lmdb", "2-hop"), 0.5),
             Bar("open at depth %d" % depth, "depth 100", history + ("open",), ("history", "100 commits", "sluice", "open"), 1.1),
             Bar("optimize of %d one-row commits" % commits, "lancedb", ("optimize", "%d commits" % commits, "sluice", "optimize"),
                 ("optimize", "%d commits" % commits, "lancedb", "optimize"), 0.2),
             Bar("optimize of %d fragments of edges" % fragments, "pylance", ("optimize", "%d fragments" % fragments, "sluice", "optimize"),
                 ("optimize", "%d fragments" % fragments, "pylance", "optimize"), 1),
             Bar("optimize of %d fragments of edges: bandwidth" % fragments, "a copy of the same files",
                 ("optimize", "%d fragments" % fragments, "sluice", "bandwidth"), ("optimize", "%d fragments" % fragments, "bare copy", "bandwidth"),
                 0.5, least=True),
             Bar("gate enter + leave, uncontended", "a robust shared mutex", ("gates", "1 process", "sluice", "enter + leave"),
                 ("gates", "1 process", "mutex", "enter + leave"), 5),
             Bar("kill -9 of a gate's holder to the next commit", "a file lock and a flush", ("gates", "2 processes", "sluice", "death to next commit"),
                 ("gates", "2 processes", "file lock", "death to next commit"), 10)]
    bars += [*of_queries("integer keys"), *of_queries("text keys"), *of_cypher(), *of_bolt(), *of_sorted()]
    largest = sizes[-1]
    bars.append(Bar("sluice get as a process, %s" % largest, "sluice version", ("command", largest, "sluice get", "wall"),
                    ("command", largest, "sluice version", "wall"), 2))
    return bars
