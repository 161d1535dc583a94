"""The grammar of input files: tables in directories, edge lists and the formats of other graph tools."""

import csv
import io
import json
from xml.sax.saxutils import escape

from releases.statements import IDS, Values

ENDPOINTS = [("from", "to"), ("src", "dst"), ("source", "target"), ("Source", "Target"), ("start_id", "end_id"),
             ("node1", "node2")]


class Inputs(Values):
    """Each method that makes files returns their texts by name."""

    def table(self, name, rows):
        """The rows in the format of the file's name."""
        if ".csv" not in name and ".tsv" not in name:
            return "".join(json.dumps(row, ensure_ascii=False) + "\n" for row in rows)
        text = io.StringIO()
        writer = csv.writer(text, delimiter="\t" if ".tsv" in name else ",", lineterminator=self.pick("\n", "\r\n"))
        writer.writerows([list(rows[0]), *(row.values() for row in rows)])
        return self.maybe(0.1, "\ufeff") + text.getvalue()

    def extension(self):
        return self.pick(".csv", ".csv", ".csv", ".tsv", ".jsonl", ".jsonl", ".parquet", ".arrow")

    def parts(self, stem, rows):
        """The rows spread over files, as exports and the rotation of logs leave them, with the files found beside."""
        extension = self.extension()
        compressions = [""] if extension in (".parquet", ".arrow") else ["", "", ".gz", ".gz", ".zst"]
        numbers = self.pick([""], ["", "-1"], ["", ".1", ".2"], ["_0", "_1", "_2"], ["-2019-01-01", "-2019-01-02"])
        names = list(dict.fromkeys(
            stem + self.pick(*numbers) + extension + self.pick(*compressions) for _ in range(self.pick(1, 2, 3, 3))))
        names = names[:len(rows)]
        files = {name: self.table(name, rows[number::len(names)]) for number, name in enumerate(names)}
        if self.chance(0.12) and len(compressions) > 1 and names[0].endswith(extension):
            files.setdefault(names[0] + self.pick(".gz", ".gz", "~", ".bak"), files[names[0]])
        if self.chance(0.2):
            files[self.pick("_SUCCESS", ".hidden", "README.md")] = "Nothing to load.\n"
        return files

    def pairs(self, keys, most=10):
        return sorted({(self.pick(*keys), self.pick(*keys)) for _ in range(self.random.randint(3, most))})

    def edges(self, keys, endpoints=("from", "to")):
        return [dict(zip(endpoints, pair), w=self.pick(1, 2, 3)) for pair in self.pairs(keys)]

    def graph_files(self):
        return self.pick(self.edge_list, self.edge_list, self.edge_list, self.pajek, self.pajek, self.graphml, self.gml,
                         self.gexf, self.node_link)

    def keys(self):
        return list(range(1, self.random.randint(4, 7)))

    def edge_list(self):
        keys = self.pick(self.keys(), [f"n{key}" for key in self.keys()])
        endpoints, other = self.random.sample(ENDPOINTS, 2)
        rows = self.edges(keys, endpoints)
        if self.chance(0.4):  # a second pair of columns, such as a period or the previous stops
            values = self.pick(keys, keys, range(2001, 2019))
            rows = [row | {name: self.pick(*values) for name in other} for row in rows]
        name = self.pick("edges", "links", "knows") + self.pick(".csv", ".csv", ".tsv", ".csv.gz", ".jsonl")
        files = {name: self.table(name, rows)}
        if self.chance(0.6):
            files["nodes.csv"] = self.table(".csv", [{"id": key, "name": self.prose(2)} for key in keys])
        return files

    def pajek(self):
        keys = self.keys()
        positioned, shaped, weighted = self.chance(0.6), self.chance(0.4), self.pick(0, 1, 1, 0.5)
        parameters = self.maybe(0.7, lambda: self.some(["ic", "bc", "x_fact", "lc"], 2), [])
        color = self.pick(lambda: lambda: self.pick("Red", "Blue"), lambda: lambda: self.pick("1 0 0", "0.5 0.5 1"))
        lines = [self.pick("*Vertices", "*vertices") + f" {len(keys)}"]
        for key in keys:
            position = f" 0.{key} 0.5{self.maybe(0.5, ' 0.5')}" if positioned else ""
            values = "".join(f" {name} {2 if name == 'x_fact' else color()}" for name in parameters)
            lines.append(f'{key} "{self.person(key)["name"]}"{position}{" box" if shaped else ""}{values}')
        for section in self.some(["*Arcs", "*Edges", "*Arcslist"], 2):
            lines.append(section)
            for source, target in self.pairs(keys, 5):
                weight = self.maybe(weighted, lambda: f" {self.pick(1, 2, 3)}") if section != "*Arcslist" else ""
                lines.append(f"{source} {target}{weight}")
        return {"network.net": "\n".join(lines) + "\n"}

    def attributes(self, key, names):
        return {name: value for name, value in self.person(key).items() if name in names and value is not None}

    def graphml(self):
        keys, types = self.keys(), {"name": "string", "age": self.pick("int", "long"), "score": "double"}
        names = self.some(list(types), 3)
        lines = ['<?xml version="1.0" encoding="UTF-8"?>', '<graphml xmlns="http://graphml.graphdrawing.org/xmlns">']
        lines += [f'<key id="{name}" for="node" attr.name="{name}" attr.type="{types[name]}">'
                  f'{self.maybe(0.3, "<default>7</default>")}</key>' for name in names]
        lines += ['<key id="w" for="edge" attr.name="weight" attr.type="double"/>',
                  f'<graph edgedefault="{self.pick("directed", "undirected")}">']
        for key in keys:
            data = (f'<data key="{name}">{escape(str(value))}</data>'
                    for name, value in self.attributes(key, names).items())
            lines.append(f'<node id="n{key}">{"".join(data)}</node>')
        for source, target in self.pairs(keys):
            weight = self.maybe(0.7, '<data key="w">1.5</data>')
            lines.append(f'<edge source="n{source}" target="n{target}">{weight}</edge>')
        return {"network.graphml" + self.maybe(0.2, ".gz"): "\n".join([*lines, "</graph></graphml>\n"])}

    def gml(self):
        keys, names = self.keys(), self.some(["age", "score"], 2)
        lines = [f"graph [ directed {self.pick(0, 1)}"]
        for key in keys:
            values = " ".join(f"{name} {value}" for name, value in self.attributes(key, names).items())
            lines.append(f'node [ id {key} label "v{key}" {values} ]')
        lines += [f"edge [ source {source} target {target}{self.maybe(0.5, ' value 2')} ]"
                  for source, target in self.pairs(keys)]
        return {"network.gml": "\n".join([*lines, "]\n"])}

    def gexf(self):
        keys, weighted = self.keys(), self.pick(0, 1, 1, 0.5)
        nodes = "".join(f'<node id="{key}" label="v{key}"/>\n' for key in keys)
        edges = "".join(f'<edge id="{number}" source="{source}" target="{target}"'
                        + self.maybe(weighted, ' weight="2.5"') + "/>\n"
                        for number, (source, target) in enumerate(self.pairs(keys)))
        return {"network.gexf": f'<gexf xmlns="http://gexf.net/1.3" version="1.3">\n<graph defaultedgetype="'
                                f'{self.pick("directed", "undirected")}">\n<nodes>{nodes}</nodes>\n'
                                f"<edges>{edges}</edges>\n</graph></gexf>\n"}

    def node_link(self):
        keys = self.some(IDS, 6)
        document = {"directed": True, "nodes": [self.person(key) for key in keys],
                    self.pick("links", "edges"): self.edges(keys, ("source", "target"))}
        return {"network.json": json.dumps(document)}
