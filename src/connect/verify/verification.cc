#include "connect/verify/verification.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <deque>
#include <thread>
#include <utility>

#include "common/foundation/base/try.h"
#include "common/io/linux/wait.h"
#include "connect/runtime/config/topic_sets.h"
#include "connect/verify/table_route.h"

namespace highwater::connect::verify {
namespace {

using comparison::Outcome;

constexpr std::int64_t bytes_per_pause = 64 << 10;
constexpr Milliseconds retry_delay{1000};
constexpr std::array verdict_names = {"equal", "unknown", "different"};

using OpenSource = std::unique_ptr<Source> (*)(Connector&);
using OpenTarget = TaskResult<std::unique_ptr<Target>> (*)(Connector&);

OpenSource source_opener(const ConnectorClass& type) {
  if (type.name.ends_with(".PostgresConnector")) return postgres_capture_source;
  if (type.name.ends_with(".MySqlConnector") || type.name.ends_with(".MariaDbConnector")) return mysql_capture_source;
  return type.name.ends_with(".JdbcSourceConnector") ? polling_source : nullptr;
}

OpenTarget target_opener(const ConnectorClass& type) {
  if (type.name.ends_with(".JdbcSinkConnector")) return jdbc_target;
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

std::int64_t steady_microseconds() {
  return std::chrono::duration_cast<std::chrono::microseconds>(std::chrono::steady_clock::now().time_since_epoch())
      .count();
}

}  // namespace

struct Verification::Thread : std::thread {
  using std::thread::thread;
};

// The tables that one table of the sink is a copy of.
struct Verification::Copy {
  TableRoute::Writers writers;
  bool is_chosen = false;
};

// What the sink is found to write.
struct Verification::Survey {
  Connector& sink;
  Target& target;
  std::function<bool(const std::string&)> reads;
  std::deque<Connector> connectors;
  std::vector<std::unique_ptr<Source>> sources;
  std::map<std::string, Copy> copies;
  std::set<std::string> tables, topics, columns;  // that lead to the sink
  bool is_complete = true;                        // so nothing else does
};

bool is_verifiable(const ConnectorClass& type) {
  return source_opener(type) != nullptr || target_opener(type) != nullptr;
}

bool may_feed(const ConnectorConfig& source, const ConnectorConfig& sink) {
  return !source.errors.empty() || may_overlap(data_topics(source), data_topics(sink));
}

Verification::Verification(const TaskEnvironment& environment, Request request)
    : environment_(environment), request_(std::move(request)), thread_(std::make_unique<Thread>([this] { run(); })) {}

Verification::~Verification() {
  cancel();
  thread_->join();
}

void Verification::cancel() {
  const std::scoped_lock lock(mutex_);
  if (is_running_) cancellation_.request_stop();
}

Json Verification::status() const {
  const std::scoped_lock lock(mutex_);
  Json status = Json::object({{"connector", request_.sink},
                              {"state", is_running_                      ? "RUNNING"
                                        : cancellation_.stop_requested() ? "CANCELLED"
                                                                         : "FINISHED"},
                              {"started_ms", started_ms_},
                              {"repair", request_.settings.repairs},
                              {"rows_read", rows_read_.load()},
                              {"table_count", table_count_}});
  if (is_running_) {
    status.add("table", table_);
    status.add("activity", activity_);
  } else {
    status.add("finished_ms", finished_ms_);
    status.add("result", verdict_names[std::to_underlying(verdict_)]);
  }
  status.add("tables", results_);
  return status;
}

void Verification::run() {
  const Logger log(environment_.log, "org.apache.kafka.connect.runtime.Verification");
  log.info("Verifying the connector {}{}", request_.sink, request_.settings.repairs ? ", with repairs" : "");
  if (const TaskResult<> done = verify_all(); !done) add_unknown(request_.sink, done.error().text);
  const std::scoped_lock lock(mutex_);
  if (cancellation_.stop_requested()) verdict_ = std::max(verdict_, comparison::Verdict::unknown);
  log.info("The result of verifying the connector {} is {}", request_.sink,
           verdict_names[std::to_underlying(verdict_)]);
  finished_ms_ = wall_clock_ms();
  is_running_ = false;
}

template <class Call>
auto Verification::retrying(const Call& call) -> decltype(call()) {
  for (Milliseconds waited{0};; waited += retry_delay) {
    auto result = call();
    if (result || !result.error().is_retriable() || waited >= request_.settings.timeout) return result;
    report("waiting to try again: " + result.error().text);
    HW_TRY(pause(retry_delay));
  }
}

TaskResult<> Verification::survey_source(Survey& survey, const std::string& name, const ConnectorPtr& state) {
  Connector& connector = survey.connectors.emplace_back(environment_, name, state, cancellation_.get_token());
  secrets_.push_back(connector.config().secrets);
  if (!connector.config().errors.empty()) return fatal(connector.config().error_text());
  Source& source = *survey.sources.emplace_back(source_opener(*connector.config().type)(connector));
  for (const std::string& topic : source.other_topics()) survey.topics.insert(topic);
  report("listing the tables of " + name);
  HW_ASSIGN(std::vector<SourceTable> tables, retrying([&] { return source.tables(); }));
  for (SourceTable& table : tables) {
    HW_TRY(pause({}));
    const Feed feed{&connector, &source, std::move(table)};
    const std::string table_name = feed.table.full_name();
    const bool is_chosen = request_.tables.empty() || request_.tables.contains(table_name);
    const TaskResult<Trace> traced = retrying([&] { return trace(feed, survey.sink, survey.target, survey.reads); });
    if (!traced && is_chosen) add_unknown(table_name, traced.error().text);
    if (!traced) survey.is_complete = false;
    if (!traced || traced->topic.empty()) continue;
    for (const comparison::Column& column : traced->sample.table->columns) survey.columns.insert(column.name);
    survey.tables.insert(table_name);
    survey.topics.insert(traced->topic);
    for (const Landing& landing : traced->writes) {
      Copy& copy = survey.copies[landing.table];
      copy.writers.feeds.push_back(feed);
      copy.writers.topics.insert(traced->topic);
      if (is_chosen && (request_.topics.empty() || request_.topics.contains(traced->topic))) copy.is_chosen = true;
    }
  }
  return {};
}

// Nothing that was asked for may be left out in silence.
void Verification::report_omissions(const Survey& survey) {
  for (const std::string& table : request_.tables)
    if (!survey.tables.contains(table)) add_unknown(table, "no source sends this table to the sink");
  for (const std::string& column : request_.settings.skipped_columns)
    if (!survey.columns.contains(column)) add_unknown(column, "no source table has this column to skip");
  std::set<std::string> topics = request_.topics;
  if (topics.empty() && request_.tables.empty()) {
    for (const std::string& topic : survey.sink.config().common.list("topics")) topics.insert(topic);
    // With topics.regex, only these tell of a table that is dropped or hidden from the source's user.
    const auto written = retrying([&] { return committed_topics(survey.sink); });
    if (!written) return add_unknown(request_.sink, written.error().text);
    for (const std::string& topic : *written)
      if (survey.reads(topic)) topics.insert(topic);
  }
  for (const std::string& topic : topics)
    if (!survey.topics.contains(topic))
      add_unknown(topic, "no table of a database source that you may change leads through this topic to the sink");
  if (verdict_ == comparison::Verdict::equal && table_count_ == 0)
    add_unknown(request_.sink, "no table of a database source that you may change leads to the sink");
}

TaskResult<> Verification::verify_all() {
  Connector sink(environment_, request_.sink, request_.sink_state, cancellation_.get_token());
  secrets_.push_back(sink.config().secrets);
  if (!sink.config().errors.empty()) return fatal(sink.config().error_text());
  HW_ASSIGN(const std::unique_ptr<Target> target, target_opener (*sink.config().type)(sink));
  Survey survey{sink, *target, subscription_of(sink.config())};
  for (const auto& [name, state] : request_.sources)
    if (const TaskResult<> listed = survey_source(survey, name, state); !listed) {
      add_unknown(name, "the source's tables cannot be compared: " + listed.error().text);
      survey.is_complete = false;
    }
  std::erase_if(survey.copies, [](const auto& entry) { return !entry.second.is_chosen; });
  {
    const std::scoped_lock lock(mutex_);
    table_count_ = survey.copies.size();
  }
  if (verdict_ == comparison::Verdict::equal) report_omissions(survey);
  for (auto& [table, copy] : survey.copies) {
    if (cancellation_.stop_requested()) break;
    std::string name;
    for (const Feed& feed : copy.writers.feeds) name += (name.empty() ? "" : " + ") + feed.table.full_name();
    name += " -> " + replace_all(replace_all(table, "\"", ""), "`", "");
    {
      const std::scoped_lock lock(mutex_);
      table_ = name;
    }
    if (request_.omits_sources || !survey.is_complete) copy.writers.others = "not all sources of the sink are compared";
    TableRoute route(std::move(copy.writers), sink, *target, table, request_.hasten_commits);
    add_result(name, comparison::compare(route, *this, request_.settings));
  }
  return {};
}

std::string Verification::redacted(std::string text) const {
  for (const Secrets& secrets : secrets_) text = secrets.redact(text);
  return text;
}

void Verification::add_result(const std::string& name, const Outcome& outcome) {
  Json findings = Json::array();
  for (const std::string& note : outcome.notes) findings.push(redacted(note));
  for (const std::string& finding : outcome.findings) findings.push(finding);
  const std::scoped_lock lock(mutex_);
  verdict_ = std::max(verdict_, outcome.verdict);
  results_.push(Json::object({{"name", name},
                              {"result", verdict_names[std::to_underlying(outcome.verdict)]},
                              {"checked", outcome.checked},
                              {"lag", outcome.lag},
                              {"different", outcome.different},
                              {"repaired", outcome.repaired},
                              {"findings", findings},
                              {"more_findings", outcome.more_findings}}));
}

void Verification::add_unknown(const std::string& name, std::string reason) {
  Outcome outcome;
  outcome.note(comparison::Verdict::unknown, std::move(reason));
  add_result(name, outcome);
}

// Time in which nothing was read is not made up for.
TaskResult<> Verification::on_read(std::size_t bytes) {
  rows_read_.store(rows_read_.load(std::memory_order_relaxed) + 1, std::memory_order_relaxed);
  unpaced_bytes_ += static_cast<std::int64_t>(bytes);
  if (unpaced_bytes_ < std::min(bytes_per_pause, request_.bytes_per_second / 10)) return {};
  const std::int64_t now = steady_microseconds();
  const std::int64_t needed = std::exchange(unpaced_bytes_, 0) * 1'000'000 / request_.bytes_per_second;
  paced_until_us_ = std::max(paced_until_us_, now - needed) + needed;
  return pause(Milliseconds((paced_until_us_ - now) / 1000));
}

TaskResult<> Verification::pause(Milliseconds time) {
  if (!io::wait_until(io::deadline_after(time), cancellation_.get_token()))
    return fatal("the verification was cancelled");
  return {};
}

void Verification::report(std::string activity) {
  activity = redacted(std::move(activity));
  const std::scoped_lock lock(mutex_);
  activity_ = std::move(activity);
}

}  // namespace highwater::connect::verify
