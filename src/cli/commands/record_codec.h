// How `produce` and `consume` convert records. The formats need large libraries, so the codecs live in
// highwater-services: with an option that needs one, the command continues there.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "client/producer/delivery.h"
#include "common/protocol/records/record.h"
#include "toolkit/framework/arguments.h"
#include "toolkit/framework/refusal.h"

namespace highwater::tools {

inline constexpr ArgumentRule registry_rule{
    "--registry", "", Takes::text, Need::none,
    "The Schema Registry URL (default: HIGHWATER_REGISTRY_URL, or localhost:8081)."};

// Confluent's framing: a zero byte, then the id in four bytes. Ids are small in practice.
inline bool has_schema_id(std::string_view bytes) {
  return bytes.size() >= 5 && bytes.starts_with(std::string_view("\0\0", 2));
}

// What a line of input asks for.
struct InputRecord {
  client::Message message;
  std::optional<std::int32_t> partition = {};
  std::optional<std::int64_t> timestamp = {};
};

// With --schema or --input json.
class InputCodec {
 public:
  virtual ~InputCodec() = default;
  // Replaces the JSON of the key and the value by their bytes. A key without a schema stays as it is. An error
  // continues the words "Line N".
  virtual Outcome<void> encode(client::Message& message) = 0;
  // A line of `consume --json`, or of the console's export. An error continues the same words.
  virtual Outcome<InputRecord> read_json(std::string_view line) = 0;
};

// With --schema, --decode or --find.
class OutputCodec {
 public:
  struct Source {
    std::string_view topic;
    std::int32_t partition = 0;
  };
  // In the form that --output asks for. A part that has none is printed as it is stored.
  struct Decoded {
    std::optional<std::string> key;
    std::optional<std::string> value;
  };

  virtual ~OutputCodec() = default;
  // Nothing if --find leaves the record out.
  virtual Outcome<std::optional<Decoded>> decode(Source source, const records::Record& record) = 0;
  // Fails if --find may have missed records.
  virtual Outcome<void> check_complete() const = 0;
};

template <class Codec>
using OpenCodec = Outcome<std::unique_ptr<Codec>> (*)(const Arguments& arguments);

// Without `open_codec`, those options execute highwater-services.
int run_produce_with(std::span<const std::string> words, OpenCodec<InputCodec> open_codec);
int run_consume_with(std::span<const std::string> words, OpenCodec<OutputCodec> open_codec);

}  // namespace highwater::tools
