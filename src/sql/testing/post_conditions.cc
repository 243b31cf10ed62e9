#include "sql/testing/post_conditions.h"

#include <fmt/core.h>
#include <re2/re2.h>

#include "sql/formats/model.h"

namespace highwater::sql {
namespace {

Result<void> require_equal(std::string_view what, const std::string& expected, const std::string& actual) {
  if (expected == actual) return {};
  return failure(fmt::format("expected {} {}, got {}", what, expected, actual.empty() ? "none" : actual));
}

// Ignores case, and a member that is not given.
Result<void> check_member(const Json& expected, std::string_view name, std::string_view actual) {
  if (expected[name].is_null()) return {};
  return require_equal(name, upper_case(expected[name].text()), upper_case(actual));
}

std::string keys_first(const Columns& columns) {
  Columns ordered = with_role(columns, ColumnRole::key);
  for (const Column& column : columns) {
    if (column.role != ColumnRole::key) ordered.push_back(column);
  }
  return schema_text(ordered);
}

// No feature means the format's default.
Result<void> check_features(const Json& expected, const DataFormat& format) {
  if (expected.is_null() || (expected.size() == 0 && !format.unwrapped)) return {};
  const bool unwrapped = is_bare(format) || format.kind == FormatKind::delimited;
  return require_equal("features", expected.dump(),
                       Json::array({unwrapped ? "UNWRAP_SINGLES" : "WRAP_SINGLES"}).dump());
}

Result<void> check_formats(const Json& entry, const Source& source) {
  for (const RecordPart part : {RecordPart::key, RecordPart::value}) {
    const DataFormat& format = source.format_of(part);
    const Json& expected = entry[member_of(part, "Format")];
    HW_TRY(check_features(entry[member_of(part, "Features")], format));
    if (!expected.is_object()) HW_TRY(check_member(entry, member_of(part, "Format"), format_name(format.kind)));
    HW_TRY(check_member(expected, "format", format_name(format.kind)));
    HW_TRY(check_features(expected["features"], format));
    HW_TRY(check_member(expected, "windowType", source.window ? to_sql(source.window->kind) : ""));
    HW_TRY(check_member(expected, "windowSize", source.window ? std::to_string(source.window->size) : ""));
    const Json& properties = expected["properties"];
    HW_TRY(check_member(properties, "fullSchemaName", translation_options(source, part).name));
    HW_TRY(check_member(properties, "nullableRepresentation", format.nullable_representation));
    HW_TRY(check_member(properties, "unwrapPrimitives", is_protobuf(format.kind) ? "true" : ""));
    HW_TRY(check_member(properties, "schemaId", format.schema_id ? std::to_string(*format.schema_id) : ""));
    HW_TRY(check_member(properties, "delimiter", {&format.delimiter, 1}));
  }
  return {};
}

Result<void> check_expected_source(const Json& expected, const Catalog& catalog) {
  HW_ASSIGN(const SourcePtr source, as_failure(catalog.require_source(expected["name"].text(), {})));
  HW_TRY(check_member(expected, "type", to_sql(source->kind)));
  HW_TRY(check_member(expected, "isSource", source->read_only ? "true" : "false"));
  if (expected.contains("schema")) {
    HW_ASSIGN(const Columns columns, as_failure(parse_schema(expected["schema"].text())));
    HW_TRY(require_equal("schema", keys_first(columns), keys_first(source->columns)));
  }
  return check_formats(expected, *source);
}

Result<void> check_expected_topic(const Json& expected, MemoryCluster& cluster) {
  const std::string& name = expected["name"].text();
  if (name.starts_with("_confluent-ksql-")) return {};  // ksqlDB's internal topics have no counterpart by name
  const auto found = cluster.topics().find(name);
  if (found == cluster.topics().end() || !found->second.source) return failure("no stream or table uses it");
  const Source& source = *found->second.source;
  HW_TRY(check_member(expected, "partitions", std::to_string(found->second.settings.partitions)));
  HW_TRY(check_member(expected, "replicas", std::to_string(found->second.settings.replicas)));
  for (const RecordPart part : {RecordPart::key, RecordPart::value}) {
    const Json& schema = expected[member_of(part, "Schema")];
    if (schema.is_null()) continue;
    serde::RegisteredSchema actual;
    if (source.format_of(part).kind == FormatKind::protobuf_nosr) {
      HW_ASSIGN(actual.schema, as_failure(generate_schema(source, part)));
    } else {
      HW_ASSIGN(actual, as_failure(cluster.registry()->by_version(source.subject(part))));
    }
    const serde::Format format = actual.schema->format();
    HW_ASSIGN(const auto wanted,
              as_failure(cluster.registry()->parse({format, schema_source_text(schema, format), actual.references})));
    HW_TRY(require_equal(member_of(part, "Schema"), wanted->normalized(), actual.schema->normalized()));
  }
  return check_formats(expected, source);
}

}  // namespace

Result<void> check_post_conditions(const Json& post, const Catalog& catalog, MemoryCluster& cluster) {
  for (const Json& source : post["sources"].items()) {
    if (const auto checked = check_expected_source(source, catalog); !checked)
      return failure("source " + source["name"].text() + ": " + checked.error().text);
  }
  for (const Json& topic : post["topics"]["topics"].items()) {
    if (const auto checked = check_expected_topic(topic, cluster); !checked)
      return failure("topic " + topic["name"].text() + ": " + checked.error().text);
  }
  if (!post["topics"].contains("blacklist")) return {};
  const RE2 blacklist(post["topics"]["blacklist"].text(), RE2::Quiet);
  if (!blacklist.ok()) return failure("the blacklist is no regular expression: " + blacklist.error());
  for (const auto& [name, topic] : cluster.topics()) {
    // A blacklist is to find needless repartitions. No foreign-key join can do without these two topics.
    if (name.ends_with("-rows-repartition") || name.ends_with("-results-repartition")) continue;
    if (RE2::FullMatch(name, blacklist)) return failure("topic " + name + " matches the blacklist");
  }
  return {};
}

}  // namespace highwater::sql
