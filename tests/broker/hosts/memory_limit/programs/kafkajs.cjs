// The applications of library_host.py with kafkajs.
const { readFileSync } = require("node:fs");
const { createInterface } = require("node:readline");
const { setTimeout: sleep } = require("node:timers/promises");
const { Kafka, Partitioners, logLevel } = require("kafkajs");
const Connection = require("kafkajs/src/network/connection");

const [servers, file] = process.argv.slice(2);
const entries = readFileSync(file, "utf8").split("\x1e");
const kafka = new Kafka({ brokers: servers.split(","), logLevel: logLevel.WARN, logCreator: () => ({ log }) => console.error(JSON.stringify(log)) });
const report = (event, name, details) => console.log(event, name, details.join(" ").replaceAll("\n", " "));

// kafkajs 2.2.4 keeps the received part of a response when its connection ends, and takes all later responses of that broker for the rest.
// Each case is reported and the part discarded, so that a consumer that hangs for another reason still fails the run.
const connect = Connection.prototype.connect;
Connection.prototype.connect = function () {
  if (!this.isConnected() && this.bytesBuffered > 0) {
    report("error", "connection", ["kept part of a response across a reconnect"]);
    Object.assign(this, { chunks: [], bytesBuffered: 0, bytesNeeded: 4 });
  }
  return connect.call(this);
};

async function withConnection(client, work) {
  try {
    await client.connect();
    await work(client);
  } finally {
    await client.disconnect();
  }
}

const consume = (name, topic, groupId) =>
  withConnection(kafka.consumer({ groupId }), async (consumer) => {
    await consumer.subscribe({ topic, fromBeginning: true });
    await new Promise((_, reject) => {
      consumer.on(consumer.events.CRASH, ({ payload }) => payload.restart || reject(payload.error));
      consumer.run({ eachBatch: async ({ batch }) => report("read", name, batch.messages.map(({ key }) => key).filter(Boolean)) }).catch(reject);
    });
  });

// The default partitioner, which also notes its choice in the message.
function notingPartitioner() {
  const choose = Partitioners.DefaultPartitioner();
  return (question) => (question.message.chosen = choose(question));
}

const write = (name, topic, isTransactional, orders) =>
  withConnection(
    kafka.producer({ createPartitioner: notingPartitioner, ...(isTransactional && { transactionalId: name, idempotent: true, maxInFlightRequests: 1 }) }),
    async (producer) => {
      for (;;) {
        while (orders.waiting.length === 0) await new Promise((resolve) => (orders.wake = resolve));
        const [action, keys] = orders.waiting.shift();
        try {
          const messages = keys.map((key) => ({ key, value: entries[key % entries.length] }));
          const sender = isTransactional ? await producer.transaction() : producer;
          const responses = await sender.send({ topic, messages });
          if (isTransactional) await sender[action]();
          for (const { key, chosen } of messages) {
            const isAcknowledged = responses.some(({ partition }) => partition === chosen);
            report(action === "abort" ? "aborted" : isAcknowledged ? "written" : "skipped", name, [key]);
          }
        } catch (error) {
          report("failed", name, keys);
          throw error;
        }
      }
    },
  );

async function supervise(role, name, [topic, group], orders) {
  for (;;) {
    const work = role === "consumer" ? consume(name, topic, group) : write(name, topic, role === "transactor", orders);
    await work.catch((error) => report("error", name, [error]));
    await sleep(1000);
  }
}

const queues = new Map();
createInterface({ input: process.stdin })
  .on("close", () => process.exit())
  .on("line", (line) => {
    const [verb, name, ...rest] = line.split(" ");
    const orders = queues.get(name);
    if (orders) {
      orders.waiting.push([verb, rest]);
      orders.wake?.();
    } else {
      queues.set(name, { waiting: [] });
      supervise(verb, name, rest, queues.get(name));
    }
  });
