#include "sql/shell/entity_text.h"

#include <fmt/core.h>

#include <algorithm>
#include <map>

#include "common/foundation/base/utf8.h"
#include "serde/datetime/calendar.h"
#include "sql/shell/table_text.h"

namespace highwater::sql {
namespace {

struct Heading {
  const char* title;
  const char* member;
};

// Keeps the line breaks.
std::string block(std::string_view text) {
  std::string out;
  while (!text.empty()) {
    const std::string_view line = text.substr(0, text.find('\n'));
    out += printable(line) + "\n";
    text.remove_prefix(std::min(text.size(), line.size() + 1));
  }
  return out;
}

std::string plain(const Json& value) {
  if (!value.is_array()) return value.is_null() ? "" : cell_text(value);
  std::string text;
  for (const Json& item : value.items()) text += (text.empty() ? "" : ", ") + cell_text(item);
  return text;
}

// Times of events are sent as milliseconds since 1970.
std::string member_text(const Json& object, std::string_view member) {
  const std::optional<std::int64_t> number = object[member].as_int();
  if (number && member == "ageMs") return fmt::format("{:.1f} s", static_cast<double>(*number) / 1000);
  const bool is_time = number && (member == "timestamp" || member.ends_with("Time"));
  return is_time ? datetime::format_iso_timestamp(*number) + "Z" : plain(object[member]);
}

std::string table(const Json& list, std::initializer_list<Heading> headings) {
  Cells header;
  for (const Heading& heading : headings) header.emplace_back(heading.title);
  TableText text(header);
  for (const Json& item : list.items()) {
    Cells row;
    for (const Heading& heading : headings) row.push_back(member_text(item, heading.member));
    text.add(std::move(row));
  }
  return text.take();
}

std::string facts(const Json& object, std::initializer_list<Heading> headings) {
  std::string text;
  for (const Heading& heading : headings)
    if (const std::string value = member_text(object, heading.member); !value.empty())
      text += fmt::format("{:<13}: {}\n", heading.title, value);
  return text;
}

std::string section(std::string_view title, const Json& content, const std::string& text) {
  return content.size() == 0 && content.text().empty() ? "" : fmt::format("\n{}\n{}", title, text);
}

std::string type_text(const Json& schema) {
  const std::string& type = schema["type"].text();
  if (type == "ARRAY") return "ARRAY<" + type_text(schema["memberSchema"]) + ">";
  if (type == "MAP")
    return "MAP<" + plain(schema["parameters"]["keyType"]) + ", " + type_text(schema["memberSchema"]) + ">";
  if (type == "DECIMAL")
    return fmt::format("DECIMAL({}, {})", plain(schema["parameters"]["precision"]),
                       plain(schema["parameters"]["scale"]));
  if (type != "STRUCT") return printable(type);
  std::string fields;
  for (const Json& field : schema["fields"].items())
    fields += (fields.empty() ? "" : ", ") + plain(field["name"]) + " " + type_text(field["schema"]);
  return "STRUCT<" + fields + ">";
}

std::string fields_text(const Json& fields) {
  TableText text({"Field", "Type"});
  for (const Json& field : fields.items()) {
    const std::string& role = field["type"].text();
    text.add({plain(field["name"]), type_text(field["schema"]) + (role.empty()    ? ""
                                                                  : role == "KEY" ? " (key)"
                                                                                  : " (header)")});
  }
  return "\n" + text.take();
}

std::string sources_text(const Json& list) {
  return table(list, {{"Name", "name"},
                      {"Kafka Topic", "topic"},
                      {"Key Format", "keyFormat"},
                      {"Value Format", "valueFormat"},
                      {"Windowed", "isWindowed"}});
}

std::string drops_text(const Json& query) {
  constexpr Heading causes[] = {{"late", "late"},
                                {"without a key", "nullKey"},
                                {"without a value", "nullValue"},
                                {"without a valid time", "invalidTime"},
                                {"for an expired window", "expired"},
                                {"unreadable", "unreadable"},
                                {"unwritable", "unwritable"}};
  std::string text;
  for (const Heading& cause : causes)
    if (const std::int64_t count = query["droppedRecords"][cause.member].as_int().value_or(0); count > 0)
      text += fmt::format("{}{} {}", text.empty() ? "" : ", ", count, cause.title);
  return text;
}

std::string wait_text(const Json& wait) {
  const std::string state = plain(wait["state"]);
  return plain(wait["message"]) + (state.empty() ? "" : fmt::format(" ({} is {})", plain(wait["queryId"]), state));
}

std::string queries_text(const Json& list) {
  Json shown = list;
  std::string notes;
  for (Json& query : shown.items()) {
    std::string text = query["queryString"].text();
    std::ranges::replace_if(text, [](char c) { return c == '\n' || c == '\r' || c == '\t'; }, ' ');
    text.erase(std::unique(text.begin(), text.end(), [](char a, char b) { return a == ' ' && b == ' '; }), text.end());
    query.set("queryString", text);
  }
  for (const Json& query : list.items()) {
    if (!query["replacement"].is_null())
      notes += fmt::format("{} is being replaced. {}\n", plain(query["id"]), plain(query["replacementProgress"]));
    for (const Json& wait : query["waits"].items())
      notes += fmt::format("{}: {}\n", plain(query["id"]), wait_text(wait));
    for (const Json& held : query["held"].items())
      notes += fmt::format("{}: {}\n", plain(query["id"]), plain(held["message"]));
    if (const std::int64_t count = query["missedLookups"].as_int().value_or(0); count > 0)
      notes += fmt::format("{} found no matching row in the joined table for {} records\n", plain(query["id"]), count);
    if (const std::string drops = drops_text(query); !drops.empty())
      notes += fmt::format("{} has dropped records: {}\n", plain(query["id"]), drops);
    if (const std::int64_t count = query["failedValues"].as_int().value_or(0); count > 0)
      notes += fmt::format("{} has values that became NULL after an error: {}\n", plain(query["id"]), count);
    if (const Json& error = query["lastRecordError"]; !error.is_null())
      notes += fmt::format("{}: last record error: {}\n", plain(query["id"]), plain(error["message"]));
    for (const auto& [member, kind] :
         {std::pair{"lateRecords", "late"}, {"outOfOrderRecords", "out-of-order"}, {"outlierRecords", "outlier"}})
      if (const std::int64_t count = query[member].as_int().value_or(0); count > 0)
        notes += fmt::format("{} has {} records: {}\n", plain(query["id"]), kind, count);
  }
  return table(shown, {{"Query ID", "id"},
                       {"Type", "queryType"},
                       {"Status", "state"},
                       {"Age", "ageMs"},
                       {"Sink", "sinks"},
                       {"Query", "queryString"}}) +
         notes;
}

std::string source_text(const Json& source) {
  std::string text = facts(source, {{"Name", "name"}, {"Type", "type"}, {"Window", "windowType"}});
  if (source["extended"].as_bool() != true) return text + fields_text(source["fields"]);
  text += facts(source, {{"Timestamp", "timestamp"},
                         {"Key format", "keyFormat"},
                         {"Value format", "valueFormat"},
                         {"Kafka topic", "topic"},
                         {"Partitions", "partitions"},
                         {"Replicas", "replication"},
                         {"Local writes", "statistics"},
                         {"Local errors", "errorStats"}});
  text += fields_text(source["fields"]) + section("Statement", source["statement"], block(source["statement"].text()));
  text += section("Queries that read it", source["readQueries"], queries_text(source["readQueries"]));
  text += section("Queries that write it", source["writeQueries"], queries_text(source["writeQueries"]));
  for (const Json& group : source["queryOffsetSummaries"].items()) {
    for (const Json& topic : group["topicSummaries"].items()) {
      text += fmt::format("\nGroup {} on topic {}\n", plain(group["groupId"]), plain(topic["kafkaTopic"]));
      text += table(topic["offsets"], {{"Partition", "partition"},
                                       {"Start", "logStartOffset"},
                                       {"End", "logEndOffset"},
                                       {"Committed", "consumerOffset"}});
    }
  }
  return text;
}

std::string query_text(const Json& query) {
  std::string waits;
  for (const Json& wait : query["waits"].items()) waits += fmt::format("{:<13}: {}\n", "Waiting", wait_text(wait));
  for (const Json& held : query["held"].items()) waits += facts(held, {{"Held", "message"}});
  std::string delays;
  for (const Json& delay : query["delays"].items())
    delays +=
        fmt::format("{}: {}\n", delay["step"].is_null() ? "Query" : plain(delay["step"]), plain(delay["message"]));
  return facts(query, {{"ID", "id"},
                       {"Type", "queryType"},
                       {"Status", "state"},
                       {"Phase", "phase"},
                       {"Held because", "holdReason"},
                       {"Replacement", "replacement"},
                       {"Its progress", "replacementProgress"},
                       {"Last progress", "lastProgressTime"},
                       {"Last error", "lastError"},
                       {"Age", "ageMs"},
                       {"Condition", "condition"},
                       {"Rules", "rules"},
                       {"Guarantee", "processingGuarantee"},
                       {"Consistency", "consistency"},
                       {"Late records", "lateRecords"},
                       {"Out of order", "outOfOrderRecords"},
                       {"Outliers", "outlierRecords"},
                       {"Lookup misses", "missedLookups"},
                       {"Failed values", "failedValues"},
                       {"Creator", "creator"},
                       {"Sources", "sources"},
                       {"Sinks", "sinks"}}) +
         facts(Json::object({{"drops", drops_text(query)}}), {{"Dropped", "drops"}}) +
         facts(query["lastRecordError"], {{"Record error", "message"}}) + waits + fields_text(query["fields"]) +
         section("Statement", query["statementText"], block(query["statementText"].text())) +
         section("Execution plan", query["executionPlan"], block(query["executionPlan"].text())) +
         section("Delays", query["delays"], block(delays)) +
         section("Processing topology", query["topology"], block(query["topology"].text())) +
         section("Errors", query["queryErrors"],
                 table(query["queryErrors"], {{"Time", "timestamp"}, {"Error", "errorMessage"}})) +
         section("Warnings", query["queryWarnings"],
                 table(query["queryWarnings"], {{"Time", "timestamp"}, {"Warning", "message"}}));
}

std::string each(const Json& list, std::string (*text_of)(const Json&)) {
  std::string text;
  for (const Json& item : list.items()) text += (text.empty() ? "" : "\n") + text_of(item);
  return text;
}

std::string topics_text(const Json& entity) {
  Json topics = entity["topics"];
  for (Json& topic : topics.items()) {
    topic.add("partitions", topic["replicaInfo"].size());
    topic.add("replicas", topic["replicaInfo"].at(0));
  }
  if (entity["@type"].text() == "kafka_topics")
    return table(topics, {{"Kafka Topic", "name"}, {"Partitions", "partitions"}, {"Replicas", "replicas"}});
  return table(topics, {{"Kafka Topic", "name"},
                        {"Partitions", "partitions"},
                        {"Replicas", "replicas"},
                        {"Consumers", "consumerCount"},
                        {"Groups", "consumerGroupCount"}});
}

std::string types_text(const Json& entity) {
  TableText text({"Type Name", "Schema"});
  for (const auto& [name, schema] : entity["types"].members()) text.add({printable(name), type_text(schema)});
  return text.take();
}

std::string connector_text(const Json& entity) {
  const Json& status = entity["status"];
  return facts(status, {{"Name", "name"}, {"Type", "type"}}) +
         facts(entity, {{"Class", "connectorClass"}, {"Topics", "topics"}}) +
         facts(status["connector"], {{"State", "state"}, {"Worker", "worker_id"}, {"Error", "trace"}}) + "\n" +
         table(status["tasks"], {{"Task", "id"}, {"State", "state"}, {"Error", "trace"}});
}

std::string databases_text(const Json& entity) {
  std::string notes;
  for (const Json& source : entity["sources"].items())
    for (const Json& problem : source["problems"].items())
      notes += fmt::format("{}: {}\n", plain(source["name"]), plain(problem));
  return table(entity["sources"], {{"Source", "name"},
                                   {"Database", "database"},
                                   {"Tables", "tables"},
                                   {"Connector", "connector"},
                                   {"Status", "state"}}) +
         notes;
}

std::string assertion_text(const Json& entity) {
  std::string name = plain(entity[entity.contains("topicName") ? "topicName" : "subject"]);
  if (name.empty()) name = "Schema " + plain(entity["id"]);
  return name + (entity["exists"].as_bool() == true ? " exists.\n" : " does not exist.\n");
}

}  // namespace

std::string entity_text(const Json& entity) {
  using It = const Json&;
  static const std::map<std::string_view, std::string (*)(It)> formats = {
      {"currentStatus", [](It it) { return block(it["commandStatus"]["message"].text()); }},
      {"warning_entity", [](It it) { return block(it["message"].text()); }},
      {"streams", [](It it) { return sources_text(it["streams"]); }},
      {"tables", [](It it) { return sources_text(it["tables"]); }},
      {"queries", [](It it) { return queries_text(it["queries"]); }},
      {"kafka_topics", topics_text},
      {"kafka_topics_extended", topics_text},
      {"type_list", types_text},
      {"source_list", databases_text},
      {"sourceDescription", [](It it) { return source_text(it["sourceDescription"]); }},
      {"source_descriptions", [](It it) { return each(it["sourceDescriptions"], source_text); }},
      {"queryDescription", [](It it) { return query_text(it["queryDescription"]); }},
      {"query_descriptions", [](It it) { return each(it["queryDescriptions"], query_text); }},
      {"function_names",
       [](It it) { return table(it["functions"], {{"Function", "name"}, {"Category", "category"}}); }},
      {"describe_function",
       [](It it) {
         return table(it["functions"], {{"Signature", "description"}}) +
                section("Statement", it["description"], block(it["description"].text()));
       }},
      {"properties", [](It it) { return table(it["properties"], {{"Property", "name"}, {"Value", "value"}}); }},
      {"variables", [](It it) { return table(it["variables"], {{"Variable", "name"}, {"Value", "value"}}); }},
      {"connector_list",
       [](It it) {
         return table(it["connectors"],
                      {{"Connector", "name"}, {"Type", "type"}, {"Class", "className"}, {"Status", "state"}});
       }},
      {"connector_plugins_list",
       [](It it) {
         return table(it["connectorsPlugins"], {{"Class", "className"}, {"Type", "type"}, {"Version", "version"}});
       }},
      {"connector_info", [](It it) { return "Created connector " + plain(it["info"]["name"]) + "\n"; }},
      {"drop_connector", [](It it) { return "Dropped connector " + plain(it["connectorName"]) + "\n"; }},
      {"connector_description", connector_text},
      {"assert_topic", assertion_text},
      {"assert_schema", assertion_text}};
  const auto found = formats.find(entity["@type"].text());
  if (found == formats.end()) return block(entity.dump_indented());
  std::string text = found->second(entity);
  for (const Json& warning : entity["warnings"].items()) text += block("WARNING: " + warning["message"].text());
  return text;
}

}  // namespace highwater::sql
