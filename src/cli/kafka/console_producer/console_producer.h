// kafka-console-producer: writes the lines of stdin to a topic. Kafka: org.apache.kafka.tools.ConsoleProducer.
#pragma once

#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "cli/kafka/console_producer/line_reader.h"
#include "client/producer/partition_queue.h"
#include "common/foundation/base/properties.h"
#include "toolkit/framework/refusal.h"

namespace highwater::tools {

int run_console_producer(std::span<const std::string> arguments);

class MessageEncoder {
 public:
  virtual ~MessageEncoder() = default;
  // Replaces the text of the key and the value with their serialized form.
  virtual Outcome<void> encode(client::Message& message) = 0;
};

// What distinguishes kafka-avro-console-producer and its relatives.
struct SchemaProducer {
  std::string_view purpose;
  std::string_view reader_class;
  // `properties` are those of --property that LineReader does not read.
  Outcome<std::unique_ptr<MessageEncoder>> (*open)(const std::string& topic, const LineReader& lines,
                                                   const Properties& properties);
  // Adds the registry to those properties if they name none. `client` are the settings for `servers`.
  Outcome<void> (*find_registry)(const std::string& servers, const Properties& client, Properties& properties);
};

int run_schema_producer(std::span<const std::string> arguments, const SchemaProducer& schemas);

}  // namespace highwater::tools
