#include "sql/testing/memory_cluster.h"

#include "sql/engine/with_clause.h"
#include "sql/formats/model.h"

namespace highwater::sql {
namespace {

constexpr std::int32_t implicit_partitions = 4;

std::int32_t int_or(std::optional<std::int64_t> number, std::int32_t fallback) {
  return static_cast<std::int32_t>(number.value_or(fallback));
}

WithClause with_clause_of(const Statement& statement) { return WithClause::read(statement).value_or(WithClause{}); }

}  // namespace

std::string member_of(RecordPart part, const char* suffix) {
  return (part == RecordPart::key ? "key" : "value") + std::string(suffix);
}

std::string schema_source_text(const Json& schema, serde::Format format) {
  return schema.is_string() && (format == serde::Format::protobuf || Json::parse(schema.text())) ? schema.text()
                                                                                                 : schema.dump();
}

SqlResult<std::optional<TopicSettings>> MemoryCluster::describe_topic(const std::string& name) {
  const auto found = topics_.find(name);
  if (found == topics_.end()) return std::nullopt;
  return found->second.settings;
}

SqlResult<void> MemoryCluster::create_topic(const std::string& name, const TopicSettings& settings) {
  topics_[name].settings = settings;
  return {};
}

Result<void> MemoryCluster::declare(const Json& entries) {
  declared_ = entries.items();
  for (const Json& entry : declared_) {
    const TopicSettings settings{int_or(entry["partitions"].as_int(), 1), int_or(entry["replicas"].as_int(), 1)};
    if (entry["name"].text().empty() || settings.partitions < 1)
      return failure("a topic needs a name and at least one partition");
    topics_[entry["name"].text()].settings = settings;
    if (entry.contains("keySchemaId") || entry.contains("valueSchemaId")) HW_TRY(register_schemas(entry, nullptr));
  }
  return {};
}

Result<void> MemoryCluster::prepare_for(const Statement& statement) {
  if (statement.kind != StatementKind::create_source && statement.kind != StatementKind::create_as_select) return {};
  const WithClause with = with_clause_of(statement);
  const std::string topic = with.has("KAFKA_TOPIC") ? with.text("KAFKA_TOPIC") : statement.name;
  if (!statement.query)
    topics_.emplace(
        topic, Topic{{int_or(with.number("PARTITIONS"), implicit_partitions), int_or(with.number("REPLICAS"), 1)}});
  const bool names_id = with.has("KEY_SCHEMA_ID") || with.has("VALUE_SCHEMA_ID");
  for (const Json& entry : declared_) {
    const auto partitions = statement.query || entry.contains("partitions") ? std::nullopt : with.number("PARTITIONS");
    // A declaration that leaves the partitions open does not contradict the first statement that names them.
    if (entry["name"].text() == topic && partitions > 0 && !topics_[topic].source)
      topics_[topic].settings.partitions = int_or(partitions, 1);
    if (names_id || entry["name"].text() == topic) HW_TRY(register_schemas(entry, &statement));
  }
  return {};
}

Result<void> MemoryCluster::register_schemas(const Json& entry, const Statement* user) {
  const std::string& name = entry["name"].text();
  for (const RecordPart part : {RecordPart::key, RecordPart::value}) {
    const Json& schema = entry[member_of(part, "Schema")];
    if (schema.is_null() || topics_[name].schemas.contains(part)) continue;
    std::string format = entry[member_of(part, "Format")].text();
    if (upper_case(format) == "JSON") format = "JSON_SR";  // the registry's name for a JSON schema
    if (format.empty() && user != nullptr) format = with_clause_of(*user).text(upper_case(member_of(part, "_FORMAT")));
    if (!uses_registry(parse_format(format).value_or(FormatKind::none))) continue;
    HW_ASSIGN(const auto text, with_references(format, schema, entry[member_of(part, "SchemaReferences")]));
    const std::string subject = name + "-" + member_of(part, "");
    const auto added = registry_->import(subject, text, int_or(entry[member_of(part, "SchemaId")].as_int(), 0));
    if (!added) return failure("the schema for " + subject + " is invalid: " + added.error().text);
    topics_[name].schemas[part] = *added;
  }
  return {};
}

Result<serde::SchemaText> MemoryCluster::with_references(const std::string& format, const Json& schema,
                                                         const Json& references) {
  HW_ASSIGN(const FormatKind kind, as_failure(parse_format(format)));
  serde::SchemaText text{schema_format(kind), schema_source_text(schema, schema_format(kind))};
  for (const Json& reference : references.items()) {
    const std::string& name = reference["name"].text();
    HW_ASSIGN(const auto referenced, with_references(format, reference["schema"], reference["references"]));
    // Several topics may refer to one schema. A second version of it would make theirs differ.
    auto known = registry_->lookup(name, referenced);
    HW_ASSIGN(const auto added, as_failure(known ? std::move(known) : registry_->import(name, referenced)));
    text.references.push_back({name, name, added.version});
  }
  return text;
}

}  // namespace highwater::sql
