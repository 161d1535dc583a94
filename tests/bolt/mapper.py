"""neomodel creates, reads, updates, rolls back and deletes. Arguments: URL TOKEN."""

import datetime
import sys
import unittest

import neo4j
import neomodel as nm


class Knows(nm.StructuredRel):  # type: ignore[misc]
    since = nm.IntegerProperty()


class Person(nm.StructuredNode):  # type: ignore[misc]
    name = nm.StringProperty(unique_index=True, required=True)
    age = nm.IntegerProperty(index=True)
    seen = nm.DateTimeNeo4jFormatProperty()
    knows = nm.RelationshipTo("Person", "KNOWS", model=Knows)


def main(url: str, token: str) -> None:
    check, now = unittest.TestCase(), datetime.datetime(2026, 1, 31, 12, tzinfo=datetime.UTC)
    nm.db.set_connection(driver=neo4j.GraphDatabase.driver(url, auth=("neo4j", token), telemetry_disabled=True))
    for _ in range(2):
        nm.db.install_labels(Person)
    ann, bo = Person(name="Ann", age=30, seen=now).save(), Person(name="Bo", age=20).save()
    check.assertRaises(nm.UniqueProperty, Person(name="Ann").save)
    knows = ann.knows.connect(bo, {"since": 2020})
    knows.since = 2021
    knows.save()
    ann.age = 31
    ann.save()
    found = Person.nodes.get(name="Ann")
    check.assertEqual((found.age, found.seen, found.knows.relationship(bo).since), (31, now, 2021))
    check.assertEqual([one.name for one in found.knows.filter(age__lt=25)], ["Bo"])
    check.assertEqual([one.name for one in Person.nodes.order_by("-age")], ["Ann", "Bo"])
    check.assertEqual(Person.nodes.bulk_get_or_create({"name": "Bo"})[0].element_id, bo.element_id)
    check.assertEqual(Person.nodes.bulk_create_or_update({"name": "Bo", "age": 21})[0].age, 21)
    check.assertEqual(len(Person.nodes.traverse("knows").all()), 1)
    with check.assertRaises(ZeroDivisionError), nm.db.transaction:
        Person(name="Cy").save().knows.connect(ann)
        raise ZeroDivisionError
    with nm.db.transaction:
        ann.knows.disconnect(bo)
        bo.delete()
    check.assertEqual((len(Person.nodes), len(ann.knows)), (1, 0))
    nm.db.clear_neo4j_database(clear_constraints=True, clear_indexes=True)
    check.assertEqual((len(Person.nodes), nm.db.list_constraints(), nm.db.list_indexes()), (0, [], []))
    print("done")


if __name__ == "__main__":
    main(*sys.argv[1:])
