#include "sql/runtime/capture_watch.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "common/io/linux/clock.h"
#include "common/io/linux/wait.h"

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

kafka::NewTopic status_topic_named(const std::string& name, const ServerSettings& settings) {
  kafka::NewTopic topic{
      .name = name, .partitions = 1, .settings = {{"cleanup.policy", "compact"}, {"segment.ms", "3600000"}}};
  if (settings.command_replicas > 0) topic.replicas = static_cast<std::int16_t>(settings.command_replicas);
  return topic;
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
                           ClientsPtr clients, OnRecovered on_recovered)
    : settings_(settings),
      commands_(commands),
      clients_(std::move(clients)),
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
  // Nothing if the status topic cannot be read.
  const auto await_reports = [&](const std::string& name) -> std::optional<bool> {
    await_pass(io::deadline_after(watch_request_limit));
    std::optional<Instant> opened;
    if (const MutexLock lock(mutex_); reports_.contains(name)) opened = reports_.at(name).opened;
    if (!opened) return is_covered() ? std::optional(true) : std::nullopt;
    return watch_until(*opened + Duration::from_ms(first_report_limit.count()), is_covered);
  };
  if (is_covered()) return {};
  std::string name(cdc::capture_status_topic);
  std::optional<bool> is_found = await_reports(name);
  if (is_found != true && user != nullptr) {
    name = cdc::scoped_status_topic(topic);
    kafka::Admin admin = user->admin().with({.timeout = watch_request_limit});
    if (admin.create_topic(status_topic_named(name, settings_)))
      watch_until(io::deadline_after(watch_request_limit), [&] { return admin.describe_topic(name).has_value(); });
    is_found = await_reports(name);
  }
  if (is_found == true) return {};
  if (!is_found)
    return fmt::format(
        "Answers will not warn if the connector of topic '{}' stops, because the topic '{}' cannot be created or read. "
        "Create it with cleanup.policy=compact, and let the SQL servers read it and the Connect workers write it.",
        topic, name);
  return fmt::format(
      "No connector reports on topic '{0}', so until one does, answers will not warn if its events stop. Debezium and "
      "workers of release 1.3.0 or earlier do not report; later ones must be allowed to write the topic '{1}'.",
      topic, name);
}

// -- The task --

Milliseconds CaptureWatch::step() {
  const kafka::BlockingScope blocking;
  const std::uint64_t pass = [this] {
    const MutexLock lock(mutex_);
    return requested_passes_;
  }();
  if (const LogStatePtr state = commands_.state(); std::exchange(sequence_, state->sequence) != state->sequence) {
    topics_.clear();
    std::set<std::string> names;
    for (const auto& [name, source] : state->engine.catalog().sources) {
      if (!is_captured(*source)) continue;
      topics_.insert(source->topic);
      names.insert({std::string(cdc::capture_status_topic), cdc::scoped_status_topic(source->topic)});
    }
    for (auto& [name, feed] : feeds_)
      if (!names.contains(name)) close(name, feed);
    std::erase_if(feeds_, [&](const auto& entry) { return !names.contains(entry.first); });
    for (const std::string& name : names) feeds_.try_emplace(name);
  }
  const bool is_asked = std::exchange(begun_passes_, pass) != pass;
  note_troubles();
  for (auto& [name, feed] : feeds_) {
    if (is_asked || io::has_passed(feed.check_due)) check(name, feed);
    if (feed.consumer) read(name, feed);
  }
  if (io::has_passed(writers_due_)) find_other_writers();
  note_troubles();
  const bool is_settled = std::ranges::all_of(feeds_, [](const auto& entry) { return entry.second.is_settled; });
  const MutexLock lock(mutex_);
  is_loaded_ = !feeds_.empty() && (is_loaded_ || is_settled);
  if (is_settled) finished_passes_ = pass;
  if (feeds_.empty()) return kafka::Task::until_woken;
  return is_settled ? watch_interval : watch_wait_step;
}

void CaptureWatch::check(const std::string& name, Feed& feed) {
  kafka::Admin admin = clients_->admin().with({.timeout = watch_request_limit});
  feed.check_due = io::deadline_after(feed.is_settled ? feed_check_interval : watch_interval);
  auto facts = admin.describe_topic(name);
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
  feed = {std::move(*consumer), facts->id, *end, false, feed.check_due};
  const MutexLock lock(mutex_);
  reports_[name] = {{}, io::read_monotonic()};
}

void CaptureWatch::close(const std::string& name, Feed& feed) {
  feed.consumer.reset();
  feed.is_settled = true;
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
    for (const kafka::Received& record : *records) {
      const bool is_old = record.offset < feed.first_end;
      const std::int64_t age_ms = std::clamp<std::int64_t>(
          io::read_wall().ms - std::max<std::int64_t>(record.timestamp, 0), 0, CaptureReports::silence_limit.ms());
      const Instant heard = io::read_monotonic() + Duration::from_ms(is_old ? -age_ms : 0);
      const bool is_news = [&] {
        const MutexLock lock(mutex_);
        return reports_.at(name).reports.add(record.key.value_or(""), record.value, record.timestamp, heard);
      }();
      if (is_news && !is_old) note_troubles();
    }
  }
  if (!feed.is_settled) feed.is_settled = feed.consumer->position({name, 0}).value_or(-1) >= feed.first_end;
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
