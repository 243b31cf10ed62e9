#include "registry/operations/parsing.h"

#include <fmt/core.h>

#include <algorithm>
#include <functional>
#include <set>
#include <tuple>
#include <vector>

#include "common/foundation/base/try.h"
#include "serde/avro/schema.h"
#include "serde/json_schema/value_key.h"
#include "serde/protobuf/schema.h"
#include "serde/registry/content_key.h"
#include "serde/registry/stored_schema.h"

namespace highwater::registry {
namespace {

using serde::Format;

const serde::avro::AvroSchema& as_avro(const serde::ParsedSchema& parsed) {
  return static_cast<const serde::avro::AvroSchema&>(parsed);
}

std::unexpected<Error> invalid(std::string_view reason) {
  return refuse(Code::invalid_schema, fmt::format("Invalid schema: {}", reason));
}

std::unexpected<Error> missing(const serde::SchemaReference& reference) {
  return invalid(fmt::format("reference '{}' names version {} of subject '{}', which does not exist", reference.name,
                             reference.version == serde::latest_version ? "latest" : std::to_string(reference.version),
                             reference.subject));
}

// Collects each reference after its own. Of references with the same name, the first counts, which also ends cycles.
class Dependencies {
 public:
  explicit Dependencies(const State& state) : state_(state) {}

  Outcome<void> add_those_of(const Schema& schema, std::string_view context) {
    for (const auto& reference : schema.references) {
      if (!names_.insert(reference.name).second) continue;
      const std::string subject = qualify(reference.subject, context);
      const auto found = state_.version(subject, reference.version, Show::all);
      if (!found) return missing(reference);
      const Schema& target = *(*found)->second.schema;
      if (target.format != schema.format)
        return invalid(fmt::format("reference '{}' has the type {}, which differs from the type of this schema",
                                   reference.name, format_name(target.format)));
      bytes_ += target.text.size();
      if (names_.size() > max_references || bytes_ > max_referenced_bytes)
        return refuse(Code::too_large, fmt::format("A schema may refer to at most {} schemas with {} MiB in total",
                                                   max_references, max_referenced_bytes >> 20));
      if (auto added = add_those_of(target, context_of(subject)); !added) return added;
      list_.push_back({reference.name, target.text});
    }
    return {};
  }

  const std::vector<serde::Dependency>& list() const { return list_; }

 private:
  const State& state_;
  std::set<std::string_view> names_;
  std::vector<serde::Dependency> list_;
  std::size_t bytes_ = 0;
};

using Parser = decltype(&serde::parse_stored);

Outcome<serde::ParsedSchemaPtr> parse_with(Parser parser, const State& state, std::string_view context,
                                           const Schema& schema) {
  Dependencies dependencies(state);
  HW_TRY(dependencies.add_those_of(schema, context));
  auto parsed = parser(schema.format, schema.text, dependencies.list());
  // The parsers of the other formats say themselves that the schema is invalid.
  if (!parsed && schema.format != Format::avro) return refuse(Code::invalid_schema, parsed.error().text);
  if (!parsed) return invalid(parsed.error().text);
  return std::move(*parsed);
}

// A schema that cannot be parsed is compared by its syntax, or else by its text.
std::string comparison_key(const Schema& schema, const serde::ParsedSchemaPtr& parsed, Form form) {
  using enum serde::KeyForm;
  if (parsed) return "content " + serde::content_key(*parsed, form == Form::normalized ? normalized : as_written);
  if (schema.format == Format::protobuf) {
    if (const auto printed = serde::protobuf::unlinked_canonical(schema.text)) return "syntax " + *printed;
  } else if (const auto document = Json::parse(schema.text, {.allow_comments = true})) {
    return "syntax " + serde::json_schema::value_key(*document);
  }
  return "text " + schema.text;
}

Candidate defective_candidate(const State& state, std::string_view context, Schema schema, Form form, Error defect) {
  Candidate candidate{std::move(schema), nullptr, form, std::move(defect)};
  if (candidate.schema.format != Format::protobuf || !Dependencies(state).add_those_of(candidate.schema, context))
    return candidate;
  candidate.parsed = parse_stored_schema(state, context, candidate.schema).value_or(nullptr);
  auto printed =
      candidate.parsed ? candidate.parsed->canonical() : serde::protobuf::unlinked_canonical(candidate.schema.text);
  candidate.is_unlinked = printed.has_value();
  if (printed) candidate.schema.text = std::move(*printed);
  return candidate;
}

std::size_t nonzero_hash(const std::string& text) { return std::hash<std::string>()(text) | 1; }

}  // namespace

Outcome<serde::ParsedSchemaPtr> parse_schema(const State& state, std::string_view context, const Schema& schema) {
  return parse_with(serde::ParsedSchema::parse, state, context, schema);
}

Outcome<serde::ParsedSchemaPtr> parse_stored_schema(const State& state, std::string_view context,
                                                    const Schema& schema) {
  return parse_with(serde::parse_stored, state, context, schema);
}

Outcome<Candidate> prepare_candidate(const State& state, std::string_view context, Schema schema, Form form) {
  if (schema.text.empty())
    return refuse(Code::invalid_schema, R"(Empty schema: the body must have the form {"schema":"TEXT"})");
  if (schema.bytes() > serde::max_schema_bytes)
    return refuse(Code::too_large, fmt::format("A schema with its metadata and rules may have at most {} MiB",
                                               serde::max_schema_bytes >> 20));
  for (auto& reference : schema.references) {
    if (reference.version != serde::latest_version) continue;
    const auto latest = state.version(qualify(reference.subject, context), reference.version, Show::live);
    if (!latest) return missing(reference);
    reference.version = (*latest)->first;
  }
  auto parsed = parse_schema(state, context, schema);
  if (!parsed) return defective_candidate(state, context, std::move(schema), form, std::move(parsed.error()));
  schema.text = form == Form::normalized ? (*parsed)->normalized() : (*parsed)->canonical();
  // Avro's references keep their order, since one may use the types of an earlier one.
  if (form == Form::normalized && schema.format != Format::avro) {
    std::ranges::sort(schema.references, {},
                      [](const auto& one) { return std::tie(one.name, one.subject, one.version); });
    schema.references.erase(std::unique(schema.references.begin(), schema.references.end()), schema.references.end());
  }
  return Candidate{std::move(schema), std::move(*parsed), form};
}

ContentMatcher::ContentMatcher(const State& state, std::string_view context, const Candidate& candidate)
    : state_(state),
      context_(context),
      candidate_(candidate),
      key_(comparison_key(candidate.schema, candidate.parsed, candidate.form)),
      hash_(nonzero_hash(key_)) {}

bool ContentMatcher::has_same_references(const Schema& stored) const {
  const auto targets = [&](const Schema& schema) {
    std::set<std::tuple<std::string_view, std::string, int>> all;
    for (const auto& one : schema.references) all.emplace(one.name, qualify(one.subject, context_), one.version);
    return all;
  };
  return targets(stored) == targets(candidate_.schema);
}

std::string ContentMatcher::key_of(const StoredSchema& stored) const {
  return comparison_key(stored, parse_stored_schema(state_, context_, stored).value_or(nullptr), candidate_.form);
}

bool ContentMatcher::matches(const StoredSchema& stored) const {
  const Schema& wanted = candidate_.schema;
  if (stored.format != wanted.format) return false;
  if (stored.text == wanted.text && stored.references == wanted.references) return true;
  // Avro serializers send a schema with its references written out.
  const bool is_resolved = wanted.format == Format::avro && wanted.references.empty() && candidate_.parsed;
  if (!is_resolved && !has_same_references(stored)) return false;
  auto& hash = stored.form_hashes[static_cast<std::size_t>(candidate_.form)];
  if (hash == 0) hash = nonzero_hash(key_of(stored));
  return hash == hash_ && key_of(stored) == key_;
}

Outcome<std::string> formatted_text(const State& state, std::string_view context, const Schema& schema,
                                    std::string_view format) {
  const bool applies = schema.format == Format::protobuf ? format == "serialized" || format == "ignore_extensions"
                                                         : schema.format == Format::avro && format == "resolved";
  if (!applies) return schema.text;
  const auto parsed = parse_stored_schema(state, context, schema);
  if (!parsed) return std::unexpected(parsed.error());
  if (schema.format == Format::avro) return as_avro(**parsed).resolved();
  const auto& file = static_cast<const serde::protobuf::ProtobufSchema&>(**parsed);
  return format == "serialized" ? file.serialized() : file.without_extensions();
}

}  // namespace highwater::registry
