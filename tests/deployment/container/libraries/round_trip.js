// Sends its arguments through a container of Testcontainers, and prints what it reads back.
const { KafkaContainer } = require("@testcontainers/kafka");
const { Kafka } = require("kafkajs");

async function main(values) {
  const container = await new KafkaContainer("highwater:8.0.0").withKraft().start();
  const kafka = new Kafka({ brokers: [`${container.getHost()}:${container.getMappedPort(9093)}`] });
  const producer = kafka.producer();
  await producer.connect();
  await producer.send({ topic: "t", messages: values.map((value) => ({ value })) });
  await producer.disconnect();
  const consumer = kafka.consumer({ groupId: "g", maxWaitTimeInMs: 100 });
  await consumer.subscribe({ topic: "t", fromBeginning: true });
  let read = 0;
  await new Promise((resolve, reject) => {
    const eachMessage = async ({ message }) => {
      console.log(`read ${message.value}`);
      if (++read === values.length) resolve();
    };
    consumer.run({ eachMessage }).catch(reject);
  });
  await consumer.disconnect();
  await container.stop();
}

main(process.argv.slice(2));
