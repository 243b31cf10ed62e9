// Two producers and two consumers with kafkajs, which always behave well. They end with their standard input.
const { readFileSync } = require("node:fs");
const { setTimeout: sleep } = require("node:timers/promises");
const { Kafka, Partitioners, logLevel } = require("kafkajs");

const [servers, corpus, topic, ...ids] = process.argv.slice(2);
const records = readFileSync(corpus, "utf8").split("\x1e").slice(0, -1);
const client = (clientId) => new Kafka({ clientId, brokers: servers.split(","), logLevel: logLevel.NOTHING });
process.stdin.on("end", () => process.exit()).resume();

async function write(id) {
  const producer = client(id).producer({ createPartitioner: Partitioners.DefaultPartitioner });
  await producer.connect();
  for (;;) {
    const [key, value] = records[Math.floor(Math.random() * records.length)].split("\x1f");
    await producer.send({ topic, messages: [{ key, value }] }).catch((error) => console.error(id, error.message));
    await sleep(500);
  }
}

async function read(id) {
  const consumer = client(id).consumer({ groupId: "website" });
  await consumer.subscribe({ topic });
  await consumer.run({ eachMessage: async () => {} });
}

ids.forEach((id, index) => (index % 2 ? read(id) : write(id)));
