// How `produce` and `consume` use schemas. The formats need large libraries, so the codec lives in highwater-services:
// with --schema, the command continues there.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "toolkit/framework/arguments.h"
#include "toolkit/framework/refusal.h"

namespace highwater::tools {

inline constexpr ArgumentRule registry_rule{
    "--registry", "", Takes::text, Need::none,
    "The Schema Registry URL (default: HIGHWATER_REGISTRY_URL, or localhost:8081)."};

class RecordCodec {
 public:
  enum class Part : std::uint8_t { key, value };

  virtual ~RecordCodec() = default;
  // JSON to bytes, or to nothing for null. A key without a schema stays as it is.
  virtual Outcome<std::optional<std::string>> encode(Part part, std::string_view text) = 0;
  // Bytes to JSON, or to nothing if they name no schema. `header` is the value of the header header_name().
  virtual Outcome<std::optional<std::string>> decode(Part part, std::string_view bytes, std::string_view header) = 0;
  virtual std::string_view header_name(Part part) const = 0;
  virtual bool has_key_schema() const = 0;
};

using OpenCodec = Outcome<std::unique_ptr<RecordCodec>> (*)(const Arguments& arguments);

// Without `open_codec`, --schema executes highwater-services.
int run_produce_with(std::span<const std::string> words, OpenCodec open_codec);
int run_consume_with(std::span<const std::string> words, OpenCodec open_codec);

// Null without --schema.
Outcome<std::unique_ptr<RecordCodec>> codec_for(const Arguments& arguments, OpenCodec open_codec);

}  // namespace highwater::tools
