// Confluent's JavaScript serializers, for round_trips.py.
import { Buffer } from "node:buffer";
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import process from "node:process";

// Both packages must load the same copy of the Protobuf runtime.
const require = createRequire(import.meta.url);
const confluent = require("@confluentinc/schemaregistry");
const protobuf = require("@bufbuild/protobuf");
const { FileDescriptorSetSchema } = require("@bufbuild/protobuf/wkt");

const [action, url, schemaType, topic, extension, reference] = process.argv.slice(2);
const client = new confluent.SchemaRegistryClient({ baseURLs: [url] });
const prefix = { AVRO: "Avro", JSON: "Json", PROTOBUF: "Protobuf" }[schemaType];
const files = protobuf.createFileRegistry(protobuf.fromBinary(FileDescriptorSetSchema, readFileSync("schemas.pb")));
const Order = files.getMessage("shop.Order");
const isProtobuf = schemaType === "PROTOBUF";
const lines = readFileSync(0, "utf8").trim().split("\n");

async function registerSchemas() {
  await client.register(`${topic}-address`, { schemaType, schema: readFileSync(`address.${extension}`, "utf8") });
  const references = [{ name: reference, subject: `${topic}-address`, version: 1 }];
  await client.register(`${topic}-value`, { schemaType, schema: readFileSync(`order.${extension}`, "utf8"), references });
}

async function write() {
  if (!isProtobuf) await registerSchemas();
  const config = isProtobuf ? { autoRegisterSchemas: true, registry: protobuf.createMutableRegistry(Order) } : { useLatestVersion: true, validate: true };
  const serializer = new confluent[`${prefix}Serializer`](client, confluent.SerdeType.VALUE, config);
  for (const order of lines.map((line) => JSON.parse(line))) {
    const record = await serializer.serialize(topic, isProtobuf ? protobuf.fromJson(Order, order) : order);
    process.stdout.write(`${record.toString("hex")}\n`);
  }
}

async function read() {
  const deserializer = new confluent[`${prefix}Deserializer`](client, confluent.SerdeType.VALUE, { validate: true });
  for (const line of lines) {
    const order = await deserializer.deserialize(topic, Buffer.from(line, "hex"));
    process.stdout.write(`${JSON.stringify(isProtobuf ? protobuf.toJson(Order, order) : order)}\n`);
  }
}

await (action === "write" ? write() : read());
