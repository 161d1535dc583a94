"""A social network in the shape of LDBC's Social Network Benchmark, from a seeded generator of our own: 8 node types,
18 edge types, sparse 64-bit keys, text of skewed length and words, and heavy-tailed degrees. It is not LDBC's data.

  social_graph.py FOLDER PERSONS    writes TYPE.csv for each type, and schema.json
"""

import csv
import itertools
import json
import os
import random
import sys
import time

SEED = 7
BEGIN, SPAN = 1262304000, 3 * 365 * 86400  # three years from 2010
NAMED = {"name": "string", "url": "string"}
WRITTEN = {"created": "timestamp", "ip": "string", "browser": "string", "content": "string", "length": "int64"}
# name: (rows per 100 persons, properties besides the key)
NODES = {
    "Person": (100, {"firstName": "string", "lastName": "string", "birthday": "date", "created": "timestamp",
                     "ip": "string", "browser": "string"}),
    "Forum": (900, {"title": "string", "created": "timestamp"}),
    "Post": (8000, WRITTEN),
    "Comment": (10000, WRITTEN),
    "Tag": (1000, NAMED),
    "TagClass": (5, NAMED),
    "Place": (100, NAMED),
    "Organisation": (500, NAMED),
}
SINCE = {"created": "timestamp"}
# name: (from, to, about the edges per source node, properties). With 1, every source has exactly one edge.
EDGES = {
    "knows": ("Person", "Person", 20, SINCE),
    "hasInterest": ("Person", "Tag", 23, {}),
    "livesIn": ("Person", "Place", 1, {}),
    "studyAt": ("Person", "Organisation", 1, {"since": "int64"}),
    "workAt": ("Person", "Organisation", 2, {"since": "int64"}),
    "likesPost": ("Person", "Post", 30, SINCE),
    "likesComment": ("Person", "Comment", 40, SINCE),
    "hasMember": ("Forum", "Person", 9, SINCE),
    "hasModerator": ("Forum", "Person", 1, {}),
    "postIn": ("Post", "Forum", 1, {}),
    "postBy": ("Post", "Person", 1, {}),
    "postTag": ("Post", "Tag", 1, {}),
    "postAt": ("Post", "Place", 1, {}),
    "commentBy": ("Comment", "Person", 1, {}),
    "commentTag": ("Comment", "Tag", 1, {}),
    "commentAt": ("Comment", "Place", 1, {}),
    "replyOf": ("Comment", "Post", 1, {}),
    "hasType": ("Tag", "TagClass", 1, {}),
}
SYLLABLES = ("an", "be", "cor", "da", "el", "fi", "gör", "ha", "is", "jo", "kel", "lu", "mar", "no", "or", "pé")


class Generator:
    def __init__(self):
        self.random = random.Random(SEED)
        self.words = ["".join(self.random.choices(SYLLABLES, k=1 + i.bit_length() // 4)) for i in range(20000)]
        self.zipf = list(itertools.accumulate(1 / rank for rank in range(1, len(self.words) + 1)))
        self.content = ""

    def text(self, words):
        return " ".join(self.random.choices(self.words, cum_weights=self.zipf, k=words))

    def value(self, name, kind):
        below = self.random.randrange
        if kind == "timestamp":
            return time.strftime("%Y-%m-%d %H:%M:%S", time.gmtime(BEGIN + below(SPAN)))
        if kind == "date":
            return time.strftime("%Y-%m-%d", time.gmtime(below(BEGIN // 2)))
        if kind == "int64":
            return len(self.content) if name == "length" else 1998 + below(15)
        if name == "content":
            self.content = self.text(min(400, int(5 * self.random.paretovariate(1.3)))).replace(" ", ", ", 1)
            return self.content
        if name == "ip":
            return ".".join(map(str, below(2**32).to_bytes(4, "big")))
        if name == "browser":
            return ("Firefox", "Firefox", "Chrome", "Chrome", "Safari", "Opera")[below(6)]
        return "http://example.org/" + self.text(1) if name == "url" else self.text(4 if name == "title" else 1)

    def row(self, properties):
        return [self.value(*pair) for pair in properties.items()]

    def popular(self, keys):
        """A tenth of the keys get nearly half of the choices."""
        return keys[int(len(keys) * self.random.random() ** 3)]


def write(folder, name, header, rows):
    with open(os.path.join(folder, name + ".csv"), "w", newline="", encoding="utf-8") as file:
        writer = csv.writer(file, lineterminator="\n")
        writer.writerow(header)
        writer.writerows(rows)


def main(folder, persons):
    made, keys = Generator(), {}
    for name, (share, properties) in NODES.items():
        keys[name] = made.random.sample(range(2**45), max(1, persons * share // 100))
        write(folder, name, ["id", *properties], ([key, *made.row(properties)] for key in sorted(keys[name])))
    for name, (source, target, each, properties) in EDGES.items():
        sources = keys[source] if each == 1 else [made.popular(keys[source]) for _ in range(each * len(keys[source]))]
        pairs = sorted({(key, made.popular(keys[target])) for key in sources})  # without parallel edges, as in LDBC
        write(folder, name, ["src", "dst", *properties], ([*pair, *made.row(properties)] for pair in pairs))
    schema = {
        "nodes": {name: {"key": "id", "properties": {"id": "int64", **kind[1]}} for name, kind in NODES.items()},
        "edges": {name: {"from": kind[0], "to": kind[1], "properties": kind[3]} for name, kind in EDGES.items()},
    }
    with open(os.path.join(folder, "schema.json"), "w") as file:
        json.dump(schema, file)


if __name__ == "__main__":
    main(sys.argv[1], int(sys.argv[2]))
