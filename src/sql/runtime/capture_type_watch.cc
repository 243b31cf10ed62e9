#include "sql/runtime/capture_type_watch.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <utility>

#include "common/io/linux/wait.h"
#include "serde/cdc/types.h"
#include "sql/engine/captured_types.h"
#include "sql/formats/written_record_reader.h"
#include "sql/runtime/capture_sample.h"
#include "sql/types/database_type.h"
#include "sql/types/microseconds.h"

namespace highwater::sql {

enum class WrittenType : std::uint8_t {
  other,
  boolean,
  integer,
  decimal,
  floating,
  text,
  enumeration,
  uuid,
  json,
  date,
  time,
  local_time,
  instant,
  // JSON without schemas shows no more.
  json_number,
  json_string,
};

namespace {

constexpr auto written_type_names = std::to_array<std::string_view>(
    {"another type", "boolean", "an integer", "numeric", "a floating-point number", "text", "an enum", "uuid", "JSON",
     "date", "time", "timestamp", "timestamptz", "a number", "text"});

constexpr kafka::Milliseconds type_check_interval{3000};
constexpr kafka::Milliseconds type_check_per_table{100};  // bounds the load of many tables
constexpr kafka::Milliseconds type_sample_limit{2000};
constexpr kafka::Milliseconds refused_sample_interval{300'000};  // the brokers log each refusal

WrittenType type_in_schema(const serde::Schema& schema) {
  using enum WrittenType;
  const std::optional<cdc::TimeType> named = cdc::time_type_of(schema);
  if (named && named->kind == cdc::TimeType::Kind::duration) return other;
  if (named && named->kind == cdc::TimeType::Kind::zoned_timestamp) return instant;
  const serde::Type type = named ? cdc::model_type(*named) : schema.type();
  if (type == serde::Type::timestamp) return local_time;
  if (type == serde::Type::date) return date;
  if (type == serde::Type::time) return time;
  if (type == serde::Type::boolean) return boolean;
  if (type == serde::Type::decimal || cdc::is_variable_decimal(schema)) return decimal;
  if (serde::is_integer(type)) return integer;
  if (serde::is_float(type)) return floating;
  if (type != serde::Type::string) return other;
  if (schema.name().ends_with(".data.Enum")) return enumeration;
  if (schema.name().ends_with(".data.Uuid")) return uuid;
  return schema.name().ends_with(".data.Json") ? json : text;
}

std::optional<WrittenType> type_in_event(const cdc::Member& member) {
  if (member.schema) return type_in_schema(member.schema);
  const serde::Type type = member.value.type();
  if (type == serde::Type::null) return std::nullopt;
  if (type == serde::Type::boolean) return WrittenType::boolean;
  if (type == serde::Type::string) return WrittenType::json_string;
  const bool is_number = serde::is_integer(type) || serde::is_float(type) || type == serde::Type::decimal;
  return is_number ? WrittenType::json_number : WrittenType::other;
}

// Whether a column of that type gives the database's answers, as far as the events show.
bool stands_for(const Type& declared, WrittenType written) {
  using Kind = DatabaseType::Kind;
  const Kind kind = declared.database_type().kind;
  const bool is_time = declared.is(TypeKind::timestamp) || is_precise_time(declared);
  const bool is_text = declared.is(TypeKind::string) && !is_time;
  const bool is_integer = declared.is(TypeKind::integer) || declared.is(TypeKind::bigint);
  const bool may_be_any = kind == Kind::unknown || kind == Kind::mysql_text || kind == Kind::mysql_enum;
  switch (written) {
    case WrittenType::other:
      return declared.is_nested() || declared.is(TypeKind::bytes) || kind == Kind::interval;
    case WrittenType::boolean:
      return declared.is(TypeKind::boolean);
    case WrittenType::integer:
      return is_integer;
    case WrittenType::decimal:
      return declared.is(TypeKind::decimal);
    case WrittenType::floating:
      return declared.is(TypeKind::float64);
    case WrittenType::text:
      return is_text && !is_enum(declared) && !is_uuid(declared) && !is_json_text(declared);
    case WrittenType::enumeration:
      return is_text && (may_be_any || is_enum(declared));
    case WrittenType::uuid:
      return is_text && (may_be_any || is_uuid(declared));
    case WrittenType::json:
      return is_text && (may_be_any || is_json_text(declared) || kind == Kind::opaque);
    case WrittenType::date:
      return declared.is(TypeKind::date);
    case WrittenType::time:
      return declared.is(TypeKind::time);
    case WrittenType::local_time:
      return is_time && kind != Kind::instant && kind != Kind::precise_instant;
    case WrittenType::instant:
      return is_time && kind != Kind::local_time && kind != Kind::precise_local_time;
    case WrittenType::json_number:
      return !is_text && !declared.is(TypeKind::boolean);
    case WrittenType::json_string:
      return !is_integer && !declared.is(TypeKind::boolean);
  }
  return true;
}

bool has_enum(const Source& table) { return std::ranges::any_of(table.columns, has_labels, &Column::type); }

// Unlike describe_extent(), it gives up soon, so that absent brokers do not delay the server's stop.
SqlResult<TopicExtent> offsets_to_sample(Clients& clients, const std::string& topic) {
  kafka::Admin admin = clients.admin().with({.timeout = type_sample_limit});
  const auto facts = admin.describe_topic(topic);
  if (!facts) return cluster_error(topic, facts.error());
  const kafka::Partitions partitions = all_partitions(topic, std::ssize(facts->partitions));
  TopicExtent extent{.id = facts->id};
  for (const std::int64_t end : {kafka::earliest, kafka::latest}) {
    for (const auto& [partition, offset] : admin.list_offsets(partitions, end)) {
      if (!offset) return cluster_error(topic, offset.error());
      (end == kafka::earliest ? extent.starts : extent.ends).push_back(*offset);
    }
  }
  return extent;
}

}  // namespace

CaptureTypeWatch::CaptureTypeWatch(const ServerSettings& settings, CommandLog& commands, PersistentQueries& queries,
                                   ClientsPtr clients, Logger log)
    : settings_(settings),
      commands_(commands),
      clients_(std::move(clients)),
      log_(std::move(log)),
      task_(settings.runtime.create_task([this] { return step(); })) {
  queries.on_reconciled(task_.waker());
}

void CaptureTypeWatch::stop() {
  is_stopping_ = true;
  task_.stop();
}

const CaptureTypeWatch::History* CaptureTypeWatch::history_of(const std::string& topic,
                                                              const std::string& column) const {
  const auto columns = histories_.find(topic);
  if (columns == histories_.end()) return nullptr;
  const auto found = columns->second.find(upper_case(column));
  return found == columns->second.end() ? nullptr : &found->second;
}

std::string_view CaptureTypeWatch::new_type_of(const std::string& topic, const Column& column) const {
  const MutexLock lock(mutex_);
  const History* history = history_of(topic, column.name);
  const auto fits = [&](WrittenType written) { return stands_for(column.type, written); };
  if (history == nullptr || fits(history->latest) || std::ranges::none_of(history->seen, fits)) return {};
  return written_type_names.at(std::to_underlying(history->latest));
}

// One table is sampled in each step, so that a stop need not wait for all.
kafka::Milliseconds CaptureTypeWatch::step() {
  const kafka::BlockingScope blocking;
  if (is_stopping_) return kafka::Task::until_woken;
  const LogStatePtr state = commands_.state();
  const auto& sources = state->engine.catalog().sources;
  std::erase_if(sampled_, [&](const auto& entry) { return !sources.contains(entry.first); });
  std::set<std::string_view> topics;
  const Source* next = nullptr;
  for (const auto& [name, source] : sources) {
    if (!source->has_envelope) continue;
    topics.insert(source->topic);
    const Instant due = sampled_[name].due;
    if (next == nullptr || due < sampled_[next->name].due) next = source.get();
  }
  {
    const MutexLock lock(mutex_);
    std::erase_if(histories_, [&](const auto& entry) { return !topics.contains(entry.first); });
  }
  if (next == nullptr) return kafka::Task::until_woken;
  Sampled& sampled = sampled_[next->name];
  if (!io::has_passed(sampled.due)) return std::max(io::time_until(sampled.due), kafka::Milliseconds(1));
  const SourcePtr table = state->engine.latest_source(next->name);
  const SqlResult<void> done = sample(table, state->engine, sampled);
  if (!done && has_enum(*table) && done.error().text != sampled.failure && !is_stopping_)
    log_.warn("Cannot look for new labels of the enums of {}: {}", table->name, done.error().text);
  sampled.failure = done ? "" : done.error().text;
  const bool is_refused = !done && done.error().kind == ErrorKind::denied;
  // Queries fail while a label is unknown, so its table does not wait for the others.
  const kafka::Milliseconds interval =
      std::max(type_check_interval, type_check_per_table * (has_enum(*table) ? 1 : std::ssize(sampled_)));
  sampled.due = io::deadline_after(is_refused ? refused_sample_interval : interval);
  return kafka::Task::at_once;
}

SqlResult<void> CaptureTypeWatch::add_types(const SourcePtr& table, const Columns& sampled) {
  const std::optional<Source> changed = with_new_types(*table, sampled);
  if (!changed) return {};
  HW_TRY(commands_.healthy());
  bool is_outdated = false;  // as when another server was first; the new definition is sampled next
  const auto done = commands_.submit([&](const Engine& current) -> SqlResult<Submission> {
    is_outdated = current.latest_source(table->name) != table;
    if (is_outdated) return unavailable("It was changed in the meantime.");
    return Submission{fmt::format("table/{}/labels", table->name),
                      Command{.source = std::make_shared<Source>(*changed)}};
  });
  if (is_outdated) return {};
  HW_TRY(done);
  log_.info("Table {} now has the labels, collations and microseconds of its latest events", table->name);
  return {};
}

SqlResult<void> CaptureTypeWatch::sample(const SourcePtr& source, const Engine& engine, Sampled& sampled) {
  const Source& table = *source;
  RegistryPtr registry = settings_.registry;
  for (const auto& [id, query] : engine.queries())
    if (query.latest().plan->reads(table.name)) registry = settings_.registry_for(query.latest());
  HW_ASSIGN(const TopicExtent extent, offsets_to_sample(*clients_, table.topic));
  if (extent.starts == extent.ends) return {};
  const bool is_new = sampled.table != source;
  if (!is_new && sampled.ends == extent.ends) return {};
  // Readers see both samples at once, since the first events alone could show a type that has been changed back.
  std::map<std::string, History> columns;
  if (const MutexLock lock(mutex_); histories_.contains(table.topic)) columns = histories_.at(table.topic);
  WrittenRecordReader reader(table, RecordPart::value, registry);
  bool lacks_registry = false;
  Columns labeled;  // by the newest event
  std::int64_t newest = -1;
  const auto note_types = [&](const kafka::Received& record) {
    if (lacks_registry) return;
    const auto event = reader.read(*record.value, record.headers);
    lacks_registry = !event && event.error().kind == serde::Error::Kind::unreachable;
    if (!event || !cdc::is_envelope(*event)) return;
    if (record.timestamp >= newest) {
      labeled = columns_as_captured(table, registry, *record.value, record.headers).value_or(Columns());
      newest = record.timestamp;
    }
    const serde::TypedValue row = cdc::member_named(*event, "after");
    if (row.value.is_null() || !cdc::has_members(row.value, row.schema)) return;
    for (std::size_t i = 0; i < row.value.size() && columns.size() < 2 * max_columns; ++i) {
      const cdc::Member member = cdc::member_of(row.value, row.schema, i);
      const std::optional<WrittenType> type = type_in_event(member);
      if (!type) continue;
      History& history = columns[upper_case(member.name)];
      if (history.seen.empty() || record.timestamp >= history.timestamp) {
        history.latest = *type;
        history.timestamp = record.timestamp;
      }
      history.seen.insert(*type);
    }
  };
  TopicExtent first = extent;
  for (std::size_t i = 0; i < first.ends.size(); ++i)
    first.ends[i] = std::min(first.ends[i], first.starts[i] + sampled_offsets);
  const auto should_stop = [&] { return is_stopping_.load(); };
  // The first events may be in slow storage. Labels do not need them, and the next sample tries again.
  const bool lacks_first = is_new && first.ends != extent.ends &&
                           !visit_last_events(*clients_, table, first, type_sample_limit, note_types, should_stop);
  const kafka::Milliseconds limit = has_enum(table) ? sample_limit : type_sample_limit;
  HW_TRY(visit_last_events(*clients_, table, extent, limit, note_types, should_stop));
  if (is_stopping_) return {};
  if (lacks_registry) return unavailable("The registry cannot be reached.");
  {
    const MutexLock lock(mutex_);
    histories_[table.topic] = std::move(columns);
  }
  HW_TRY(add_types(source, labeled));
  if (lacks_first) return {};
  sampled.table = source;
  sampled.ends = extent.ends;
  return {};
}

}  // namespace highwater::sql
