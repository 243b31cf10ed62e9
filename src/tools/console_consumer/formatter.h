// A record as a line. Kafka: org.apache.kafka.tools.consumer.DefaultMessageFormatter.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "client/consumer/fetched_records.h"
#include "foundation/base/properties.h"
#include "tools/frame/refusal.h"

namespace highwater::tools {

class Formatter {
 public:
  static Outcome<Formatter> make(const Properties& properties);

  // Appends to `text`. Refuses bytes that are not of the type they shall be shown as.
  Outcome<void> write(const client::FetchedRecord& record, std::int32_t partition, std::string& text) const;

 private:
  // How bytes are shown. Kafka: org.apache.kafka.common.serialization.
  enum class Shown : std::uint8_t { as_they_are, int16, int32, int64, float32, float64, uuid, boolean };
  static Shown shown_by(const Properties& properties, std::string_view key);
  Outcome<void> add_value(const records::Nullable& value, Shown shown, std::string& text) const;
  Outcome<void> add_headers(const records::Record& record, std::string& text) const;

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
  Shown key_shown_ = Shown::as_they_are;
  Shown value_shown_ = Shown::as_they_are;
  Shown headers_shown_ = Shown::as_they_are;
};

}  // namespace highwater::tools
