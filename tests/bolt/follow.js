// Neo4j's JavaScript driver writes each key that it reads from standard input, and prints the host. Arguments: PORT TOKEN.
const readline = require("node:readline");
const neo4j = require("neo4j-driver");

async function main(port, token) {
  const driver = neo4j.driver(`neo4j://127.0.0.1:${port}`, neo4j.auth.basic("G", token), { telemetryDisabled: true });
  for await (const key of readline.createInterface({ input: process.stdin })) {
    const config = { database: "G", transactionConfig: { metadata: { sluice_op_id: key } } };
    const { summary } = await driver.executeQuery("CREATE (:P {id: toInteger($key)})", { key }, config);
    console.log(summary.server.address);
  }
  await driver.close();
}

main(...process.argv.slice(2));
