// Debezium's outbox EventRouter, which turns a new row of an outbox table into the message that it describes.
#include <fmt/core.h>

#include <algorithm>

#include "common/foundation/base/try.h"
#include "common/http/message.h"
#include "connect/runtime/transforms/change_event.h"
#include "connect/runtime/transforms/json_expansion.h"
#include "connect/runtime/transforms/rewriter.h"
#include "serde/cdc/column_types.h"
#include "serde/datetime/calendar.h"

namespace highwater::connect {
namespace {

constexpr std::string_view placement_key = "table.fields.additional.placement";
constexpr const char* nulls_key = "table.json.payload.null.behavior";

// COLUMN:PLACE, optionally followed by :NAME.
struct Placement {
  std::string column;
  std::string place;  // header, envelope or partition
  std::string name;
};

std::vector<Placement> read_placements(Config& config) {
  std::vector<Placement> placements;
  for (const std::string& entry : config.list(placement_key)) {
    const auto parts = http::split_list(entry, ':');
    const std::string place = parts.size() == 2 || parts.size() == 3 ? http::to_lower(parts[1]) : "";
    if (place == "header" || place == "envelope" || place == "partition") {
      placements.push_back({std::string(parts[0]), place, std::string(parts[parts.size() == 3 ? 2 : 0])});
    } else {
      config.reject(placement_key,
                    "expected COLUMN:PLACE or COLUMN:PLACE:NAME, where PLACE is header, envelope or partition");
    }
  }
  return placements;
}

Result<std::int64_t> milliseconds_of(const TypedValue& time) {
  const std::string& name = time.schema.name();
  if (time.value.type() == Type::timestamp || name == "io.debezium.time.Timestamp") return time.value.as_int();
  if (name == "io.debezium.time.MicroTimestamp") return time.value.as_int() / 1000;
  if (name == "io.debezium.time.NanoTimestamp") return time.value.as_int() / 1'000'000;
  if (name == "io.debezium.time.ZonedTimestamp")
    if (const auto parsed = datetime::parse_iso_timestamp(time.value.as_string())) return *parsed;
  return failure("the column of table.field.event.timestamp is not a timestamp");
}

Result<std::optional<std::int32_t>> int32_of(const TypedValue& column, std::string_view name) {
  if (column.value.is_null()) return std::nullopt;
  if (!serde::is_integer(column.value.type()) || column.value.as_int() < 0 || column.value.as_int() > INT32_MAX)
    return failure(fmt::format("the column {} is not an integer from 0 to {}", name, INT32_MAX));
  return static_cast<std::int32_t>(column.value.as_int());
}

class EventRouter final : public FieldTransform {
 public:
  explicit EventRouter(Config& config)
      : FieldTransform(config, Part::value),
        topics_(config, "route.topic.regex", "route.topic.replacement"),
        placements_(read_placements(config)),
        config_(config) {}

  void use_log(const Logger& log) override { log_ = &log; }

  Result<Verdict> apply(Record& record) override {
    if (record.value.value.is_null()) return Verdict::drop;
    if (!record.value.schema) return failure(needs_schema);
    if (!is_change_event(record.value)) return Verdict::keep;
    HW_ASSIGN(const TypedValue operation, member(record.value, "op"));
    const std::string_view code = operation.value.as_string();
    if (code == "u") return skip_update(record.topic);
    if (code != "c" && code != "r") return Verdict::drop;

    HW_ASSIGN(const TypedValue row, member(record.value, "after"));
    HW_ASSIGN(const TypedValue route, column(row, "route.by.field"));
    if (route.value.type() != Type::string) return failure("the column of route.by.field is null or not text");
    HW_ASSIGN(const auto topic, topics_.rewrite(route.value.as_string()));
    HW_ASSIGN(TypedValue id, column(row, "table.field.event.id"));
    // It describes the columns of the outbox table, not the message.
    std::erase_if(record.headers, [](const auto& header) { return header.key == cdc::column_types_header; });
    record.headers.push_back({"id", std::move(id)});
    HW_ASSIGN(record.key, column(row, "table.field.event.key"));
    HW_ASSIGN(record.timestamp, time_of(record.value, row));
    record.partition.reset();
    HW_ASSIGN(Fields envelope, place_columns(row, record));
    HW_TRY(write_value(row, route.value.as_string(), std::move(envelope), record.value));
    record.topic = topic.value_or(std::string(route.value.as_string()));
    return Verdict::keep;
  }

 private:
  Result<TypedValue> column(const TypedValue& row, std::string_view key) const {
    auto found = member(row, config_.text(key));
    if (!found) return failure(fmt::format("the row has no column {}; see {}", config_.text(key), key));
    return found;
  }

  Result<Verdict> skip_update(const std::string& topic) const {
    const std::string& behavior = config_.text("table.op.invalid.behavior");
    if (behavior == "fatal") return failure("a row of the outbox table was updated");
    if (log_ != nullptr && behavior == "warn") log_->warn("Skipping an update of the outbox table of {}", topic);
    if (log_ != nullptr && behavior == "error") log_->error("Skipping an update of the outbox table of {}", topic);
    return Verdict::drop;
  }

  Result<std::optional<std::int64_t>> time_of(const TypedValue& event, const TypedValue& row) const {
    if (!config_.text("table.field.event.timestamp").empty()) {
      HW_ASSIGN(const TypedValue time, column(row, "table.field.event.timestamp"));
      if (!time.value.is_null()) return milliseconds_of(time);
    }
    HW_ASSIGN(const TypedValue time, member(event, "ts_ms"));
    return time.value.is_null() ? std::nullopt : std::optional(time.value.as_int());
  }

  // Returns those for the envelope.
  Result<Fields> place_columns(const TypedValue& row, Record& record) const {
    Fields envelope;
    for (const Placement& placement : placements_) {
      if (!row.schema.field_index(placement.column) && !config_.flag("table.fields.additional.error.on.missing"))
        continue;
      HW_ASSIGN(const TypedValue value, member(row, placement.column));
      if (placement.place == "header") {
        record.headers.push_back({placement.name, value});
      } else if (placement.place == "envelope") {
        envelope.push_back({placement.name, value.schema, value.value});
      } else {
        HW_ASSIGN(record.partition, int32_of(value, placement.column));
      }
    }
    return envelope;
  }

  // As in Debezium, a payload that cannot be expanded stays text.
  TypedValue expanded(TypedValue payload) const {
    if (!config_.flag("table.expand.json.payload") || payload.value.type() != Type::string) return payload;
    const std::string& nulls = config_.text(nulls_key);
    auto value = expand_json(payload.value.as_string(), config_.text("table.field.event.payload"),
                             nulls == "keep"     ? JsonNulls::keep
                             : nulls == "ignore" ? JsonNulls::omit
                                                 : JsonNulls::as_bytes);
    if (value) return std::move(*value);
    if (log_ != nullptr)
      log_->warn("An outbox payload cannot be expanded as JSON and stays text: {}", value.error().text);
    return payload;
  }

  Result<Verdict> write_value(const TypedValue& row, std::string_view route, Fields envelope, TypedValue& out) {
    HW_ASSIGN(const TypedValue payload, column(row, "table.field.event.payload"));
    const bool is_empty =
        payload.value.is_null() || (payload.value.type() == Type::string && trim(payload.value.as_string()).empty());
    if (is_empty && config_.flag("route.tombstone.on.empty.payload")) {
      out = {};
      return Verdict::keep;
    }
    out = expanded(payload);
    if (std::ranges::count(placements_, "envelope", &Placement::place) == 0) return Verdict::keep;
    envelope.insert(envelope.begin(), {"payload", out.schema, out.value});
    std::string name = row.schema.name();
    name.insert(name.rfind('.') + 1, fmt::format("{}{}", route, name.empty() ? "" : "."));
    std::optional<std::int32_t> version;
    if (const std::string& field = config_.text("table.field.event.schema.version"); !field.empty()) {
      HW_ASSIGN(const TypedValue number, member(row, field));
      HW_ASSIGN(version, int32_of(number, field));
    }
    return write(out, envelope, Schema::structure({}).with_name(std::move(name)).with_version(version));
  }

  Rewriter topics_;
  std::vector<Placement> placements_;
  Config config_;
  const Logger* log_ = nullptr;
};

Properties former_outbox_defaults(const Properties& given) {
  for (const char* key : {"table.expand.json.payload", "debezium.expand.json.payload"})
    if (http::equals_ignoring_case(trimmed_value(given, key), "true")) return {{nulls_key, "ignore"}};
  return {};
}

}  // namespace

void add_outbox_router(std::vector<TransformClass>& classes) {
  using enum KeyType;
  std::vector<ConfigKey> keys{
      {"table.field.event.id", string, "id", "The column for the id header."},
      {"table.field.event.key", string, "aggregateid", "The column for the key."},
      {"table.field.event.payload", string, "payload", "The column for the value."},
      {"table.field.event.timestamp", string, unset, "Timestamp column; default: the event's time."},
      {"table.field.event.schema.version", string, unset, "The column for the version of the envelope's schema."},
      {placement_key, list, unset,
       "Additional columns, as COLUMN:PLACE[:NAME], where PLACE is header, envelope or partition."},
      {"table.fields.additional.error.on.missing", boolean, "true", "Fail if an additional column is missing."},
      {"table.expand.json.payload", boolean, "false", "Turn a payload of JSON text into a struct."},
      {nulls_key, string, "keep",
       "Whether null fields of an expanded JSON payload stay without a type, are omitted or become optional bytes.",
       "keep,ignore,optional_bytes"},
      {"table.op.invalid.behavior", string, "warn",
       "What to do when an outbox row is updated: 'fatal' fails the task; 'warn' and 'error' log and skip the update.",
       "warn,error,fatal"},
      {"route.by.field", string, "aggregatetype", "The column that chooses the topic."},
      {"route.topic.regex", string, "(?<routedByValue>.*)", "Regex applied to the route.by.field value."},
      {"route.topic.replacement", string, "outbox.event.${routedByValue}", "The target topic name."},
      {"route.tombstone.on.empty.payload", boolean, "false", "Write a tombstone for a null or empty payload."},
      older_key("table.field.event.payload.id", "table.field.event.key"),
      older_key("debezium.op.invalid.behavior", "table.op.invalid.behavior"),
      older_key("debezium.expand.json.payload", "table.expand.json.payload"),
      refused_key("field.name.adjustment.mode", "Use the converter's scrub.invalid.names=true.", "none"),
      {"table.field.event.type", unused, unset, "Use table.fields.additional.placement to add the event type column."},
      {"tracing.", unused, unset, "Tracing is not supported."}};
  classes.push_back({"io.debezium.transforms.outbox.EventRouter", std::move(keys), create_transform<EventRouter>,
                     former_outbox_defaults});
}

}  // namespace highwater::connect
