#include "sql/runtime/capture_watch.h"

#include <fmt/core.h>

#include <algorithm>
#include <chrono>
#include <future>
#include <utility>

#include "common/foundation/base/whole_number.h"
#include "common/io/linux/clock.h"
#include "common/io/linux/wait.h"
#include "sql/catalog/database_source.h"

namespace highwater::sql {
namespace {

using kafka::Milliseconds;

constexpr Milliseconds watch_interval{1000};
constexpr Milliseconds watch_request_limit{3000};
constexpr Milliseconds feed_check_interval{5000};
constexpr Milliseconds refused_feed_interval{300'000};  // the brokers log each refusal
constexpr Milliseconds watch_wait_step{20};
constexpr Milliseconds first_report_limit{4000};  // until a worker has found a new status topic
constexpr std::int64_t last_events_ms = 15'000;   // for so long after its last report, a connector may still write

constexpr Duration asked_topic_lifetime = Duration::from_ms(60'000);
constexpr Duration first_definition_limit = Duration::from_ms(10'000);
constexpr Milliseconds undecided_interval{100};
constexpr Milliseconds repeated_request_interval{250};
constexpr std::size_t max_unparsed_statements = 64;
// A server reads the topic at its start, and the open segment is not compacted.
constexpr std::int64_t status_segment_bytes = 4 << 20;

kafka::NewTopic status_topic_named(const std::string& name, const ServerSettings& settings) {
  kafka::NewTopic topic{.name = name,
                        .partitions = 1,
                        .settings = {{"cleanup.policy", "compact"},
                                     {"segment.ms", "3600000"},
                                     {"segment.bytes", std::to_string(status_segment_bytes)}}};
  if (settings.command_replicas > 0) topic.replicas = static_cast<std::int16_t>(settings.command_replicas);
  return topic;
}

// For a topic that a person or an earlier release has created.
void limit_status_segments(kafka::Admin& admin, const std::string& name) {
  auto settings = admin.describe_settings(kafka::Owner::topic, name, {{"segment.bytes"}});
  if (!settings) return;
  if (whole_number<std::int64_t>((*settings)["segment.bytes"].value.value_or("")) > status_segment_bytes)
    static_cast<void>(
        admin.change_settings(kafka::Owner::topic, name, {{"segment.bytes", std::to_string(status_segment_bytes)}}));
}

streams::Ends stated_ends(const cdc::CaptureStatement& statement, std::int64_t written_ms) {
  streams::Ends ends;
  for (const auto& [topic, of_topic] : statement.topics)
    ends[topic] = {.id = of_topic.topic_id, .offsets = of_topic.offsets, .stated_at = written_ms};
  for (const std::string& topic : statement.held) ends[topic] = {.is_withheld = true, .stated_at = written_ms};
  return ends;
}

std::unexpected<kafka::Error> absent_statement(std::string text) {
  kafka::Error error;
  error.kind = kafka::Error::Kind::timed_out;
  error.text = std::move(text);
  return std::unexpected(std::move(error));
}

bool is_refusal(const kafka::Error& error) { return cluster_error("", error).error().kind == ErrorKind::denied; }

template <class Condition>
bool watch_until(Instant deadline, Condition is_met) {
  while (!is_met()) {
    if (io::has_passed(deadline)) return false;
    const kafka::BlockingScope blocking;
    io::wait_until(io::deadline_after(watch_wait_step));
  }
  return true;
}

}  // namespace

bool is_captured(const Source& source) {
  const Column* after = source.kind == SourceKind::table && !source.derived ? source.find("AFTER") : nullptr;
  return source.has_envelope || (after != nullptr && after->type.is(TypeKind::structure));
}

CaptureWatch::CaptureWatch(const ServerSettings& settings, const CommandLog& commands, PersistentQueries& queries,
                           streams::CutLog& cuts, TableFollower follower, ClientsPtr clients, HasLogins has_logins,
                           OnRecovered on_recovered)
    : settings_(settings),
      commands_(commands),
      cuts_(cuts),
      follower_(std::move(follower)),
      clients_(std::move(clients)),
      has_logins_(has_logins),
      on_recovered_(std::move(on_recovered)),
      task_(settings.runtime.create_task([this] { return step(); })) {
  queries.on_reconciled(task_.waker());
}

// -- For readers --

bool CaptureWatch::is_loaded() const {
  const MutexLock lock(mutex_);
  return is_loaded_;
}

// A topic with a scope speaks only for its own, since the users of other scopes may write theirs.
const CaptureReports* CaptureWatch::reports_on(const std::string& topic) const {
  if (reports_.empty()) return nullptr;
  for (const std::string& name : {cdc::scoped_status_topic(topic), std::string(cdc::capture_status_topic)})
    if (const auto found = reports_.find(name); found != reports_.end() && found->second.reports.covers(topic))
      return &found->second.reports;
  return nullptr;
}

std::optional<CaptureTrouble> CaptureWatch::present_trouble(const std::string& topic) const {
  const CaptureReports* reports = reports_on(topic);
  auto trouble = reports != nullptr ? reports->trouble_of(topic, io::read_monotonic()) : std::nullopt;
  const auto continued = continued_.find(topic);
  if (trouble && trouble->is_unattended() && continued != continued_.end() && continued->second == trouble->since_ms)
    return std::nullopt;
  return trouble;
}

std::optional<CaptureTrouble> CaptureWatch::trouble_of(const std::string& topic) const {
  const MutexLock lock(mutex_);
  if (auto trouble = present_trouble(topic)) return trouble;
  const auto ending = troubles_.find(topic);
  return ending == troubles_.end() ? std::nullopt : std::optional(ending->second);
}

// Nothing would ever end the gap of a connector that another writer has continued, unless it has its offsets.
std::vector<ConnectorGap> CaptureWatch::present_gaps(const std::string& topic) const {
  const CaptureReports* reports = reports_on(topic);
  if (reports == nullptr) return {};
  const Instant now = io::read_monotonic();
  std::vector<ConnectorGap> gaps = reports->gaps_of(topic, now);
  if (!gaps.empty() && continued_.contains(topic) && reports->trouble_of(topic, now) && !present_trouble(topic))
    std::erase_if(gaps, [](const ConnectorGap& it) { return !it.gap.ends; });
  return gaps;
}

std::vector<ConnectorGap> CaptureWatch::gaps_of(const std::string& topic) const {
  const MutexLock lock(mutex_);
  std::vector<ConnectorGap> gaps = present_gaps(topic);
  if (const auto ending = gaps_.find(topic); ending != gaps_.end())
    for (const ConnectorGap& gap : ending->second)
      if (std::ranges::count(gaps, gap) == 0) gaps.push_back(gap);
  return gaps;
}

// The status topic of a scope may have only a part of the connector's tables.
bool CaptureWatch::is_overruled(const std::string& name, const std::string& id) const {
  const auto global = reports_.find(std::string(cdc::capture_status_topic));
  return name != cdc::capture_status_topic && global != reports_.end() &&
         global->second.reports.gets_statements(id, io::read_monotonic());
}

std::vector<CaptureWatch::Stater> CaptureWatch::staters_of(const std::string& topic) const {
  const CaptureReports* reports = reports_on(topic);
  if (reports == nullptr || misstated_.contains(topic)) return {};
  const Instant now = io::read_monotonic();
  if (continued_.contains(topic) && reports->trouble_of(topic, now) && !present_trouble(topic)) return {};
  const std::string scoped = cdc::scoped_status_topic(topic);
  const bool is_scoped = reports_.contains(scoped) && &reports_.at(scoped).reports == reports;
  std::vector<Stater> staters;
  for (const std::string& id : reports->staters_of(topic, now))
    staters.emplace_back(is_scoped && !is_overruled(scoped, id) ? scoped : std::string(cdc::capture_status_topic), id);
  return staters;
}

const KeptStatement* CaptureWatch::statement_of(const Stater& stater) const {
  const auto found = reports_.find(stater.first);
  return found == reports_.end() ? nullptr : found->second.reports.statement_of(stater.second);
}

std::optional<CaptureAge> CaptureWatch::as_of(const std::string& topic) const {
  const MutexLock lock(mutex_);
  const std::vector<Stater> staters = staters_of(topic);
  if (staters.empty()) return std::nullopt;
  const std::optional<CaptureTrouble> trouble = present_trouble(topic);
  CaptureAge age{io::read_wall().ms, trouble ? "it " + trouble->predicate("the table") : ""};
  for (const Stater& stater : staters) {
    const KeptStatement* kept = statement_of(stater);
    const bool is_held = kept != nullptr && kept->statement.held.contains(topic);
    if (is_held && !trouble) age.cause = "it is sending the table's rows again";
    if (kept != nullptr && kept->as_of_ms != 0) {
      age.as_of_ms = std::min(age.as_of_ms, is_held && kept->held_as_of_ms != 0 ? kept->held_as_of_ms : kept->as_of_ms);
    } else if (trouble) {
      age.as_of_ms = std::min(age.as_of_ms, trouble->since_ms);
    }
  }
  return age;
}

// -- Definitions --

// Another writer that has continued the topic may have other columns.
DefinitionPtr CaptureWatch::present_definition(const std::string& topic) const {
  const CaptureReports* reports = reports_on(topic);
  const Instant now = io::read_monotonic();
  if (reports == nullptr || (continued_.contains(topic) && reports->trouble_of(topic, now) && !present_trouble(topic)))
    return nullptr;
  return reports->definition_of(topic, now);
}

DefinitionPtr CaptureWatch::definition_of(const std::string& topic) const {
  const MutexLock lock(mutex_);
  return present_definition(topic);
}

std::optional<Error> CaptureWatch::follow_failure(const std::string& topic) const {
  const MutexLock lock(mutex_);
  const auto found = follow_failures_.find(topic);
  return found == follow_failures_.end() ? std::nullopt : std::optional(found->second);
}

std::map<std::string, DefinitionPtr> CaptureWatch::definitions() const {
  const MutexLock lock(mutex_);
  std::map<std::string, DefinitionPtr> all;
  for (const auto& [name, of_feed] : reports_)
    for (const std::string& topic : of_feed.reports.described_topics())
      if (DefinitionPtr definition = present_definition(topic)) all[topic] = std::move(definition);
  return all;
}

void CaptureWatch::on_definitions(std::function<void()> notify) {
  const MutexLock lock(mutex_);
  on_definitions_.push_back(std::move(notify));
}

DefinitionPtr CaptureWatch::await_definition(const std::string& topic) {
  if (DefinitionPtr known = definition_of(topic); known && is_loaded()) return known;
  // A statement asks several times, and waits only once.
  const Instant asked = [&] {
    const MutexLock lock(mutex_);
    return asked_.try_emplace(topic, io::read_monotonic()).first->second;
  }();
  await_pass(io::deadline_after(watch_request_limit));
  watch_until(asked + first_definition_limit, [&] {
    const MutexLock lock(mutex_);
    const auto global = reports_.find(std::string(cdc::capture_status_topic));
    if (reports_on(topic) == nullptr) return global == reports_.end() || io::has_passed(global->second.complete);
    const std::optional<CaptureTrouble> trouble = present_trouble(topic);
    const bool is_halted = trouble && (trouble->is_unattended() || trouble->state >= cdc::CaptureState::retrying);
    return present_definition(topic) != nullptr || is_halted || staters_of(topic).empty();
  });
  return definition_of(topic);
}

void CaptureWatch::follow_definitions() {
  const std::set<std::string> topics = [this] {
    const MutexLock lock(mutex_);
    return unfollowed_;
  }();
  for (const std::string& topic : topics) {
    const auto is_settled = [this](const std::string& name) {
      return !feeds_.contains(name) || feeds_.at(name).is_settled;
    };
    if (!is_settled(std::string(cdc::capture_status_topic)) || !is_settled(cdc::scoped_status_topic(topic))) continue;
    const DefinitionPtr definition = definition_of(topic);
    SqlResult<void> followed;
    for (auto [table, end] = tables_.equal_range(topic); definition && followed && table != end; ++table)
      followed = follower_.follow(table->second, definition);
    const MutexLock lock(mutex_);
    if (!followed) {
      follow_failures_.insert_or_assign(topic, followed.error());
      continue;
    }
    follow_failures_.erase(topic);
    unfollowed_.erase(topic);
    owes_statements_ = owes_statements_ || withheld_.erase(topic) > 0;
  }
}

void CaptureWatch::state_ends(streams::Ends ends) {
  {
    const MutexLock lock(mutex_);
    for (const std::string& topic : unfollowed_) {
      const auto found = ends.find(topic);
      if (found == ends.end()) continue;
      found->second = {.is_withheld = true, .stated_at = found->second.stated_at};
      withheld_.insert(topic);
    }
  }
  cuts_.state(ends);
}

// -- The present state of a database --

std::string CaptureWatch::describe_silence(const std::string& topic) const {
  if (const std::optional<CaptureTrouble> trouble = present_trouble(topic))
    return fmt::format("Connector {} {}", trouble->connector, trouble->predicate("the table"));
  for (const Stater& stater : staters_of(topic)) {
    const KeptStatement* kept = statement_of(stater);
    if (kept != nullptr && kept->statement.held.contains(topic))
      return fmt::format("The connector of topic '{}' is sending the table's rows again", topic);
    return fmt::format(
        "The connector of topic '{}' has not reached its database's present position. It is behind, or reads a "
        "replica that is, or its worker may not read the topic '{}'",
        topic, stater.first);
  }
  return "The state of the connectors is not known yet";
}

// Returns one topic for each. The stater is empty for a topic of which nothing is known yet.
std::map<CaptureWatch::Stater, std::string> CaptureWatch::find_unanswered(const std::set<std::string>& topics,
                                                                          const Requests& requests) const {
  std::map<Stater, std::string> unanswered;
  for (const std::string& topic : topics) {
    if (unstated_.contains(topic)) continue;
    // Nothing is stated about a table that is gone, and its reads fail.
    if (const DefinitionPtr definition = present_definition(topic); definition && definition->table.is_dropped)
      continue;
    const std::vector<Stater> staters = stated_.contains(topic) ? staters_of(topic) : std::vector<Stater>();
    if (staters.empty()) unanswered.try_emplace({}, topic);
    for (const Stater& stater : staters) {
      const KeptStatement* kept = statement_of(stater);
      const auto asked = requests.find(stater);
      if (kept != nullptr && asked != requests.end() && kept->answered >= asked->second &&
          kept->statement.topics.contains(topic) && !unfollowed_.contains(topic))
        continue;
      unanswered.try_emplace(stater, topic);
    }
  }
  return unanswered;
}

// Returns its offset.
kafka::Result<std::int64_t> CaptureWatch::send_request(const Stater& stater, Instant deadline) {
  const auto failed = [&](const std::string& reason) {
    return absent_statement(fmt::format("Cannot ask the connector for its database's position through topic '{}': {}",
                                        stater.first, reason));
  };
  const SqlResult<ProducerPtr> producer = clients_->producer_for(stater.first);
  if (!producer) return failed(producer.error().text);
  const auto outcome = std::make_shared<std::promise<kafka::Result<kafka::Delivered>>>();
  auto future = outcome->get_future();
  const std::string key = std::string(cdc::request_key_prefix) + stater.second;
  const auto sent = (*producer)->send({.topic = stater.first, .key = key, .value = "", .partition = 0},
                                      [outcome](const auto& result) { outcome->set_value(result); });
  if (!sent) return failed(sent.error().text);
  static_cast<void>((*producer)->flush(Milliseconds(0)));
  if (future.wait_for(std::min<Milliseconds>(io::time_until(deadline), std::chrono::minutes(1))) !=
      std::future_status::ready)
    return failed("the brokers have not answered");
  const kafka::Result<kafka::Delivered> delivered = future.get();
  if (!delivered) return failed(delivered.error().text);
  if (delivered->offset < 0) return failed("this server's producers have acks=0");
  return delivered->offset;
}

// A worker that has just started misses the earlier requests. The answer to a later one serves as well.
kafka::Result<void> CaptureWatch::await_present(const std::set<std::string>& topics, Instant deadline) {
  const kafka::BlockingScope blocking;
  const Instant resumed = io::deadline_after(watch_interval);  // the report of that may be on its way
  Requests requests;
  for (Instant request_due = {};;) {
    MutexLock lock(mutex_);
    const std::map<Stater, std::string> unanswered = find_unanswered(topics, requests);
    if (unanswered.empty()) return {};
    for (const auto& [stater, topic] : unanswered) {
      const std::optional<CaptureTrouble> trouble = present_trouble(topic);
      const bool is_halted = trouble && trouble->state >= cdc::CaptureState::paused;
      if (io::has_passed(is_halted ? std::min(deadline, resumed) : deadline))
        return absent_statement(describe_silence(topic));
    }
    if (!io::has_passed(request_due)) {
      lock.wait_until(changed_, std::chrono::steady_clock::now() + io::time_until(std::min(deadline, request_due)));
      continue;
    }
    lock.unlock();
    for (const auto& [stater, topic] : unanswered) {
      if (stater.first.empty()) continue;
      const kafka::Result<std::int64_t> offset = send_request(stater, deadline);
      if (!offset && !requests.contains(stater)) return std::unexpected(offset.error());
      if (offset) requests.try_emplace(stater, *offset);
    }
    request_due = io::deadline_after(repeated_request_interval);
  }
}

// -- For statements --

void CaptureWatch::await_pass(Instant deadline) {
  const std::uint64_t pass = [this] {
    const MutexLock lock(mutex_);
    return ++requested_passes_;
  }();
  task_.wake();
  watch_until(deadline, [&] {
    const MutexLock lock(mutex_);
    return finished_passes_ >= pass;
  });
}

std::string CaptureWatch::ensure_reports(const std::string& topic, Clients* user) {
  const auto is_covered = [&] {
    const MutexLock lock(mutex_);
    return reports_on(topic) != nullptr;
  };
  const auto await_reports = [&](const std::string& name) {
    await_pass(io::deadline_after(watch_request_limit));
    Instant deadline;
    if (const MutexLock lock(mutex_); reports_.contains(name))
      deadline = reports_.at(name).opened + Duration::from_ms(first_report_limit.count());
    return watch_until(deadline, is_covered);
  };
  std::string name(cdc::capture_status_topic);
  if (!is_covered() && !await_reports(name) && user != nullptr) {
    name = cdc::scoped_status_topic(topic);
    kafka::Admin admin = user->admin().with({.timeout = watch_request_limit});
    if (admin.create_topic(status_topic_named(name, settings_)))
      watch_until(io::deadline_after(watch_request_limit), [&] { return admin.describe_topic(name).has_value(); });
    await_reports(name);
  }
  const MutexLock lock(mutex_);
  if (const CaptureReports* reports = reports_on(topic)) {
    if (!reports->has_plain_writer(topic, io::read_monotonic())) return {};
    return fmt::format(
        "The connector of topic '{}' does not state where its database's transactions end, so each record counts as a "
        "transaction.",
        topic);
  }
  return fmt::format(
      "No connector reports on topic '{}' through '{}'{}, so each record counts as a transaction, and answers will not "
      "warn if the records stop.",
      topic, name, reports_.contains(name) ? "" : ", which this server cannot create or read");
}

// -- The task --

Milliseconds CaptureWatch::step() {
  const kafka::BlockingScope blocking;
  const std::uint64_t pass = [this] {
    const MutexLock lock(mutex_);
    return requested_passes_;
  }();
  const bool is_asked = std::exchange(begun_passes_, pass) != pass;
  if (const LogStatePtr state = commands_.state(); is_asked || sequence_ != state->sequence) follow_catalog(*state);
  // Most steps only pass on statements.
  if (!is_asked && !has_news_ && !io::has_passed(pass_due_)) {
    for (auto& [name, feed] : feeds_)
      if (feed.consumer) read(name, feed);
    if (!has_news_) return Milliseconds((pass_due_ - io::read_monotonic()).ms() + 1);
  }
  note_troubles();
  for (auto& [name, feed] : feeds_) {
    if (is_asked || io::has_passed(feed.check_due)) check(name, feed);
    if (feed.consumer) read(name, feed);
    if (feed.consumer) mark_if_blank(name, feed);
  }
  if (io::has_passed(writers_due_)) {
    find_other_writers();
    checked_ids_.clear();
  }
  // A definition counts once its connector has reported.
  if (std::exchange(has_news_, false)) {
    const MutexLock lock(mutex_);
    for (const auto& [topic, table] : tables_) unfollowed_.insert(topic);
  }
  follow_definitions();
  find_copied_statements();
  const bool is_decided = decide_topics();
  note_troubles();
  const bool is_settled = std::ranges::all_of(feeds_, [](const auto& entry) { return entry.second.is_settled; });
  const MutexLock lock(mutex_);
  is_loaded_ = !feeds_.empty() && (is_loaded_ || is_settled);
  if (is_settled) finished_passes_ = pass;
  if (is_settled && std::exchange(has_new_definitions_, false))
    for (const std::function<void()>& notify : on_definitions_) notify();
  if (feeds_.empty()) return kafka::Task::until_woken;
  const Milliseconds delay = !is_settled ? watch_wait_step : is_decided ? watch_interval : undecided_interval;
  pass_due_ = io::deadline_after(delay);
  return delay;
}

void CaptureWatch::follow_catalog(const LogState& state) {
  const std::set<std::string> earlier = std::exchange(topics_, {});
  std::set<std::string> names;
  {
    const MutexLock lock(mutex_);
    std::erase_if(asked_, [](const auto& entry) { return io::has_passed(entry.second + asked_topic_lifetime); });
    for (const auto& [topic, since] : asked_)
      names.insert({std::string(cdc::capture_status_topic), cdc::scoped_status_topic(topic)});
  }
  for (const auto& [name, source] : state.engine.catalog().databases)
    names.insert({std::string(cdc::capture_status_topic), cdc::scoped_status_topic(source->prefix + '.')});
  tables_.clear();
  follower_.keep_only(state.engine.catalog());
  for (const auto& [name, source] : state.engine.catalog().sources) {
    if (!is_captured(*source)) continue;
    if (source->has_envelope) tables_.emplace(source->topic, name);
    topics_.insert(source->topic);
    names.insert({std::string(cdc::capture_status_topic), cdc::scoped_status_topic(source->topic)});
    if (has_logins_ == HasLogins::yes && sequence_ >= 0 && !earlier.contains(source->topic))
      new_topics_[source->topic] = io::deadline_after(first_report_limit + 2 * watch_interval);
  }
  for (auto& [name, feed] : feeds_)
    if (!names.contains(name)) close(name, feed);
  std::erase_if(feeds_, [&](const auto& entry) { return !names.contains(entry.first); });
  for (const std::string& name : names) feeds_.try_emplace(name);
  sequence_ = state.sequence;
  has_news_ = true;
}

// A topic that no report covers keeps its state while a report may be on its way. Returns whether none is left.
bool CaptureWatch::decide_topics() {
  std::erase_if(new_topics_, [](const auto& entry) { return io::has_passed(entry.second); });
  bool is_decided = true;
  std::set<std::string> stated;
  std::set<std::string> unstated;
  for (const std::string& topic : topics_) {
    const MutexLock lock(mutex_);
    const bool is_covered = reports_on(topic) != nullptr;
    bool is_open = false;
    for (const std::string& name : {std::string(cdc::capture_status_topic), cdc::scoped_status_topic(topic)}) {
      Feed& feed = feeds_.at(name);
      const auto found = reports_.find(name);
      const bool may_appear = !is_covered && name != cdc::capture_status_topic && found == reports_.end() &&
                              feed.was_missing && new_topics_.contains(topic);
      if (may_appear) feed.check_due = std::min(feed.check_due, io::deadline_after(watch_interval));
      is_open = is_open || !feed.is_settled || may_appear ||
                (!is_covered && found != reports_.end() && !io::has_passed(found->second.complete));
    }
    is_decided = is_decided && !is_open;
    if (is_open ? stated_.contains(topic) : !staters_of(topic).empty()) {
      stated.insert(topic);
      owes_statements_ = owes_statements_ || !stated_.contains(topic);
    } else if (!is_open || unstated_.contains(topic)) {
      unstated.insert(topic);
    }
  }
  cuts_.set_unstated(unstated);
  if (std::exchange(owes_statements_, false)) pass_kept_statements();
  const MutexLock lock(mutex_);
  stated_ = std::move(stated);
  unstated_ = std::move(unstated);
  changed_.notify_all();
  return is_decided;
}

void CaptureWatch::pass_kept_statements() {
  std::vector<streams::Ends> statements;
  {
    const MutexLock lock(mutex_);
    for (const auto& [name, of_feed] : reports_) {
      if (!feeds_.at(name).is_settled) continue;
      for (const auto& [id, statement] : of_feed.reports.valid_statements(io::read_monotonic()))
        if (!is_overruled(name, id))
          statements.push_back(stated_ends(statement, of_feed.reports.statement_of(id)->written_ms));
    }
    for (streams::Ends& ends : statements)
      for (const std::string& topic : misstated_) ends.erase(topic);
  }
  for (streams::Ends& ends : statements) state_ends(std::move(ends));
}

// The record tells a later server that the workers have had their time to find the topic.
void CaptureWatch::mark_if_blank(const std::string& name, Feed& feed) {
  if (const MutexLock lock(mutex_); !feed.is_blank || !io::has_passed(reports_.at(name).complete)) return;
  feed.is_blank = false;
  if (const SqlResult<ProducerPtr> producer = clients_->producer_for(name))
    static_cast<void>((*producer)->send({.topic = name, .key = cdc::request_key_prefix, .value = "", .partition = 0}));
}

void CaptureWatch::check(const std::string& name, Feed& feed) {
  kafka::Admin admin = clients_->admin().with({.timeout = watch_request_limit});
  feed.check_due = io::deadline_after(feed.is_settled ? feed_check_interval : watch_interval);
  auto facts = admin.describe_topic(name);
  feed.was_missing = feed.was_missing || (!facts && is_unknown_topic(facts.error()));
  if (!facts && is_unknown_topic(facts.error()) && name == cdc::capture_status_topic &&
      admin.create_topic(status_topic_named(name, settings_)))
    watch_until(io::deadline_after(watch_request_limit),
                [&] { return (facts = admin.describe_topic(name)).has_value(); });
  if (!facts && !is_unknown_topic(facts.error()) && !is_refusal(facts.error())) return;
  if (facts && feed.consumer && facts->id == feed.topic_id) return;
  close(name, feed);
  if (!facts && is_refusal(facts.error())) feed.check_due = io::deadline_after(refused_feed_interval);
  if (!facts) return;
  feed.is_settled = false;
  const kafka::Partition partition{name, 0};
  const auto end = admin.list_offsets({partition}, kafka::latest).at(partition);
  auto consumer = clients_->open_consumer({{"auto.offset.reset", "earliest"},
                                           {"isolation.level", "read_uncommitted"},
                                           {"default.api.timeout.ms", std::to_string(watch_request_limit.count())}});
  if (!end || !consumer || !consumer->assign({partition})) return;
  consumer->on_ready(task_.waker());
  limit_status_segments(admin, name);
  const bool is_new = feed.was_missing || *end == 0;
  feed = {std::move(*consumer), facts->id, *end, false, feed.check_due, false, *end == 0};
  const MutexLock lock(mutex_);
  reports_[name] = {{}, io::read_monotonic(), is_new ? io::deadline_after(first_report_limit) : Instant()};
}

void CaptureWatch::close(const std::string& name, Feed& feed) {
  feed.consumer.reset();
  feed.unparsed.clear();
  has_news_ = true;
  if (!std::exchange(feed.is_settled, true)) owes_statements_ = true;
  const MutexLock lock(mutex_);
  reports_.erase(name);
}

void CaptureWatch::read(const std::string& name, Feed& feed) {
  for (bool has_more = true; has_more;) {
    const auto records = feed.consumer->poll(Milliseconds(0));
    if (!records && is_refusal(records.error())) {
      feed.check_due = io::deadline_after(refused_feed_interval);
      return close(name, feed);
    }
    if (!records) return;
    has_more = !records->empty();
    for (const kafka::Received& record : *records) on_record(name, feed, record);
  }
  if (feed.is_settled || feed.consumer->position({name, 0}).value_or(-1) < feed.first_end) return;
  parse_statements(name, feed);
  feed.is_settled = has_news_ = owes_statements_ = true;
}

void CaptureWatch::on_record(const std::string& name, Feed& feed, const kafka::Received& record) {
  feed.is_blank = false;
  const bool is_old = record.offset < feed.first_end;
  const std::string_view key = record.key.value_or("");
  if (key.starts_with(cdc::statement_key_prefix)) {
    const std::string id(key.substr(cdc::statement_key_prefix.size()));
    if (!is_old && !feed.is_settled) {
      parse_statements(name, feed);
      feed.is_settled = has_news_ = owes_statements_ = true;
    }
    if (!is_old) follow_definitions();
    if (!is_old) return on_statement(name, id, record.value, io::read_wall().ms);
    if (feed.unparsed.size() == max_unparsed_statements) parse_statements(name, feed);
    feed.unparsed[id] = {std::optional<std::string>(record.value), std::min(record.timestamp, io::read_wall().ms)};
    return;
  }
  const std::int64_t age_ms = std::clamp<std::int64_t>(io::read_wall().ms - std::max<std::int64_t>(record.timestamp, 0),
                                                       0, CaptureReports::silence_limit.ms());
  const Instant heard = io::read_monotonic() + Duration::from_ms(is_old ? -age_ms : 0);
  const bool is_news = [&] {
    const MutexLock lock(mutex_);
    if (key.starts_with(cdc::table_key_prefix)) {
      has_new_definitions_ = true;
      if (const std::string topic(key.substr(cdc::table_key_prefix.size())); tables_.contains(topic))
        unfollowed_.insert(topic);
    }
    return reports_.at(name).reports.add(key, record.value, record.timestamp, heard);
  }();
  has_news_ = has_news_ || is_news;
  has_new_definitions_ = has_new_definitions_ || is_news;
  if (is_news && !is_old) note_troubles();
}

void CaptureWatch::parse_statements(const std::string& name, Feed& feed) {
  for (const auto& [id, last] : std::exchange(feed.unparsed, {}))
    on_statement(name, id, std::optional<std::string_view>(last.first), std::max<std::int64_t>(last.second, 0));
}

// The log of cuts has a statement before readers learn of it here.
void CaptureWatch::on_statement(const std::string& name, const std::string& id, std::optional<std::string_view> value,
                                std::int64_t written_ms) {
  std::optional<cdc::CaptureStatement> statement = value ? cdc::CaptureStatement::parse(*value) : std::nullopt;
  if (value && !statement) return;
  if (statement) statement->keep_scope_of(name);
  streams::Ends ends;
  const bool counts = [&] {
    const MutexLock lock(mutex_);
    if (statement) ends = stated_ends(*statement, written_ms);
    for (const std::string& topic : misstated_) ends.erase(topic);
    return !is_overruled(name, id);
  }();
  if (statement && counts && feeds_.at(name).is_settled && feeds_.at(std::string(cdc::capture_status_topic)).is_settled)
    state_ends(std::move(ends));
  const MutexLock lock(mutex_);
  const std::size_t bytes = id.size() + value.value_or("").size();
  has_news_ = reports_.at(name).reports.add_statement(id, std::move(statement), bytes, written_ms) || has_news_;
  changed_.notify_all();
}

void CaptureWatch::note_troubles() {
  for (const std::string& topic : topics_) {
    std::optional<CaptureTrouble> trouble;
    std::vector<ConnectorGap> gaps;
    Coverage coverage = Coverage::current;
    {
      const MutexLock lock(mutex_);
      trouble = present_trouble(topic);
      gaps = present_gaps(topic);
      const auto has_ended = [&](const ConnectorGap& earlier) {
        return std::ranges::none_of(gaps, [&](const ConnectorGap& it) {
          return it.gap.column == earlier.gap.column && it.gap.cause == earlier.gap.cause;
        });
      };
      if (!trouble && troubles_.contains(topic)) coverage = Coverage::behind;
      if (std::ranges::any_of(gaps_[topic], has_ended)) coverage = Coverage::partial;
    }
    if (coverage != Coverage::current) on_recovered_(topic, coverage);
    const MutexLock lock(mutex_);
    gaps_[topic] = std::move(gaps);
    troubles_.erase(topic);
    if (trouble) troubles_.emplace(topic, std::move(*trouble));
  }
  const auto is_unused = [this](const auto& entry) { return !topics_.contains(entry.first); };
  const MutexLock lock(mutex_);
  std::erase_if(troubles_, is_unused);
  std::erase_if(gaps_, is_unused);
  std::erase_if(continued_, is_unused);
}

// A connector that takes a snapshot into a new topic has not stated that one yet, so only a current or a lost one
// shows a difference.
void CaptureWatch::find_copied_statements() {
  std::map<std::string, std::string> stated_ids;
  std::set<std::string> unchecked;
  {
    const MutexLock lock(mutex_);
    std::erase_if(misstated_, [this](const std::string& topic) { return !topics_.contains(topic); });
    for (const std::string& topic : topics_) {
      const CaptureReports* reports = reports_on(topic);
      const std::string id = reports != nullptr ? reports->stated_id_of(topic, io::read_monotonic()) : "";
      if (id.empty()) misstated_.erase(topic);
      const std::optional<CaptureTrouble> trouble = present_trouble(topic);
      if (id.empty() || checked_ids_[topic] == id ||
          (trouble && !trouble->is_unattended() && !misstated_.contains(topic)))
        continue;
      stated_ids[topic] = id;
      unchecked.insert(topic);
    }
  }
  if (unchecked.empty()) return;
  const auto metadata = clients_->admin().with({.timeout = watch_request_limit}).describe_topics(unchecked);
  if (!metadata) return;
  const MutexLock lock(mutex_);
  for (const auto& [topic, facts] : metadata->topics) {
    checked_ids_[topic] = stated_ids[topic];
    misstated_.erase(topic);
    if (facts && facts->id != stated_ids[topic]) misstated_.insert(topic);
  }
}

// After a rollback, or a move to Debezium, nothing reports. Then only new events show that the capture goes on.
void CaptureWatch::find_other_writers() {
  std::map<std::string, CaptureTrouble> ended;
  {
    const MutexLock lock(mutex_);
    for (const auto& [topic, trouble] : troubles_) {
      const CaptureReports* reports = reports_on(topic);
      if (trouble.is_unattended() && reports != nullptr && !reports->is_attended(topic, io::read_monotonic()))
        ended[topic] = trouble;
    }
  }
  kafka::Admin admin = clients_->admin().with({.timeout = watch_request_limit});
  for (const auto& [topic, trouble] : ended) {
    const auto facts = admin.describe_topic(topic);
    if (!facts && !is_unknown_topic(facts.error()) && !is_refusal(facts.error())) break;
    if (!facts) continue;
    const auto later =
        admin.list_offsets(all_partitions(topic, std::ssize(facts->partitions)), trouble.since_ms + last_events_ms);
    if (std::ranges::none_of(later, [](const auto& entry) { return entry.second.value_or(-1) >= 0; })) continue;
    // A connector that runs without reporting has its quiet tables too. The successor of a deleted one need not.
    const MutexLock lock(mutex_);
    for (const auto& [other, of_other] : ended)
      if (other == topic ||
          (of_other.cause == CaptureTrouble::Cause::silent && of_other.connector == trouble.connector))
        continued_[other] = of_other.since_ms;
  }
  writers_due_ = io::deadline_after(feed_check_interval);
}

}  // namespace highwater::sql
