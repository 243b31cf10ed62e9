// old_client.cjs BROKERS TOPIC: sends numbers with kafka-node, which uses Produce 2, and prints each one that is acknowledged.
const kafka = require("kafka-node");

const [kafkaHost, topic] = process.argv.slice(2);
const client = new kafka.KafkaClient({ kafkaHost, clientId: "legacy-billing", requestTimeout: 2000 });
const producer = new kafka.Producer(client, { requireAcks: -1 });
let next = 0;

producer.on("error", () => {});
setInterval(() => {
  const number = String(next++);
  producer.send([{ topic, partition: 0, messages: number }], (error) => {
    if (error) client.refreshMetadata([topic], () => {});
    else console.log(number);
  });
}, 300);
