#include "connect/runtime/tasks/table_describer.h"

#include <utility>

#include "connect/runtime/config/topic_sets.h"
#include "connect/runtime/tasks/source_topics.h"
#include "serde/cdc/event.h"
#include "serde/cdc/table_definition.h"

namespace highwater::connect {
namespace {

std::string sql_format_of(const PluginConfig<ConverterClass>& converter) {
  const std::string_view name = converter.type->name;
  if (name.ends_with(".AvroConverter")) return "AVRO";
  if (name.ends_with(".JsonSchemaConverter")) return "JSON_SR";
  if (name.ends_with(".ProtobufConverter")) return "PROTOBUF";
  return name.ends_with(".JsonConverter") ? "JSON" : "";
}

// A transform that flattens an envelope keeps its name.
bool has_whole_envelope(const Record& record) {
  const Schema& schema = record.value.schema;
  if (schema.type() != Type::structure || !cdc::is_envelope(record.value)) return false;
  const auto after = schema.field_index("after");
  return after && schema.fields()[*after].schema.type() == Type::structure;
}

}  // namespace

void TableDescriber::describe(const CaptureTask& task, const TableShapes& shapes) {
  if (!shapes || shapes == shapes_) return;
  shapes_ = shapes;
  std::erase_if(described_, [&](const auto& entry) { return !shapes->contains(entry.first); });
  auto next = std::make_shared<TableDefinitions>();
  std::map<std::string, RowKey> new_topics;
  TopicSets doubtful;
  for (const auto& [name, shape] : *shapes) {
    Described& described = described_[name];
    if (!shape) {
      doubtful.insert({task.topic_of(name)});
      continue;
    }
    if (described.shape != shape) {
      const bool had_topic = described.table != nullptr;
      described = transform(shape);
      if (described.table && !had_topic)
        new_topics.emplace(described.topic, RowKey{static_cast<bool>(shape->sample.key.schema)});
    }
    // Of the tables that a router merges, the first speaks for the topic.
    if (described.table) next->tables.try_emplace(described.topic, described.table);
  }
  if (!doubtful.empty())
    for (const TopicSet& set : routed_topics(runner_.config(), std::move(doubtful)))
      next->in_doubt.insert(set.pattern());
  std::erase_if(next->tables, [&](const auto& entry) { return cdc::has_topic(next->in_doubt, entry.first); });
  if (!new_topics.empty()) blocking([&] { create_topics(std::move(new_topics)); });
  definitions_ = std::move(next);
}

TableDescriber::Described TableDescriber::transform(std::shared_ptr<const TableShape> shape) {
  Record record = shape->sample;
  if (runner_.pipeline().transform(record) != Verdict::keep || !has_whole_envelope(record)) return {std::move(shape)};
  const ConnectorConfig& config = runner_.config();
  cdc::TableDefinition definition{.connector = runner_.connector_name(),
                                  .schema_name = shape->schema_name,
                                  .table_name = shape->table_name,
                                  .key = record.key.schema,
                                  .envelope = record.value.schema,
                                  .key_format = sql_format_of(config.key_converter),
                                  .value_format = sql_format_of(config.value_converter)};
  definition.has_schemas = definition.value_format != "JSON" || config.value_converter.config.flag("schemas.enable");
  for (const Header& header : record.headers)
    if (header.key == cdc::column_types_header && header.value.value.type() == Type::string)
      definition.types = cdc::parse_column_types(header.value.value.as_string());
  DefinedTable table{shape->schema_name, shape->table_name, definition.to_text()};
  if (table.text.size() <= cdc::max_statement_bytes)
    return {std::move(shape), std::move(record.topic), std::make_shared<const DefinedTable>(std::move(table))};
  runner_.log().warn("The definition of {}.{} is too large to be reported to SQL; declare the table with its columns",
                     table.schema_name, table.table_name);
  return {std::move(shape)};
}

// A failure is only logged, because the table's first row creates its topic anyway.
void TableDescriber::create_topics(std::map<std::string, RowKey> topics) {
  std::set<std::string> names;
  for (const auto& [topic, key] : topics) names.insert(topic);
  const ConnectorConfig& config = runner_.config();
  if (auto admin = open_task_admin(config.producer, runtime_, probe_timeout))
    if (const auto metadata = admin->describe_topics(names))
      for (const auto& [name, facts] : metadata->topics)
        if (facts) topics.erase(name);
  SourceTopics source_topics(runner_, runtime_, histories_);
  for (const auto& [topic, key] : topics) {
    if (runner_.is_cancelled()) return;
    // A stream of events leaves its topics to the brokers, which wait for the first record.
    const bool is_left_to_brokers =
        config.topic_rules.empty() && !holds_copied_rows(config.own, topic) && runner_.worker().creates_topics;
    const TaskResult<> created = is_left_to_brokers ? ensure_topic(config.producer, runtime_, {.name = topic})
                                                    : source_topics.create(topic, key);
    if (!created)
      runner_.log().warn("Cannot create topic {} yet; it will be created when the table's first row is written: {}",
                         topic, created.error().text);
  }
}

}  // namespace highwater::connect
