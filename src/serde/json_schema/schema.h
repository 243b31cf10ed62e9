// A parsed JSON Schema of drafts 4, 6, 7 (the default), 2019-09 or 2020-12. Numbers are compared exactly.
#pragma once

#include <highwater/serde/parsed_schema.h>

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "common/foundation/json/json.h"

namespace highwater::serde::json_schema {

enum class Draft : std::uint8_t { v4, v6, v7, v2019, v2020 };

struct Compiled;

// Every ParsedSchema of Format::json_schema is one of these.
class JsonSchema final : public ParsedSchema {
 public:
  // Refuses keywords of the wrong type, a $ref without a target, and cycles of $ref that consume no input.
  static Result<std::shared_ptr<const JsonSchema>> parse(std::string_view text,
                                                         std::span<const Dependency> dependencies = {});
  static Result<std::shared_ptr<const JsonSchema>> from_model(const Schema& schema,
                                                              const TranslationOptions& options = {});
  JsonSchema();
  ~JsonSchema() override;

  const Json& root() const;
  Draft draft() const;
  // What the $ref, $dynamicRef or $recursiveRef of `subschema` names; null without one. `subschema` is identified by
  // its address within root() or an earlier result.
  const Json* referenced(const Json& subschema) const;
  // Searches `text` with a pattern or a key of patternProperties of this schema.
  bool matches_pattern(std::string_view pattern, std::string_view text) const;
  // Also fails on reaching a pattern that is not supported, which parse() accepts, or one that backtracks too much.
  Result<void> validate(const Json& instance) const;

  Format format() const override { return Format::json_schema; }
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
  std::unique_ptr<Compiled> compiled_;
};

}  // namespace highwater::serde::json_schema
