#include "connect/verify/verification.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <thread>
#include <utility>

#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"
#include "common/io/linux/wait.h"
#include "connect/api/table_sink.h"
#include "connect/connectors/capture/gaps.h"
#include "connect/verify/other_sinks.h"

namespace highwater::connect::verify {
namespace {

using comparison::Outcome;

constexpr std::int64_t bytes_per_pause = 64 << 10;
constexpr std::array verdict_names = {"equal", "unknown", "different"};

std::set<std::string> gaps_of(const Feed& feed) {
  std::set<std::string> reasons;
  for (const TableGap& gap : feed.connector->gaps())
    if (gap.table == feed.table.full_name() || gap.table == capture::Gaps::all_tables)
      reasons.insert(printable(gap.reason));
  return reasons;
}

bool can_close(const Feed& feed, const SinkGaps::Gap& gap) {
  return !feed.target->is_index || !is_hidden_in_index(gap.cause);
}

}  // namespace

struct Verification::Thread : std::thread {
  using std::thread::thread;
};

Verification::Verification(const TaskEnvironment& environment, Request request)
    : environment_(environment),
      request_(std::move(request)),
      log_(environment.log, "org.apache.kafka.connect.runtime.Verification") {
  add_connectors(request_.own);
  thread_ = std::make_unique<Thread>([this] { run(); });
}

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
  Json status = Json::object({{"connector", request_.own.sink},
                              {"state", is_running_                      ? "RUNNING"
                                        : cancellation_.stop_requested() ? "CANCELLED"
                                                                         : "FINISHED"},
                              {"started_ms", started_ms_},
                              {"repair", request_.repair.has_value()},
                              {"rows_read", rows_read_.load()},
                              {"table_count", table_count_}});
  if (is_running_) {
    status.add("table", table_);
    status.add("activity", activity_);
  } else {
    status.add("finished_ms", finished_ms_);
    status.add("result", verdict_names[std::to_underlying(verdict())]);
  }
  if (request_.repair) {
    status.add("dry_run", request_.repair->is_dry_run);
    status.add("plan", plan_);
  }
  Json& tables = status.add("tables", Json::array());
  for (const TableResult& result : results_) tables.push(result.json);
  return status;
}

std::map<std::string, ConnectorPtr> Verification::connectors() const {
  const std::scoped_lock lock(mutex_);
  return connectors_;
}

comparison::Verdict Verification::verdict() const {
  comparison::Verdict worst =
      cancellation_.stop_requested() ? comparison::Verdict::unknown : comparison::Verdict::equal;
  for (const TableResult& result : results_) worst = std::max(worst, result.verdict);
  return worst;
}

void Verification::run() {
  const std::string& sink = request_.own.sink;
  log_.info("Verifying the connector {}{}", sink,
            request_.repair && !request_.repair->is_dry_run ? ", with repairs" : "");
  if (const TaskResult<> done = verify_all(); !done) add_unknown(sink, done.error().text);
  const std::scoped_lock lock(mutex_);
  log_.info("The result of verifying the connector {} is {}", sink, verdict_names[std::to_underlying(verdict())]);
  finished_ms_ = wall_clock_ms();
  is_running_ = false;
}

void Verification::add_secrets(const Survey& survey) {
  secrets_.push_back(survey.sink().config().secrets);
  for (const Connector& source : survey.sources()) secrets_.push_back(source.config().secrets);
}

void Verification::add_connectors(const SinkAndSources& connectors) {
  const std::scoped_lock lock(mutex_);
  connectors_[connectors.sink] = connectors.sink_state;
  connectors_.insert(connectors.sources.begin(), connectors.sources.end());
}

TaskResult<> Verification::resume_for_repair(Connector& sink) {
  if (!request_.repair || request_.repair->is_dry_run) return {};
  resumed_.insert(&sink);
  return sink.keep_writing();
}

bool Verification::is_chosen(const Feed& feed) const {
  return (request_.tables.empty() || request_.tables.contains(feed.table.full_name())) &&
         (request_.topics.empty() || request_.topics.contains(feed.topic));
}

// Nothing that was asked for may be left out in silence.
void Verification::report_omissions(Survey& survey) {
  for (const std::string& table : request_.tables)
    if (!survey.tables.contains(table)) add_unknown(table, "no source sends this table to the sink");
  for (const std::string& column : request_.settings.skipped_columns)
    if (!survey.columns.contains(column))
      add_unknown(column, "this column is listed to be skipped, but no source table has it");
  std::set<std::string> topics = request_.topics;
  if (topics.empty() && request_.tables.empty()) {
    for (const std::string& topic : survey.sink().config().common.list("topics")) topics.insert(topic);
    // With topics.regex, only these tell of a table that is dropped or hidden from the source's user.
    const auto written =
        comparison::retrying(*this, request_.settings.timeout, [&] { return consumed_topics(survey.sink()); });
    if (!written) return add_unknown(request_.own.sink, written.error().text);
    for (const std::string& topic : *written)
      if (survey.reads(topic)) topics.insert(topic);
  }
  const Milliseconds timeout = request_.settings.timeout;
  for (const std::string& topic : topics) {
    if (survey.topics.contains(topic)) continue;
    if (request_.topics.empty() &&
        comparison::retrying(*this, timeout, [&] { return survey.is_emptied(topic, *this, timeout); }).value_or(false))
      continue;
    add_unknown(
        topic,
        fmt::format("no database source connector was found that sends a table through this topic to the sink; only "
                    "connectors that you may modify are considered{}",
                    moved_source_advice));
  }
  if (results_.empty() && table_count_ == 0)
    add_unknown(
        request_.own.sink,
        fmt::format(
            "no database source connector was found that sends a table to the sink; only connectors that you may "
            "modify are considered{}",
            moved_source_advice));
}

TaskResult<> Verification::verify_all() {
  Survey survey(environment_, request_.own, cancellation_.get_token());
  OtherSinks other_sinks(environment_, request_.other_sinks, *this, cancellation_.get_token(),
                         [this](Connector& sink) { return resume_for_repair(sink); });
  add_secrets(survey);
  for (const Survey& other : other_sinks.surveys()) add_secrets(other);
  HW_TRY(survey.run(*this, request_.settings.timeout));
  HW_TRY(resume_for_repair(survey.sink()));
  for (const Survey::Problem& problem : survey.problems)
    if (!problem.is_table || request_.tables.empty() || request_.tables.contains(problem.name))
      add_unknown(problem.name, problem.reason);

  const auto find_writers = [&](std::span<const Feed> known) {
    TableRoute::Writers writers = other_sinks.writers_beside(known);
    for (const Feed& feed : writers.feeds)
      add_connectors(*std::ranges::find(request_.other_sinks, feed.sink->connector_name(), &SinkAndSources::sink));
    return writers;
  };
  std::deque<TableRoute> routes;
  std::vector<repair::Candidate> candidates;
  for (const auto& [table, feeds] : survey.copies) {
    routes.emplace_back(
        TableRoute::Writers{feeds, survey.is_complete()
                                       ? ""
                                       : "not all source connectors of the sink are included in this verification"},
        TableRoute::Hooks{request_.hasten_commits, find_writers});
    candidates.push_back(
        {&routes.back(), std::ranges::any_of(feeds, [&](const Feed& feed) { return is_chosen(feed); })});
  }
  {
    const std::scoped_lock lock(mutex_);
    table_count_ = static_cast<std::size_t>(std::ranges::count_if(candidates, &repair::Candidate::is_chosen));
  }
  if (results_.empty()) report_omissions(survey);
  routes_ = &routes;
  if (request_.repair && !request_.repair->is_dry_run) catch_up_behind_gaps(candidates);
  if (request_.repair) repair_copies(candidates, *this, *this, request_.settings, *request_.repair);
  close_renewed_gaps();
  for (std::size_t table = 0; table < routes.size() && !request_.repair && !cancellation_.stop_requested(); ++table) {
    if (!candidates[table].is_chosen) continue;
    on_table(table);
    on_result(table, comparison::compare(routes[table], *this, request_.settings));
  }
  routes_ = nullptr;
  return {};
}

void Verification::catch_up_behind_gaps(std::span<const repair::Candidate> candidates) {
  const auto has_gap = [](const Feed& feed) { return !gaps_of(feed).empty() || !read_sink_gaps(feed).empty(); };
  const Milliseconds timeout = request_.settings.timeout;
  for (std::size_t table = 0; table < candidates.size(); ++table) {
    TableRoute& route = (*routes_)[table];
    if (!candidates[table].is_chosen || std::ranges::none_of(route.feeds(), has_gap)) continue;
    on_table(table);
    const TaskResult<> done = comparison::retrying(*this, timeout, [&] -> TaskResult<> {
      HW_TRY(route.mark());
      return wait_while(*this, timeout, [&](Milliseconds) { return route.obstacle(); });
    });
    if (!done) behind_[table] = done.error().text;
  }
}

void Verification::on_table(std::size_t table) {
  if (behind_.contains(table) && (*routes_)[table].obstacle() == "") behind_.erase(table);
  earlier_gaps_.clear();
  for (const Feed& feed : (*routes_)[table].feeds()) earlier_gaps_.push_back(gaps_of(feed));
  earlier_sink_gaps_.clear();
  for (const Feed& feed : (*routes_)[table].feeds()) earlier_sink_gaps_.push_back(read_sink_gaps(feed));
  const std::scoped_lock lock(mutex_);
  table_ = (*routes_)[table].name();
}

void Verification::on_result(std::size_t table, const Outcome& compared) {
  Outcome outcome = compared;
  if (const auto behind = behind_.find(table); behind != behind_.end() && outcome.verdict == comparison::Verdict::equal)
    outcome.note(comparison::Verdict::unknown, "the gap stays until the sink has caught up: " + behind->second);
  const TableRoute& route = (*routes_)[table];
  // A gap that came during the comparison may not have shown in it.
  const bool closes_gaps = request_.repair && !request_.repair->is_dry_run &&
                           outcome.verdict == comparison::Verdict::equal && !outcome.awaits_rows &&
                           request_.settings.skipped_columns.empty();
  if (closes_gaps) repaired_.insert(table);
  equal_.erase(table);
  if (closes_gaps && !std::ranges::all_of(earlier_sink_gaps_, [](const auto& gaps) { return gaps.empty(); }))
    equal_.emplace(table, outcome);
  std::vector<std::string> notes;
  for (std::size_t i = 0; i < route.feeds().size(); ++i) {
    const Feed& feed = route.feeds()[i];
    if (closes_gaps && i < earlier_sink_gaps_.size() && !earlier_sink_gaps_[i].empty()) {
      const auto is_earlier = [&](const SinkGaps::Gap& gap) {
        return std::ranges::count(earlier_sink_gaps_[i], gap) > 0 && can_close(feed, gap) &&
               (gap.table == feed.copy || is_repaired(feed.topic));
      };
      static_cast<void>(sink_gaps_of(feed).remove_if(is_earlier));  // otherwise the next note has it
    }
    for (const SinkGaps::Gap& gap : read_sink_gaps(feed)) {
      std::string note = fmt::format("the sink {} reports a gap (changes may be missing): {}",
                                     feed.sink->connector_name(), printable(gap.reason));
      if (std::ranges::count(notes, note) == 0) notes.push_back(std::move(note));
    }
    const std::set<std::string> gaps = gaps_of(feed);
    for (const std::string& gap : gaps)
      notes.push_back(fmt::format("the source {} reports a gap (changes may be missing): {}",
                                  feed.connector->connector_name(), gap));
    if (!closes_gaps || gaps.empty() || i >= earlier_gaps_.size() || gaps != earlier_gaps_[i]) continue;
    if (const TaskResult<> closed = close_gaps(route, feed, gaps); !closed)
      notes.push_back("the report of missing changes (gap) could not be cleared from the source's status: " +
                      closed.error().text);
  }
  set_result(result_places_.try_emplace(table, results_.size()).first->second, route.name(), outcome, notes);
}

void Verification::on_plan(std::size_t table, std::size_t stage, const std::string& text) {
  const std::string name = (*routes_)[table].name(), shown = redacted(text);
  if (!request_.repair->is_dry_run) log_.info("Repairing {}: {}", printable(name), printable(shown));
  const std::scoped_lock lock(mutex_);
  if (plan_.size() < max_plan_lines)
    plan_.push(Json::object({{"table", name}, {"stage", stage == 0 ? Json() : Json(stage)}, {"text", shown}}));
}

void Verification::close_renewed_gaps() {
  const auto has_gap = [](const Feed& feed) {
    return std::ranges::any_of(read_sink_gaps(feed), [&](const SinkGaps::Gap& gap) { return can_close(feed, gap); });
  };
  for (const auto& [table, earlier] : std::exchange(equal_, {})) {
    TableRoute& route = (*routes_)[table];
    // After a failure, the sink stops again if it finds one.
    if (!route.mark() || !wait_while(*this, request_.settings.timeout, [&](Milliseconds) { return route.obstacle(); }))
      continue;
    if (std::ranges::none_of(route.feeds(), has_gap) || route.doubt() != repair::Doubt::none) continue;
    on_table(table);
    const Outcome outcome = comparison::compare(route, *this, request_.settings);
    on_result(table, outcome.verdict == comparison::Verdict::equal ? earlier : outcome);
  }
}

bool Verification::is_repaired(const std::string& topic) const {
  for (std::size_t table = 0; table < routes_->size(); ++table)
    if (!repaired_.contains(table) && std::ranges::count((*routes_)[table].feeds(), topic, &Feed::topic) > 0)
      return false;
  return true;
}

TaskResult<> Verification::close_gaps(const TableRoute& route, const Feed& feed, const std::set<std::string>& reasons) {
  const std::string reason = fmt::format(
      "The source {} missed changes, and only the table of another sink was repaired. This sink's table may still be "
      "wrong; run `highwater connector verify --repair` for this sink too. Cause: {}",
      feed.connector->connector_name(), *reasons.begin());
  for (const auto& [name, state] : environment_.configs.snapshot().connectors) {
    const auto is_own = [&sink = name](const Feed& known) { return known.sink->connector_name() == sink; };
    if (std::ranges::any_of(route.feeds(), is_own)) continue;
    const ConnectorConfig config = parse_connector_config(state->config, environment_.worker);
    if (!config.errors.empty() || !keeps_copy_of(config, feed.topic)) continue;
    if (const auto stored =
            SinkGaps(environment_.offsets, config)
                .set({{.table = feed.topic, .reason = reason, .cause = "source", .since_ms = wall_clock_ms()}});
        !stored)
      return retriable(stored.error().text);
  }
  HW_TRY(feed.source->mark(feed.table));
  HW_TRY(feed.source->close_gaps(feed.table));
  return wait_while(*this, request_.settings.timeout, [&](Milliseconds) -> TaskResult<std::string> {
    HW_TRY(feed.connector->check_running());
    return feed.source->obstacle(feed.table);
  });
}

std::string Verification::redacted(std::string text) const {
  for (const Secrets& secrets : secrets_) text = secrets.redact(text);
  return text;
}

void Verification::set_result(std::size_t place, const std::string& name, const Outcome& outcome,
                              const std::vector<std::string>& gaps) {
  auto findings = json_array(outcome.notes, [&](const std::string& note) { return redacted(note); });
  for (const std::string& gap : gaps) findings.push(redacted(gap));
  for (const std::string& finding : outcome.findings) findings.push(finding);
  const std::scoped_lock lock(mutex_);
  if (place == results_.size()) results_.emplace_back();
  results_[place] = {outcome.verdict, Json::object({{"name", name},
                                                    {"result", verdict_names[std::to_underlying(outcome.verdict)]},
                                                    {"checked", outcome.checked},
                                                    {"lag", outcome.lag},
                                                    {"different", outcome.different},
                                                    {"repaired", outcome.repaired},
                                                    {"findings", findings},
                                                    {"more_findings", outcome.more_findings}})};
}

void Verification::add_unknown(const std::string& name, std::string reason) {
  Outcome outcome;
  outcome.note(comparison::Verdict::unknown, std::move(reason));
  set_result(results_.size(), name, outcome);
}

// Time in which nothing was read is not made up for.
TaskResult<> Verification::on_read(std::size_t bytes) {
  rows_read_.store(rows_read_.load(std::memory_order_relaxed) + 1, std::memory_order_relaxed);
  unpaced_bytes_ += static_cast<std::int64_t>(bytes);
  if (unpaced_bytes_ < std::min(bytes_per_pause, request_.bytes_per_second / 10)) return {};
  const std::int64_t now = monotonic_ms() * 1000;
  const std::int64_t needed = std::exchange(unpaced_bytes_, 0) * 1'000'000 / request_.bytes_per_second;
  paced_until_us_ = std::max(paced_until_us_, now - needed) + needed;
  return pause(Milliseconds((paced_until_us_ - now) / 1000));
}

TaskResult<> Verification::pause(Milliseconds time) {
  for (Connector* sink : resumed_) static_cast<void>(sink->keep_writing());  // the next pause tries again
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
