#include "connect/verify/capture_source.h"

#include <fmt/core.h>

#include <algorithm>
#include <random>

#include "common/http/message.h"
#include "connect/connectors/capture/signals.h"
#include "connect/connectors/capture/table.h"

namespace highwater::connect::verify {
namespace {

using comparison::Encoding;
using comparison::TimeUnit;

constexpr std::size_t max_signal_bytes = 2000;  // Debezium's manual gives the column 2048 characters

std::string doubt_of(const capture::Options& options, const std::string& table) {
  if (options.skips('c') || options.skips('u')) return "skipped.operations leaves out inserts or updates";
  if (options.snapshot_queries.contains(table)) return "snapshot.select.statement.overrides has a query for it";
  return {};
}

Json signal_value(const std::string& text, Kind kind) {
  if (kind != Kind::bytes) return text;
  std::string digits = "\\x";
  comparison::append_hex(digits, text);
  return digits;
}

}  // namespace

Sample::Column CaptureSource::column_of(const SourceTable& table, const comparison::Column& column) {
  const Config& config = connector_.config().own;
  Sample::Column result{.names_itself = options().describes(table.full_name(), column.name, column.type.name)};
  comparison::Conversion& conversion = result.conversion;
  conversion.makes_doubles = config.text("decimal.handling.mode") == "double";
  const std::string& binary = config.text("binary.handling.mode");
  conversion.encoding = binary == "hex"               ? Encoding::hex
                        : binary == "base64"          ? Encoding::base64
                        : binary == "base64-url-safe" ? Encoding::base64_url
                                                      : Encoding::none;
  const std::string& times = config.text("time.precision.mode");
  conversion.timestamp_unit = times == "connect"              ? TimeUnit::milliseconds
                              : times == "nanoseconds"        ? TimeUnit::nanoseconds
                              : times.starts_with("adaptive") ? TimeUnit::by_digits
                                                              : TimeUnit::microseconds;
  const bool has_microseconds = conversion.timestamp_unit == TimeUnit::by_digits &&
                                (times == "adaptive_time_microseconds" || !database().is_postgres());
  conversion.time_unit = has_microseconds ? TimeUnit::microseconds : conversion.timestamp_unit;
  conversion.shifts_timestamps = times == "connect";
  for (const capture::LengthRule& rule : options().truncations)
    if (rule.columns.matches(table.full_name() + "." + column.name))
      conversion.max_length = std::min(conversion.max_length, rule.length);
  return result;
}

TaskResult<Probe> CaptureSource::probe_of(const SourceTable& table, const Sample& sample) {
  const Schema text = Schema(Type::string).optional();
  std::vector<capture::ColumnInfo> infos;
  Places places;
  for (std::size_t place = 0; place < sample.table->columns.size(); ++place) {
    const comparison::Column& column = sample.table->columns[place];
    const bool is_published = table.published_columns.is_null() ||
                              std::ranges::count(table.published_columns.items(), column.name, &Json::text) > 0;
    // A publication cannot list a generated column before PostgreSQL 18, and the copy should not lack it unnoticed.
    if (!is_published && !sample.table->definition().columns[place].is_generated) continue;
    places.push_back(place);
    infos.push_back({.name = column.name, .type_name = column.type.name, .schema = text});
    if (const auto found = std::ranges::find(sample.key, place); found != sample.key.end())
      infos.back().key_position = static_cast<int>(found - sample.key.begin());
  }
  const bool is_postgres = database().is_postgres();
  const char* const kind = is_postgres ? "postgresql" : "mysql";
  std::vector<serde::Field> own{{"table", text}};
  constexpr std::string_view postgres_fields = "schema,txId,lsn,xmin";
  constexpr std::string_view mysql_fields = "server_id,gtid,file,pos,row,thread,query";
  for (const std::string_view name : http::split_list(is_postgres ? postgres_fields : mysql_fields))
    own.push_back({std::string(name), text});
  const Schema block_schema = capture::source_schema(kind, own);
  Value block = capture::source_block(block_schema, kind, options().prefix,
                                      is_postgres ? connector_.config().own.text("database.dbname") : table.schema);
  capture::set_source_time(block.mutable_items(), 0);
  block.mutable_items()[capture::source_field::first_own] = Value::string(table.name);
  if (is_postgres) block.mutable_items()[capture::source_field::first_own + 1] = Value::string(table.schema);

  const auto events = capture::Table::create(table.full_name(), infos, block_schema, options(), connector_.log());
  if (!events) return fatal(events.error().text);
  const auto markers = [&](bool is_key) {
    return [&places, is_key](const capture::Column& column) -> Result<Value> {
      return Marker{places[column.cell], is_key}.value();
    };
  };
  const capture::Row row{events->read_key(markers(true)).value_or(Value()),
                         events->read_value(markers(false)).value_or(Value())};
  Probe probe{.doubt = doubt_of(options(), table.full_name())};
  std::vector<Record> written;
  events->append_events({.operation = 'r', .after = row}, block, 0, written);
  if (!written.empty()) probe.write = std::move(written.front());
  if (!options().skips('d')) events->append_events({.operation = 'd', .before = row}, block, 0, probe.removal);
  return probe;
}

std::vector<std::string> CaptureSource::other_topics() const {
  std::vector topics{options().prefix, options().heartbeat_topic, options().transaction_topic, options().signal_topic};
  for (const std::string& table : options().signal_tables) topics.push_back(options().topic_of(table));
  return topics;
}

TaskResult<Sample> CaptureSource::sample(const SourceTable& table) {
  Sample sample{.sends_changes = options().streams()};
  const std::string quoted = database().quote_name(table.schema) + "." + database().quote_name(table.name);
  HW_ASSIGN(sample.table,
            SqlTable::open(database(), table.full_name(), {quoted, table.excludes_children, table.condition}));
  std::vector<std::string> names;
  for (const comparison::Column& column : sample.table->columns) {
    names.push_back(column.name);
    sample.columns.push_back(column_of(table, column));
  }
  sample.key = options().key_cells(table.full_name(), names);
  if (sample.key.empty()) sample.key = sample.table->primary_key();
  if (options().skips('d')) sample.keeps_deleted = "skipped.operations leaves out deletes";
  if (!options().streams()) sample.deletes_missing = "the source has snapshot.mode=initial_only";
  HW_ASSIGN(sample.probe, probe_of(table, sample));
  return sample;
}

bool CaptureSource::has_read_signals(const Json& offset) const {
  const Json positions = Json::parse(offset["signal_positions"].text()).value_or(Json());
  return last_signal_ < 0 || std::ranges::any_of(
                                 positions.items(),
                                 [&](const Json& position) {
                                   return position.at(0).as_int() == 0 && position.at(2).as_int() > last_signal_;
                                 });
}

TaskResult<std::string> CaptureSource::obstacle(const SourceTable& table) {
  HW_ASSIGN(const std::vector<SourceOffset> offsets, connector_.offsets());
  const auto found = std::ranges::find(offsets, options().prefix,
                                       [](const SourceOffset& entry) { return entry.partition["server"].text(); });
  const Json offset = found == offsets.end() ? Json() : found->offset;
  const std::string source = "the source " + connector_.connector_name();
  const std::optional<std::string> position = offset.is_null() ? std::nullopt : position_behind_mark(offset);
  if (!position) return source + " has not finished its snapshot";
  if (!options().streams()) return "";
  if (!position->empty()) return fmt::format("{} has committed {}", source, *position);
  HW_ASSIGN(const bool is_seen, is_visible(offset));
  if (!is_seen) return source + " has sent a transaction that queries do not see yet";
  if (!has_read_signals(offset)) return source + " has not read the signal";
  const auto queue = capture::SnapshotQueue::from_offset(offset);
  if (std::ranges::count(queue.requests, table.full_name(), &capture::SnapshotRequest::table) == 0) return "";
  if (queue.is_paused) return fatal(fmt::format("the incremental snapshot of {} is paused", table.full_name()));
  return fmt::format("{} has {} incremental snapshots to finish, the first at {:.40}", source, queue.requests.size(),
                     queue.progress.last.empty() ? "its start" : queue.progress.last.front());
}

TaskResult<> CaptureSource::send_signal(const Json& data) {
  std::random_device random;
  const std::string id = fmt::format("verify-{:08x}{:08x}", random(), random());
  if (!options().signal_tables.empty()) {
    // DATABASE.SCHEMA.TABLE names the connection's own database.
    const auto parts = http::split_list(options().signal_tables.front(), '.');
    std::string table;
    for (const std::string_view part : parts) table += (table.empty() ? "" : ".") + database().quote_name(part);
    return database().execute(fmt::format("INSERT INTO {} VALUES ('{}', 'execute-snapshot', {})", table, id,
                                          database().literal(data.dump(), Kind::text)));
  }
  if (!producer_) {
    kafka::Config settings = connector_.config().producer;
    settings.erase("transactional.id");
    settings["max.block.ms"] = "10000";
    auto opened = kafka::Producer::open(settings, connector_.environment().runtime);
    if (!opened) return kafka_error("Creating a producer", opened.error());
    producer_ = std::move(*opened);
  }
  const std::string value = Json::object({{"id", id}, {"type", "execute-snapshot"}, {"data", data}}).dump();
  const auto sent =
      producer_->deliver({.topic = options().signal_topic, .key = options().prefix, .value = value, .partition = 0});
  if (!sent) return kafka_error("Writing to " + options().signal_topic, sent.error());
  last_signal_ = sent->offset;
  return {};
}

TaskResult<> CaptureSource::request_rows(const SourceTable& table, std::span<const comparison::Column> columns,
                                         std::span<const Key> keys) {
  const std::string& name = connector_.connector_name();
  if (!options().streams()) return fatal(fmt::format("the source {} has snapshot.mode=initial_only", name));
  if (options().signal_tables.empty() && options().signal_topic.empty())
    return fatal(fmt::format(
        "the source {} takes no signals; set signal.data.collection or signal.enabled.channels=kafka", name));
  HW_TRY(connector_.check_running());
  // As a pattern, the name could match other tables too.
  const Json whole =
      Json::object({{"data-collections", Json::array({fmt::format("\"{}\".\"{}\"", table.schema, table.name)})}});
  if (keys.empty()) return send_signal(whole);
  Json names = Json::array();
  for (const comparison::Column& column : columns) names.push(column.name);
  const std::size_t frame_bytes = whole.dump().size() + names.dump().size() + 40;
  while (!keys.empty()) {
    Json values = Json::array();
    for (std::size_t bytes = frame_bytes; !keys.empty(); keys = keys.subspan(1)) {
      Json row = Json::array();
      for (std::size_t i = 0; i < columns.size(); ++i)
        row.push(signal_value(keys.front()[i].value_or(""), columns[i].type.kind));
      bytes += row.dump().size() + 1;
      if (bytes > max_signal_bytes && values.size() > 0) break;
      values.push(std::move(row));
    }
    Json data = whole;
    data.add("keys", Json::object({{"columns", names}, {"values", values}}));
    HW_TRY(send_signal(data));
  }
  return {};
}

}  // namespace highwater::connect::verify
