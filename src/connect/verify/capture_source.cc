#include "connect/verify/capture_source.h"

#include <fmt/core.h>

#include <algorithm>
#include <random>

#include "common/http/message.h"
#include "connect/connectors/capture/gaps.h"
#include "connect/connectors/capture/signals.h"
#include "connect/connectors/capture/table.h"
#include "connect/verify/capture_rules.h"

namespace highwater::connect::verify {
namespace {

using comparison::Encoding;
using comparison::TimeUnit;

constexpr std::size_t max_waiting_signals = 8;

}  // namespace

CaptureSource::~CaptureSource() {
  for (const std::string& id : signals_)
    if (!connector_.environment().statuses.withdraw_signal(connector_.connector_name(), id)) break;
}

Sample::Column CaptureSource::column_of(const SourceTable& table, const comparison::Column& column) {
  const Config& config = connector_.config().own;
  Sample::Column result{.names_itself = options().describes(table.full_name(), column.name, column.type.name),
                        .loss = loss_of(column.type)};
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

TaskResult<Probe> CaptureSource::probe_of(const SourceTable& table, const Sample& sample,
                                          const Definition& definition) {
  const Schema text = Schema(Type::string).optional();
  std::vector<capture::ColumnInfo> infos;
  Places places;
  for (std::size_t place = 0; place < sample.table->columns.size(); ++place) {
    const comparison::Column& column = sample.table->columns[place];
    const bool is_published = table.published_columns.is_null() ||
                              std::ranges::count(table.published_columns.items(), column.name, &Json::text) > 0;
    // A publication cannot list a generated column before PostgreSQL 18, and the copy should not lack it unnoticed.
    if (!is_published && !definition.columns[place].is_generated) continue;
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
  Probe probe;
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
  HW_ASSIGN(const std::shared_ptr<SqlTable> opened,
            SqlTable::open(database(), table.full_name(), {quoted, table.excludes_children, table.condition}));
  sample.table = opened;
  std::vector<std::string> names;
  for (const comparison::Column& column : sample.table->columns) {
    names.push_back(column.name);
    sample.columns.push_back(column_of(table, column));
  }
  for (std::size_t place = 0; place < names.size(); ++place)
    if (database().is_postgres() && opened->definition().columns[place].is_generated)
      sample.columns[place].is_sent =
          table.sends_generated && std::ranges::count(table.published_columns.items(), names[place], &Json::text) > 0;
  sample.key = options().key_cells(table.full_name(), names);
  if (sample.key.empty()) sample.key = opened->primary_key();
  const DroppedChanges dropped = dropped_changes(options().skipped_operations, table.unpublished_operations);
  sample.keeps_deleted = dropped.keeps_deleted;
  if (!options().streams()) sample.deletes_missing = "the source has snapshot.mode=initial_only";
  HW_ASSIGN(sample.probe, probe_of(table, sample, opened->definition()));
  sample.probe.doubt = dropped.doubt;
  if (options().snapshot_queries.contains(table.full_name()))
    sample.probe.doubt = "snapshot.select.statement.overrides has a query for this table, which may leave out rows";
  return sample;
}

std::string CaptureSource::waiting_signals(std::size_t limit) {
  const std::string& name = connector_.connector_name();
  std::erase_if(signals_,
                [&](const std::string& id) { return !connector_.environment().statuses.has_signal(name, id); });
  if (signals_.size() <= limit) return "";
  return fmt::format("the source {} has not yet accepted the signal {}", name, signals_.front());
}

TaskResult<std::string> CaptureSource::obstacle(const SourceTable& table) {
  // Only an offset that is read afterwards has their requests.
  if (std::string waiting = waiting_signals(0); !waiting.empty()) return waiting;
  HW_ASSIGN(const std::vector<SourceOffset> offsets, connector_.offsets());
  const auto found = std::ranges::find(offsets, options().prefix,
                                       [](const SourceOffset& entry) { return entry.partition["server"].text(); });
  const Json offset = found == offsets.end() ? Json() : found->offset;
  const capture::Gaps reported(offset, options(), connector_);
  const std::string source = "the source " + connector_.connector_name();
  const std::optional<std::string> position = offset.is_null() ? std::nullopt : position_behind_mark(offset);
  if (!position) return source + " has not finished its snapshot";
  if (!options().streams()) return "";
  if (!position->empty()) return fmt::format("{} has committed {}", source, *position);
  HW_ASSIGN(const bool is_seen, is_visible(offset));
  if (!is_seen) return source + " has sent a transaction that is not yet visible in the database";
  HW_ASSIGN(const bool is_known, knows_definition(table, offset, offsets));
  if (!is_known) return fmt::format("{} has yet to notice that {} was altered", source, table.full_name());
  const auto queue = capture::SnapshotQueue::from_offset(offset);
  if (std::ranges::count(queue.requests, table.full_name(), &capture::SnapshotRequest::table) == 0) return "";
  if (queue.is_paused) return fatal(fmt::format("the incremental snapshot of {} is paused", table.full_name()));
  return fmt::format("{} has {} incremental snapshots to finish; the first one has read its table up to {:.40}", source,
                     queue.requests.size(), queue.progress.last.empty() ? "its start" : queue.progress.last.front());
}

TaskResult<> CaptureSource::send_signal(std::string_view type, Json data) {
  std::random_device random;
  const std::string& id = signals_.emplace_back(fmt::format("verify-{:08x}{:08x}", random(), random()));
  Json signal = Json::object({{"id", id}, {"type", type}});
  signal.add("data", std::move(data));
  const auto sent = connector_.environment().statuses.send_signal(connector_.connector_name(), id, signal);
  if (!sent) return retriable(sent.error().text);
  return {};
}

TaskResult<> CaptureSource::close_gaps(const SourceTable& table) {
  HW_TRY(check_requests());
  return send_signal("close-gaps", signal_about(table.schema, table.name));
}

TaskResult<> CaptureSource::check_requests() const {
  if (!options().streams())
    return fatal(fmt::format("the source {} has snapshot.mode=initial_only", connector_.connector_name()));
  return connector_.check_running();
}

TaskResult<std::string> CaptureSource::request_rows(const SourceTable& table,
                                                    std::span<const comparison::Column> columns,
                                                    std::span<const Key> keys, const std::string& sink) {
  HW_TRY(check_requests());
  if (std::string waiting = waiting_signals(max_waiting_signals - 1); !waiting.empty()) return waiting;
  HW_TRY(send_signal("execute-snapshot", repair_request(table.schema, table.name, columns, keys, sink)));
  return "";
}

}  // namespace highwater::connect::verify
