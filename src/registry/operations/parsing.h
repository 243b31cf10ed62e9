// Parses schemas with their references, which come only from the State, and prints them in the API's formats.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "registry/state/state.h"

namespace highwater::registry {

inline constexpr std::size_t max_references = 1000;            // direct and indirect
inline constexpr std::size_t max_referenced_bytes = 64 << 20;  // their texts together

enum class Form : std::uint8_t { canonical, normalized };

Outcome<serde::ParsedSchemaPtr> parse_schema(const State& state, std::string_view context, const Schema& schema);
// Also takes a Protobuf file that lacks imports, as far as its messages do not need them.
Outcome<serde::ParsedSchemaPtr> parse_stored_schema(const State& state, std::string_view context, const Schema& schema);

// A schema from a request, in the form in which it would be stored.
struct Candidate {
  Schema schema;
  serde::ParsedSchemaPtr parsed;  // null only with a defect
  Form form = Form::canonical;
  // Why it is not valid. Another registry may have stored it all the same, and then it must be found.
  std::optional<Error> defect = {};
  bool is_unlinked = false;  // the defect is in how a Protobuf file links, not in its syntax or its references
};
Outcome<Candidate> prepare_candidate(const State& state, std::string_view context, Schema schema, Form form);

// Finds stored schemas with the content of a candidate, however they are spelled. Ignores metadata and rules. Each
// stored schema is parsed once, and again only if it matches.
class ContentMatcher {
 public:
  ContentMatcher(const State& state, std::string_view context, const Candidate& candidate);
  bool matches(const StoredSchema& stored) const;

 private:
  bool has_same_references(const Schema& stored) const;
  std::string key_of(const StoredSchema& stored) const;

  const State& state_;
  std::string_view context_;
  const Candidate& candidate_;
  std::string key_;
  std::size_t hash_;
};

// For the parameter `format`: resolved (Avro), serialized or ignore_extensions (Protobuf). Others change nothing.
Outcome<std::string> formatted_text(const State& state, std::string_view context, const Schema& schema,
                                    std::string_view format);

}  // namespace highwater::registry
