// Neo4j's JavaScript driver creates, reads, updates, rolls back, retries and deletes. Arguments: URL TOKEN.
const assert = require("node:assert/strict");
const neo4j = require("neo4j-driver");

async function main(url, token) {
  const driver = neo4j.driver(url, neo4j.auth.basic("neo4j", token), { telemetryDisabled: true, fetchSize: 3 });
  const value = async (text, parameters) => (await driver.executeQuery(text, parameters)).records[0].get(0);
  const { DateTime, Date, Duration, Time } = neo4j.types;
  const properties = {
    at: new DateTime(2026, 7, 1, 12, 0, 0, 5, 7200, "Europe/Rome"),
    day: new Date(1815, 12, 10),
    time: new Time(1, 2, 3, 4, -3600),
    took: new Duration(1, 2, 3, 4),
    big: neo4j.int("9007199254740993"),
    bytes: new Int8Array([-1, 0, 1]),
  };
  const made = await driver.executeQuery("CREATE (a:A $properties)<-[:R]-(:B {n: 1})", { properties });
  assert.equal(made.summary.counters.updates().nodesCreated, 2);
  const path = await value("MATCH p = (:A)--(:B) RETURN p");
  assert.deepEqual([path.start.labels, path.segments[0].relationship.endNodeElementId], [["A"], path.start.elementId]);
  for (const [name, given] of Object.entries(properties)) assert.equal(String(path.start.properties[name]), String(given));

  const session = driver.session();
  assert.equal((await session.run("UNWIND range(1, 10) AS i RETURN i")).records.length, 10);
  const discarded = session.beginTransaction();
  await discarded.run("MATCH (n) DETACH DELETE n");
  await discarded.rollback();
  const seen = [];
  await session.executeWrite(async (tx) => {
    const n = (await tx.run("MATCH (b:B) RETURN b.n")).records[0].get(0);
    if (seen.push(n.toNumber()) === 1) await driver.executeQuery("MATCH (b:B) SET b.n = 21");
    await tx.run("MATCH (b:B) SET b.n = 2 * $n", { n });
  });
  assert.deepEqual([seen, (await value("MATCH (b:B) RETURN b.n")).toNumber()], [[1, 21], 42]);
  await assert.rejects(session.run("RETURN"), { code: "Neo.ClientError.Statement.SyntaxError" });
  assert.equal((await session.run("MATCH (n) DETACH DELETE n")).summary.counters.updates().nodesDeleted, 2);
  await session.close();
  await driver.close();
  console.log("done");
}

main(...process.argv.slice(2));
