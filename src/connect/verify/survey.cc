#include "connect/verify/survey.h"

#include <algorithm>
#include <utility>

#include "common/foundation/base/try.h"
#include "connect/api/change_headers.h"
#include "connect/runtime/config/topic_sets.h"

namespace highwater::connect::verify {
namespace {

using OpenSource = std::unique_ptr<Source> (*)(Connector&);
using OpenTarget = TaskResult<std::unique_ptr<Target>> (*)(Connector&);

OpenSource source_opener(const ConnectorClass& type) {
  if (type.name.ends_with(".PostgresConnector")) return postgres_capture_source;
  if (type.name.ends_with(".MySqlConnector") || type.name.ends_with(".MariaDbConnector")) return mysql_capture_source;
  return type.name.ends_with(".JdbcSourceConnector") ? polling_source : nullptr;
}

OpenTarget target_opener(const ConnectorClass& type) {
  if (type.name.ends_with(".JdbcSinkConnector")) return jdbc_target;
  if (type.name.ends_with("searchSinkConnector")) return elasticsearch_target;
  return type.name.ends_with(".IcebergSinkConnector") ? iceberg_target : nullptr;
}

bool may_overlap(const TopicSets& some, const TopicSets& others) {
  const auto covers = [](const TopicSet& a, const TopicSet& b) {
    return a.is_prefix ? b.name.starts_with(a.name) : a == b;
  };
  return std::ranges::any_of(some, [&](const TopicSet& a) {
    return std::ranges::any_of(others, [&](const TopicSet& b) { return covers(a, b) || covers(b, a); });
  });
}

std::function<bool(const std::string&)> subscription_of(const ConnectorConfig& sink) {
  const std::vector<std::string> listed = sink.common.list("topics");
  if (!listed.empty()) return [listed](const std::string& topic) { return std::ranges::count(listed, topic) > 0; };
  return [pattern = std::make_shared<Result<Regex>>(Regex::compile(sink.common.text("topics.regex")))](
             const std::string& topic) { return *pattern && (*pattern)->matches(topic).value_or(false); };
}

// The records at the end of partition 0, which has the truncate events, may be markers of transactions.
constexpr std::int64_t last_offsets = 4;

bool is_final_truncate(const Record& record, const TypedValue& event) {
  return cdc::operation_code(event) == 't' &&
         std::ranges::count(record.headers, reread_begin_header, &Header::key) == 0;
}

std::string destination_of(const ConnectorConfig& sink) {
  const std::string& url = sink.own.text("connection.url");
  return url.substr(0, url.find('?')) + " " + sink.own.text("iceberg.catalog.uri") + " " +
         sink.own.text("iceberg.catalog.warehouse") + " " + sink.own.text("iceberg.catalog.prefix");
}

}  // namespace

bool is_verifiable(const ConnectorClass& type) {
  return source_opener(type) != nullptr || target_opener(type) != nullptr;
}

bool may_feed(const ConnectorConfig& source, const ConnectorConfig& sink) {
  return !source.errors.empty() || may_overlap(data_topics(source), data_topics(sink));
}

bool keeps_copy_of(const ConnectorConfig& sink, const std::string& topic) {
  return sink.type->offset_use != nullptr && sink.type->offset_use(sink.own).orders_keys &&
         subscription_of(sink)(topic);
}

bool share_destination(const ConnectorConfig& sink, const ConnectorConfig& other) {
  return destination_of(sink) == destination_of(other);
}

Survey::Survey(const TaskEnvironment& environment, const SinkAndSources& connectors,
               const std::stop_token& cancellation)
    : sink_(environment, connectors.sink, connectors.sink_state, cancellation),
      omits_sources_(connectors.omits_sources) {
  for (const auto& [name, state] : connectors.sources) connectors_.emplace_back(environment, name, state, cancellation);
}

TaskResult<> Survey::run(comparison::Pace& pace, Milliseconds timeout) {
  if (!sink_.config().errors.empty()) return fatal(sink_.config().error_text());
  const OpenTarget open = target_opener(*sink_.config().type);
  HW_ASSIGN(target_, open(sink_));
  reads_ = subscription_of(sink_.config());
  for (Connector& connector : connectors_)
    if (const TaskResult<> listed = add_source(connector, pace, timeout); !listed)
      problems.push_back(
          {connector.connector_name(), "the source's tables cannot be compared: " + listed.error().text});
  return {};
}

TaskResult<> Survey::add_source(Connector& connector, comparison::Pace& pace, Milliseconds timeout) {
  if (!connector.config().errors.empty()) return fatal(connector.config().error_text());
  Source& source = *(sources_[&connector] = source_opener(*connector.config().type)(connector));
  for (const std::string& topic : source.other_topics()) topics.insert(topic);
  pace.report("listing the tables of " + connector.connector_name());
  HW_ASSIGN(std::vector<SourceTable> listed, retrying(pace, timeout, [&] { return source.tables(); }));
  for (SourceTable& table : listed) {
    HW_TRY(pace.pause({}));
    Feed feed{&connector, &source, std::move(table), &sink_, target_.get()};
    const TaskResult<Trace> traced = retrying(pace, timeout, [&] { return trace(feed, reads_); });
    if (!traced) problems.push_back({feed.table.full_name(), traced.error().text, true});
    if (!traced || traced->topic.empty()) continue;
    for (const comparison::Column& column : traced->sample.table->columns) columns.insert(column.name);
    tables.insert(feed.table.full_name());
    topics.insert(feed.topic = traced->topic);
    for (const Landing& landing : traced->writes) {
      feed.copy = landing.table;
      copies[landing.table].push_back(feed);
    }
  }
  return {};
}

TaskResult<> Survey::wait_for_sources(const std::string& topic, comparison::Pace& pace, Milliseconds timeout) {
  for (const auto& entry : sources_) {
    if (!topic.starts_with(entry.first->config().own.text("topic.prefix") + ".")) continue;
    HW_TRY(entry.second->mark({}));
    HW_TRY(wait_while(pace, timeout, [&](Milliseconds) -> TaskResult<std::string> {
      HW_TRY(entry.first->check_running());
      return entry.second->obstacle({});
    }));
  }
  return {};
}

TaskResult<bool> Survey::has_rows(const std::string& table) {
  HW_ASSIGN(const std::shared_ptr<comparison::Table> copy, target_->open(table));
  if (copy->columns.empty()) return false;
  bool has_row = false;
  constexpr std::size_t first_column[] = {0};
  const TaskResult<> read = copy->scan(first_column, [&](std::span<const Cell>) -> TaskResult<> {
    has_row = true;
    return fatal("one row is enough");
  });
  if (!has_row) HW_TRY(read);
  return has_row;
}

TaskResult<bool> Survey::is_emptied(const std::string& topic, comparison::Pace& pace, Milliseconds timeout) {
  HW_TRY(wait_for_sources(topic, pace, timeout));
  Topics reader(sink_, {topic});
  reader.keep_change_events();
  HW_ASSIGN(const kafka::Offsets ends, reader.ends());
  HW_ASSIGN(kafka::Offsets starts, reader.starts());
  for (const auto& [partition, end] : ends)
    starts[partition] = partition.index == 0 ? std::max(starts[partition], end - last_offsets) : end;
  std::vector<Landing> landings;
  HW_TRY(reader.read_since(starts, Topics::Reading::committed,
                           [&](const Record* record, const TypedValue& event) -> TaskResult<> {
                             landings.clear();
                             if (record != nullptr && is_final_truncate(*record, event))
                               landings = target_->landings(*record).value_or(std::vector<Landing>());
                             return {};
                           }));
  if (landings.empty()) return false;
  HW_TRY(wait_while(pace, timeout, [&](Milliseconds) { return reader.obstacle(ends); }));
  for (const Landing& landing : landings) {
    if (copies.contains(landing.table)) continue;
    HW_ASSIGN(const bool is_filled, has_rows(landing.table));
    if (is_filled) return false;
  }
  return true;
}

}  // namespace highwater::connect::verify
