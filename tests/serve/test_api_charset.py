"""The charset of an uploaded input is its encoding."""

import unittest

from gateway import ApiTest


def multipart(*parts: tuple[str, bytes]) -> bytes:
    head = '--cut\r\nContent-Disposition: form-data; name="P"; filename="{}.csv"\r\nContent-Type: {}\r\n\r\n'
    bodies = (head.format(i, kind).encode() + text + b"\r\n" for i, (kind, text) in enumerate(parts))
    return b"".join(bodies) + b"--cut--\r\n"


class Charset(ApiTest):
    def test_a_charset_is_followed_or_refused(self) -> None:
        self.host("G")
        latin = "text/csv; charset=ISO-8859-1"
        form = {"Content-Type": "multipart/form-data; boundary=cut"}
        self.assertEqual(self.ask("POST", "load", b"id,v\n1,\xc3\xa9\n", {"Content-Type": latin}, type="P").status, 400)
        self.ok("POST", "load", b"id,v\n1,\xc3\xa9\n", {"Content-Type": latin}, type="P", encoding="P=utf-8")
        self.ok("POST", "load", b"id,v\n2,\x80\n", {"Content-Type": 'text/csv;CHARSET="cp1252"'}, type="P")
        self.ok("POST", "load", b"id,v\n3,\x80\n", {"Content-Type": latin}, type="P", encoding="cp1252")
        self.ok("POST", "load", multipart((latin, b"id,v\n4,\xe9\n")), form)
        mixed = multipart((latin, b"id,v\n5,\xe9\n"), ("text/csv", b"id,v\n6,\xc3\xa9\n"))
        self.assertEqual(self.ask("POST", "load", mixed, form).status, 415)
        unknown = {"Content-Type": "text/csv; charset=none"}
        self.assertEqual(self.ask("POST", "load", b"id,v\n7,a\n", unknown, type="P").status, 400)
        found = self.ok("GET", "scan", headers={"Accept": "application/x-ndjson"}, type="P", order_by="key").lines
        self.assertEqual([row["v"] for row in found], ["\u00e9", "\u20ac", "\u20ac", "\u00e9"])

    def test_a_mutation_is_decoded_by_its_byte_order_mark(self) -> None:
        self.host("G")
        change = '{"op": "insert", "node": "P", "set": {"id": 1, "v": "\u00e9"}}\n'
        self.ok("POST", "mutate", change.encode("utf-16"), {"Content-Type": "application/x-ndjson"})
        found = self.ok("GET", "scan", headers={"Accept": "application/x-ndjson"}, type="P").lines
        self.assertEqual([row["v"] for row in found], ["\u00e9"])

    def test_arrays_and_statements_are_decoded_by_their_byte_order_mark(self) -> None:
        self.host("G")
        json = {"Content-Type": "application/json"}
        form = {"Content-Type": "multipart/form-data; boundary=cut"}
        for codec in "utf-8", "utf-16-le", "utf-16-be", "utf-32-be":
            def marked(text: str, codec: str = codec) -> bytes:
                return ("\ufeff" + text).encode(codec)

            create = "CREATE (:P {id: 5, v: '\u00e9'})"
            rows = [marked(f'[{{"id": {key},\n"v": "\u00e9"}}]') for key in (1, 2, 3)]
            parts = multipart(("application/json", rows[1]), ("application/json", rows[2])).replace(b".csv", b".jsonl")
            self.ok("POST", "load", rows[0], json, type="P")
            self.ok("POST", "load", parts, form)
            self.ok("POST", "mutate", marked('[{"op": "insert", "node": "P", "set": {"id": 4, "v": "\u00e9"}}]'), json)
            self.ok("POST", "query", marked(create), {"Content-Type": "text/plain"})
            for key, spaces in (6, 0), (7, 300_000):
                statement = create.replace("5", "$id") + " " * spaces
                self.ok("POST", "query", marked(f'{{"query": "{statement}", "params": {{"id": {key}}}}}'), json)
            found = self.ok("GET", "scan", headers={"Accept": "application/x-ndjson"}, type="P").lines
            self.assertEqual([row["v"] for row in found], ["\u00e9"] * 7, codec)
            self.ok("POST", "query", b"MATCH (p:P) DELETE p", {"Content-Type": "text/plain"})
        self.assertEqual(self.ask("POST", "query", "RETURN 1".encode("utf-16")[:-1], json).status, 400)

    def test_the_parameter_names_one_of_several_parts(self) -> None:
        self.host("G")
        form = {"Content-Type": "multipart/form-data; boundary=cut"}
        parts = multipart(("text/csv", b"id,v\n1,\xe9\n"), ("text/csv", b"id,v\n2,\xc3\xa9\n"))
        self.ok("POST", "load", parts, form, encoding="data/0.csv=latin1")  # the client's path of that part
        found = self.ok("GET", "scan", headers={"Accept": "application/x-ndjson"}, type="P").lines
        self.assertEqual([row["v"] for row in found], ["\u00e9", "\u00e9"])


if __name__ == "__main__":
    unittest.main()
