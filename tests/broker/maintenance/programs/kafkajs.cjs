// The applications of applications.py with kafkajs.
const { readFileSync } = require("node:fs");
const { createInterface } = require("node:readline");
const { setTimeout: sleep } = require("node:timers/promises");
const { Kafka } = require("kafkajs");

const [servers, authority, openMs, ...names] = process.argv.slice(2);
const kafka = new Kafka({
  brokers: servers.split(","),
  ssl: { ca: readFileSync(authority) },
  logCreator: () => ({ log }) => console.error(JSON.stringify(log)),
});
const report = (name, event, detail = "") => console.log(name, event, String(detail).replaceAll("\n", " "));
const input = createInterface({ input: process.stdin }).on("close", () => process.exit());
const PARTITIONS = 3;
const waiting = [];
input.on("line", (value) => {
  const key = value.split(" ", 1)[0];
  waiting.push({ key, value, partition: key % PARTITIONS });
});

async function withConnection(client, work) {
  try {
    await client.connect();
    await work(client);
  } finally {
    await client.disconnect();
  }
}

// Rejects when the consumer stops for good, or when `handle` fails.
const subscribe = (name, autoCommit, handle) =>
  withConnection(kafka.consumer({ groupId: name }), async (consumer) => {
    consumer.on(consumer.events.GROUP_JOIN, () => report(name, "assigned"));
    await consumer.subscribe({ topic: "feed", fromBeginning: true });
    await new Promise((_, reject) => {
      consumer.on(consumer.events.CRASH, ({ payload }) => payload.restart || reject(payload.error));
      let handled = Promise.resolve(); // after a failure, later batches are not handled
      const eachBatch = ({ batch }) => (handled = handled.then(() => handle(batch))).catch(reject);
      consumer.run({ autoCommit, eachBatch }).catch(reject);
    });
  });

const roles = {
  producer: (name) =>
    withConnection(kafka.producer({ idempotent: true }), async (producer) => {
      for (;;) {
        // Each call writes to all partitions, which is when kafkajs loses records if a leader moves.
        while (waiting.at(-1)?.partition !== PARTITIONS - 1) await new Promise((resolve) => input.once("line", resolve));
        const messages = waiting.splice(0, 600); // below message.max.bytes
        await producer.send({ topic: name, messages });
        for (const { key } of messages) report(name, "done", key);
      }
    }),
  group: (name) => subscribe(name, true, (batch) => batch.messages.forEach(({ key }) => report(name, "done", key))),
  copier: (name) =>
    withConnection(kafka.producer({ transactionalId: name, idempotent: true, maxInFlightRequests: 1 }), (producer) =>
      subscribe(name, false, async (batch) => {
        const transaction = await producer.transaction();
        await transaction.send({ topic: name, messages: batch.messages.map(({ key, value }) => ({ key, value })) });
        const partitions = [{ partition: batch.partition, offset: String(Number(batch.lastOffset()) + 1) }];
        await transaction.sendOffsets({ consumerGroupId: name, topics: [{ topic: batch.topic, partitions }] });
        await sleep(Number(openMs));
        await transaction.commit();
        for (const { key } of batch.messages) report(name, "done", key);
      }),
    ),
};

names.forEach(async (name) => {
  for (;;) {
    await roles[name.split("-").pop()](name).catch((error) => report(name, "error", error));
    await sleep(1000);
  }
});
