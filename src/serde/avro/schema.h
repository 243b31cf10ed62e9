// A parsed Avro schema (specification 1.12). What is accepted and how it is printed follows Apache Avro's Java library.
#pragma once

#include <highwater/serde/parsed_schema.h>

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/foundation/json/json.h"

namespace highwater::serde::avro {

enum class Kind : std::uint8_t {
  null,
  boolean,
  int32,
  int64,
  float32,
  float64,
  bytes,
  string,
  record,
  enumeration,
  fixed,
  array,
  map,
  union_of
};
// As in a schema: "int", "record".
std::string_view kind_name(Kind kind);

struct Node;

struct RecordField {
  std::string name;
  const Node* type = nullptr;
  std::optional<std::string> doc;
  std::optional<Json> default_json;
  std::optional<std::string> default_bytes;  // in the binary encoding, if the default is valid
  std::string order;                         // empty: ascending
  std::vector<std::string> aliases;
  Json attributes;
};

struct Node {
  Kind kind = Kind::null;
  // With the logical type applied. Times finer than milliseconds stay int64, so that no digit is lost.
  Type value_type = Type::null;
  Schema scalar;                           // value_type, with a decimal's precision and scale
  Type temporal_type = Type::null;         // also of those finer times
  std::int64_t units_per_millisecond = 1;  // of a time or timestamp
  std::size_t size = 0;                    // of a fixed
  std::string full_name;                   // kind_name() for a type without a name
  bool is_imported = false;
  bool is_error = false;
  std::optional<std::string> doc;
  std::vector<std::string> aliases;  // full names
  std::vector<RecordField> fields;
  std::vector<std::string> symbols;
  std::optional<std::size_t> default_symbol;
  const Node* item = nullptr;  // of an array or map
  std::vector<const Node*> branches;
  std::optional<std::size_t> null_branch;
  std::map<std::string, std::size_t, std::less<>> positions;  // of the fields, symbols or branches
  Json attributes;

  bool is_named() const { return kind == Kind::record || kind == Kind::enumeration || kind == Kind::fixed; }
  std::string_view short_name() const;
  std::string_view name_space() const;
  std::optional<std::size_t> position(std::string_view name) const;
  // Of a union: the number of branches that are not null.
  std::size_t value_branches() const { return branches.size() - (null_branch ? 1 : 0); }
};

// Every ParsedSchema of Format::avro is one of these.
class AvroSchema final : public ParsedSchema {
 public:
  static Result<std::shared_ptr<const AvroSchema>> parse(std::string_view text,
                                                         std::span<const Dependency> dependencies = {});
  static Result<std::shared_ptr<const AvroSchema>> from_model(const Schema& schema,
                                                              const TranslationOptions& options = {});

  const Node& root() const { return *root_; }
  // parse() tolerates defaults of the wrong type, which stored schemas may have. A new schema should pass this too.
  Result<void> validate_defaults() const;
  // With the referenced types written out.
  std::string resolved() const;
  // The same for every spelling of the schema. See serde/registry/content_key.h.
  std::string content() const;

  Format format() const override { return Format::avro; }
  std::string name() const override;
  std::string canonical() const override;
  std::string normalized() const override;
  Result<Schema> to_model(const TranslationOptions& options) const override;
  Result<EncoderPtr> encoder(const Schema& source, const CodecOptions& options) const override;
  Result<DecoderPtr> decoder(const Schema& target, const CodecOptions& options) const override;
  Result<void> from_json(std::string_view json, std::string& out, JsonStyle style,
                         std::string_view message) const override;
  Result<void> to_json(std::string_view payload, std::string& out, JsonStyle style,
                       std::string_view message) const override;

 private:
  std::deque<Node> nodes_;
  const Node* root_ = nullptr;
  Result<void> defaults_check_;
};

}  // namespace highwater::serde::avro
