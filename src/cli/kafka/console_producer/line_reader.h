// Lines as messages: a value, or "headers<tab>key<tab>value" where properties ask for it.
// Kafka: org.apache.kafka.tools.LineMessageReader.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "client/producer/partition_queue.h"
#include "common/foundation/base/properties.h"
#include "toolkit/framework/refusal.h"

namespace highwater::tools {

class LineReader {
 public:
  static Outcome<LineReader> make(const Properties& properties);

  static bool is_property(std::string_view key);

  Outcome<client::Message> read(std::string_view line);
  bool has_keys() const { return with_key_; }
  std::uint64_t line_number() const { return number_; }

 private:
  std::optional<std::string> or_null(std::string_view text) const;
  // Takes a part off the front of the line; refuses a line without the delimiter.
  Outcome<std::optional<std::string_view>> take(std::string_view& line, const std::string& delimiter,
                                                std::string_view name) const;
  Outcome<std::vector<client::MessageHeader>> headers(std::string_view text) const;

  bool with_key_ = false;
  bool with_headers_ = false;
  bool ignores_errors_ = false;
  std::string key_delimiter_ = "\t";
  std::string headers_delimiter_ = "\t";
  std::string headers_separator_ = ",";
  std::string header_key_separator_ = ":";
  std::optional<std::string> null_marker_;
  std::uint64_t number_ = 0;  // of the line
};

}  // namespace highwater::tools
