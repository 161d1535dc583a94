"""The grammar of openCypher statements, over people, documents and events.

Every statement has one right result: a LIMIT follows a total order, and a write to a row reads no other written row.
"""

import json

WORDS = ("meeting disk error refund pizza best new york valid report wing flutter running tests über café note "
         "10 30 5").split()
NAMES = ["Ann", "Bo", "Cy", "Di", "Ed", "Flo", "Gus", "Hal", "Éva", "O'Neil", "Li Na", "Jo, Jr."]
CITIES = ["Oslo", "Lima", "São Paulo"]
IDS = range(1, 13)


def literal(value):
    if isinstance(value, dict):
        return "{" + ", ".join(f"{name}: {literal(member)}" for name, member in value.items()) + "}"
    if isinstance(value, list):
        return "[" + ", ".join(map(literal, value)) + "]"
    return json.dumps(value, ensure_ascii=False)


class Values:
    """Random choices, and the values that all parts of the grammar share."""

    def __init__(self, random):
        self.random = random

    def pick(self, *choices):
        """One of the choices. If it is a function, its result."""
        choice = self.random.choice(choices)
        return choice() if callable(choice) else choice

    def chance(self, probability):
        return self.random.random() < probability

    def maybe(self, probability, choice, otherwise=""):
        return self.pick(choice) if self.chance(probability) else otherwise

    def some(self, choices, most):
        return self.random.sample(choices, self.random.randint(1, min(most, len(choices))))

    def several(self, make, most):
        return [make() for _ in range(self.random.randint(1, most))]

    def id(self):
        return self.random.choice(IDS)

    def vector(self):
        return [self.random.randint(1, 64) / 8 for _ in range(3)]

    def prose(self, most=6):
        """Words with the punctuation that people type."""
        forms = ["{} "] * 10 + ["{}: ", "{}:", "{}? ", "{}, ", "{}. ", "{}! ", "{}-", "({}) ", "{}/", "{}'s "]
        words = self.several(lambda: self.pick(*forms).format(self.pick(*WORDS)), most)
        text = "".join(words).rstrip(" -/")
        return text.capitalize() if self.chance(0.3) else text

    def search_text(self):
        return self.pick(*[lambda: self.prose(3)] * 6, lambda: f'"{self.pick(*WORDS)} {self.pick(*WORDS)}"',
                         lambda: f"{self.pick(*WORDS)} {self.pick('AND ', 'OR ', 'NOT ', '-')}{self.pick(*WORDS)}")

    def person(self, key):
        return {"id": key, "name": NAMES[(key - 1) % 12] + ("" if key in IDS else str(key)),
                "age": self.pick(20, 30, 30, 41, None), "score": self.pick(0.5, 1.25, 7.1, -3.0),
                "city": self.pick(*CITIES, None)}

    def document(self, key):
        return {"id": key, "title": self.prose(3), "body": self.prose(9), "v": self.vector()}

    def row(self, label, key):
        return self.person(key) if label == "Person" else self.document(key)


class Statements(Values):
    def __init__(self, random, version):
        super().__init__(random)
        self.version = version
        self.last_id = max(IDS)

    def new_id(self):
        self.last_id += 1
        return self.last_id

    def number(self, depth=2):
        simple = "p.age", "p.id", lambda: str(self.random.randint(0, 40))
        if depth == 0:
            return self.pick(*simple)
        return self.pick(
            *simple, *simple, lambda: f"size({self.text(depth - 1)})", "COUNT { (p)-[:KNOWS]->() }",
            lambda: f"({self.number(depth - 1)} {self.pick('+', '-', '*')} {self.number(depth - 1)})",
            lambda: f"{self.number(depth - 1)} {self.pick('%', '/')} {self.pick(2, 3)}",
            lambda: f"coalesce({self.number(depth - 1)}, 0)", "toInteger(p.score)",
            lambda: f"CASE WHEN {self.condition(depth - 1)} THEN {self.number(0)} ELSE {self.number(0)} END")

    def text(self, depth=2):
        simple = "p.name", "p.city", lambda: literal(self.pick(*CITIES, *NAMES))
        if depth == 0:
            return self.pick(*simple)
        return self.pick(
            *simple, *simple, lambda: f"{self.pick('toUpper', 'toLower', 'trim', 'reverse')}({self.text(depth - 1)})",
            lambda: f"({self.text(depth - 1)} + {self.text(0)})", lambda: f"toString({self.number(depth - 1)})",
            lambda: f"substring({self.text(depth - 1)}, 1, 2)")

    def condition(self, depth=2):
        simple = (
            lambda: f"{self.number(0)} {self.pick('=', '<>', '<', '>=', '>')} {self.number(depth and depth - 1)}",
            lambda: f"p.id IN {self.some(IDS, 5)}", lambda: f"p.score {self.pick('=', '<', '>=')} {self.pick(7.1, 1)}",
            lambda: f"{self.text(0)} {self.pick('=', '<', 'STARTS WITH', 'CONTAINS')} {self.text(0)}",
            lambda: f"p.{self.pick('age', 'city')} IS {self.maybe(0.5, 'NOT ')}NULL",
            lambda: "p.name =~ " + literal(self.pick("[A-D].*", "(?i).*a.*", r"\w+", r"\p{Alpha}+")))
        if depth == 0:
            return self.pick(*simple)
        return self.pick(*simple, lambda: f"NOT ({self.condition(depth - 1)})", "EXISTS { (p)-[:KNOWS]-() }",
                         lambda: f"({self.condition(depth - 1)} {self.pick('AND', 'OR')} {self.condition(depth - 1)})")

    def value(self):
        return self.pick(self.number, self.text, "p.id", "p.name", "p.score", "p.age")

    def people(self):
        """Binds p, once for each person."""
        return self.pick("MATCH (p:Person)", lambda: f"MATCH (p:Person) WHERE {self.condition()}",
                         lambda: f"MATCH (p:Person {{id: {self.id()}}})")

    def pattern(self):
        """Binds p and q."""
        left, right = self.pick(("-", "->"), ("<-", "-"), ("-", "-"))
        hop = f"{left}[:KNOWS{self.pick('', '', '*1..2', '*2')}]{right}(q:Person)"
        return self.pick(lambda: f"MATCH (p:Person){hop}" + self.maybe(0.5, lambda: f" WHERE {self.condition()}"),
                         lambda: f"{self.people()} {self.maybe(0.5, 'OPTIONAL ')}MATCH (p){hop}")

    def read(self):
        """A statement, and whether the order of its rows is defined."""
        return self.pick(self.sorted_read, self.sorted_read, lambda: (self.unsorted_read(), False))

    def sorted_read(self):
        source, extra = self.pick((self.people(), []), (self.people(), []), (self.pattern(), ["q.id"]))
        values = self.several(self.value, 2) + extra
        columns = ", ".join(f"{value} AS c{number}" for number, value in enumerate(values))
        if self.chance(0.6):
            key = self.pick("p.age", "p.city", "p.score", self.value)
            return f"{source} RETURN p.id, {columns} ORDER BY {key}{self.maybe(0.3, ' DESC')}", False
        order = ", ".join(f"c{number}{self.maybe(0.3, ' DESC')}" for number in range(len(values)))
        return (f"{source} RETURN {self.maybe(0.3, 'DISTINCT ')}{columns} ORDER BY {order}"
                f"{self.maybe(0.2, ' SKIP 1')}{self.maybe(0.5, ' LIMIT 3')}"), True

    def unsorted_read(self):
        aggregate = self.pick("count(*)", "count(DISTINCT p.city)", "sum(p.score)", "avg(p.age)", "min(p.name)")
        returned = self.pick("p", "properties(p)", "p {.id, .city}", self.value, "p.city, " + aggregate, aggregate)
        return self.pick(
            *[lambda: f"{self.pick(self.people, self.pattern)} RETURN {returned}"] * 4,
            lambda: f"MATCH (p:Person {{id: {self.id()}}})-[:KNOWS]->{{1,2}}(q) RETURN q.id",
            lambda: f"{self.people()} RETURN p.age IS :: INTEGER, apoc.text.join([p.name, 'x'], '-')",
            lambda: f"{self.pattern()} WITH p, q ORDER BY q.id RETURN p.id, collect(q.id) AS known",
            lambda: f"{self.people()} RETURN p.id AS id UNION{self.maybe(0.5, ' ALL')} MATCH (d:Doc) RETURN d.id AS id",
            lambda: f"MATCH (p:Person {{id: {self.id()}}}), (q:Person) WHERE p <> q "
                    "MATCH path = shortestPath((p)-[:KNOWS*]-(q)) RETURN q.id, length(path)",
            "MATCH (p)-[r:KNOWS]->(q) RETURN p.id, r, q.id", "MATCH (e:Event) RETURN e.id, e.at IS NULL")

    def search(self):
        words = literal(self.search_text())
        return self.pick(
            *[f"CALL db.index.fulltext.queryNodes('words', {words}) YIELD node RETURN node.id"] * 4,
            f"CALL sluice.search('Doc', {{text: {words}, limit: 100}}) YIELD node, score RETURN node.id, score",
            f"CALL db.index.vector.queryNodes('meaning', 3, {self.vector()}) YIELD node, score "
            "RETURN node.id, round(score * 10000)")

    def assignments(self):
        choices = [lambda: f"p.age = {self.number(1)}", lambda: f"p.city = {self.text(1)}",
                   lambda: f"p.score = {self.pick('p.score + 1', 'p.age * 0.5', '2.5')}",
                   lambda: f"p += {literal({'city': self.pick(*CITIES)})}"]
        return ", ".join(make() for make in self.some(choices, self.pick(1, 1, 2)))

    def returned(self, variable):
        return self.pick("", "", f" RETURN {variable}", f" RETURN {variable}.id", " RETURN count(*)")

    def create(self, label):
        key = self.id() if self.chance(0.1) else self.new_id()
        return f"CREATE (n:{label} {literal(self.row(label, key))})" + self.returned("n")

    def create_all(self, label, keys):
        rows = [self.row(label, key) for key in keys]
        return f"UNWIND {literal(rows)} AS row " + self.pick(
            f"CREATE (n:{label}) SET n = row", f"MERGE (n:{label} {{id: row.id}}) SET n += row")

    def connect_all(self, pairs):
        return (f"UNWIND {pairs} AS pair MATCH (p:Person {{id: pair[0]}}), (q:Person {{id: pair[1]}}) "
                f"{self.pick('CREATE', 'MERGE')} (p)-[:KNOWS {{w: {self.pick(1, 2, 'pair[0]')}}}]->(q)")

    def event(self):
        clock = self.pick("datetime()", "datetime()", "datetime('2011-02-03T04:05:06Z')")
        return self.pick(f"CREATE (e:Event {{id: {self.new_id()}, at: {clock}}})",
                         f"MERGE (e:Event {{id: {self.id()}}}) ON CREATE SET e.at = {clock}") + self.returned("e")

    def merge(self):
        key = self.pick(self.id, self.new_id, 100, 101)
        return (f"MERGE (p:Person {{id: {key}}}) ON CREATE SET p += {literal(self.person(key))}"
                + self.maybe(0.6, lambda: f" ON MATCH SET {self.assignments()}") + self.returned("p"))

    def update(self):
        return f"{self.people()} SET {self.assignments()}{self.returned('p')}"

    def rename(self):
        return f"MATCH (p:Person {{id: {self.id()}}}) SET p.name = {literal(self.pick(*NAMES, 'Zed'))}"

    def exchange_of_names(self):
        first, second = self.random.sample(IDS, 2)
        return [f"MATCH (p:Person {{id: {key}}}) SET p.name = {literal(self.person(other)['name'])}"
                for key, other in ((first, second), (second, first))]

    def write(self):
        return self.pick(
            lambda: self.create("Person"), lambda: self.create("Doc"), self.event, self.event, self.merge, self.merge,
            self.update, self.update, self.update, self.rename, lambda: self.connect_all([[self.id(), self.id()]]),
            lambda: f"{self.people()} REMOVE p.{self.pick('age', 'city')}",
            lambda: f"MATCH (p:Person {{id: {self.id()}}}) {self.maybe(0.7, 'DETACH ')}DELETE p",
            lambda: f"MATCH (:Person {{id: {self.id()}}})-[r:KNOWS]->() {self.pick('DELETE r', 'SET r.w = r.w + 1')}",
            lambda: f"MATCH (d:Doc {{id: {self.id()}}}) SET d.body = {literal(self.prose())}, d.v = {self.vector()}")

    def open_write(self):
        """A write that extends the schema of an open graph."""
        return f"{self.people()} " + self.pick(
            "SET p:Staff", "REMOVE p:Staff", lambda: f"SET p.tag = {literal(self.pick(1, 'a', 2.5, True, [1, 2]))}",
            lambda: f"SET p.seen = {self.pick('timestamp()', 'date()', 'datetime()')}",
            lambda: f"MATCH (d:Doc {{id: {self.id()}}}) MERGE (p)-[:WROTE]->(d)")

    def constraint(self):
        label, name = self.pick(("Person", "id"), ("Person", "name"), ("Doc", "id"), ("Event", "id"))
        return f"CREATE CONSTRAINT IF NOT EXISTS FOR (n:{label}) REQUIRE n.{name} IS UNIQUE"

    def text_index(self):
        properties = self.pick("d.title, d.body", "d.body")
        return f"CREATE FULLTEXT INDEX words IF NOT EXISTS FOR (d:Doc) ON EACH [{properties}]"

    def vector_index(self):
        return ("CREATE VECTOR INDEX meaning IF NOT EXISTS FOR (d:Doc) ON d.v OPTIONS {indexConfig: "
                f"{{`vector.dimensions`: 3, `vector.similarity_function`: '{self.pick('cosine', 'euclidean')}'}}}}")

    def schema_change(self):
        name = self.pick("age", "city", "score")
        return self.pick(self.constraint, self.text_index, self.vector_index, f"DROP INDEX by_{name} IF EXISTS",
                         *[f"CREATE INDEX by_{name} IF NOT EXISTS FOR (p:Person) ON (p.{name})"] * 2)
