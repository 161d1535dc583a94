// Neo4j's JavaScript driver writes through a relay that drops the reply to each first COMMIT. Arguments: PORT TOKEN.
const assert = require("node:assert/strict");
const { once } = require("node:events");
const net = require("node:net");
const neo4j = require("neo4j-driver");

const COMMIT = Buffer.from([0, 2, 0xb0, 0x12, 0, 0]);

async function main(port, token) {
  let commits = 0;
  const relay = net.createServer((client) => {
    const host = net.connect(Number(port), "127.0.0.1");
    let drops = false;
    client.on("data", (bytes) => {
      drops = bytes.includes(COMMIT) && ++commits % 2 === 1;
      host.write(bytes);
    });
    host.on("data", (bytes) => (drops ? client.destroy() : client.write(bytes)));
    client.on("close", () => host.destroy());
  });
  await once(relay.listen(0, "127.0.0.1"), "listening");
  const url = `bolt://127.0.0.1:${relay.address().port}`;
  const driver = neo4j.driver(url, neo4j.auth.basic("neo4j", token), { telemetryDisabled: true });
  const transactionConfig = { metadata: { sluice_op_id: "payment-17" } };
  const made = await driver.executeQuery("CREATE (p:Pay {u: randomUUID()}) RETURN p.u", {}, { transactionConfig });
  assert.equal(commits, 2);
  console.log(made.records[0].get(0));
  await driver.close();
  relay.close();
}

main(...process.argv.slice(2));
