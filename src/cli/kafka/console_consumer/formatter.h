// Prints a record as the class named by --formatter would. Kafka: DefaultMessageFormatter,
// CoordinatorRecordMessageFormatter. Confluent: SchemaMessageFormatter.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "cli/kafka/console_consumer/deserializer.h"
#include "cli/kafka/console_consumer/schema_decoder.h"
#include "client/consumer/fetched_records.h"
#include "common/foundation/base/properties.h"
#include "toolkit/formats/record_json.h"
#include "toolkit/framework/refusal.h"

namespace highwater::tools {

class Formatter {
 public:
  static Outcome<Formatter> make(std::string_view name, const Properties& properties);
  static Outcome<Formatter> make(const SchemaConsumer& schemas, Properties properties);

  // Appends to `text`. Refuses bytes that are not of the type they shall be shown as.
  Outcome<void> write(const client::FetchedRecord& record, std::string_view topic, std::int32_t partition,
                      std::string& text, std::optional<std::int16_t> delivery_count = {}) const;

 private:
  Outcome<void> read_layout(const Properties& properties);
  Outcome<void> add_part(SchemaDecoder::Part part, std::string_view topic, const records::Record& record,
                         std::string& text) const;
  Outcome<void> add_value(const records::Nullable& value, const Deserializer& deserializer, std::string& text) const;
  Outcome<void> add_headers(const records::Record& record, std::string& text) const;

  std::optional<CoordinatorRecords> coordinator_records_;  // set: print these as JSON
  bool timestamp_ = false;
  bool partition_ = false;
  bool offset_ = false;
  bool delivery_ = false;
  bool epoch_ = false;
  bool headers_ = false;
  bool key_ = false;
  bool value_ = true;
  std::string separator_ = "\t";
  std::string line_end_ = "\n";
  std::string headers_separator_ = ",";
  std::string null_ = "null";
  Deserializer key_deserializer_;
  Deserializer value_deserializer_;
  Deserializer headers_deserializer_;
  std::shared_ptr<SchemaDecoder> decoder_;  // set: it reads the values, and the keys unless they are plain
  bool has_plain_keys_ = false;
  bool schema_ids_ = false;
  std::string id_separator_ = "\t";
};

}  // namespace highwater::tools
