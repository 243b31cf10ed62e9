#include "streams/runtime/cut_log.h"

#include <highwater/admin.h>

#include <algorithm>
#include <chrono>
#include <random>
#include <utility>

#include "common/foundation/base/try.h"
#include "common/protocol/api/error_code.h"
#include "streams/runtime/instance.h"
#include "streams/state/snapshots.h"

namespace highwater::streams {
namespace {

// Each cut costs every stage that it changes a commit. The first change after a pause does not wait.
constexpr std::int64_t min_cut_interval_ms = 10;
// Up to here, a cut waits until the one before it has passed all stages, since both would compete for the processors.
constexpr std::int64_t max_cut_interval_ms = 80;
// After a cut that took more commits than a chain of views does, the next one waits for each further commit. So many
// views of a busy table share their commits among its transactions. A reader that needs a new cut gets it at once.
constexpr std::int64_t unpaced_commits = 10, pace_per_commit_ms = 12, max_pace_ms = 500;
constexpr std::int64_t min_tick_interval_ms = 250;  // for cuts that only the clock needs
constexpr std::int64_t cut_log_retry_ms = 500;

std::int64_t random_sender() {
  std::random_device device;
  return std::uniform_int_distribution<std::int64_t>()(device);
}

}  // namespace

struct CutLog::Connection {
  kafka::Consumer consumer;
  kafka::Producer producer;
  std::int64_t commits = 0;  // that stages have reported since the last advance

  Connection(kafka::Consumer reader, kafka::Producer writer)
      : consumer(std::move(reader)), producer(std::move(writer)) {}
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;
  ~Connection() { producer.close(Milliseconds(0)); }
};

CutLog::CutLog(Options options)
    : options_(std::move(options)),
      sender_(random_sender()),
      task_(options_.runtime.create_task([this] { return step(); })) {}

CutLog::~CutLog() { stop(); }

void CutLog::stop() {
  task_.stop();
  connection_.reset();
}

// -- For the server --

void CutLog::set_members(std::map<std::string, CutRole> applications, std::set<std::string> stated_topics) {
  const MutexLock lock(mutex_);
  if (applications == members_ && stated_topics == stated_topics_) return;
  for (const auto& [application, role] : members_)
    if (!applications.contains(application))
      queue({.kind = CutReport::Kind::leave, .epoch = machine_.epoch(), .stage = {application}});
  // The shape of a stage depends on which of its writers are members.
  if (std::exchange(members_, std::move(applications)) != members_) wake_all();
  stated_topics_ = std::move(stated_topics);
  has_new_ends_ = true;
  task_.wake();
}

void CutLog::set_unstated(std::set<std::string> topics) {
  const MutexLock lock(mutex_);
  if (topics == unstated_topics_) return;
  for (const std::string& topic : topics) stated_.erase(topic);
  unstated_topics_ = std::move(topics);
  has_new_ends_ = true;
  task_.wake();
}

void CutLog::state(const Ends& ends) {
  const MutexLock lock(mutex_);
  for (const auto& [topic, of_topic] : ends) stated_[topic] = of_topic;
  has_new_ends_ = true;
  task_.wake();
}

CutRole CutLog::role_of(const std::string& application) const {
  const MutexLock lock(mutex_);
  const auto found = members_.find(application);
  return found == members_.end() ? CutRole::none : found->second;
}

bool CutLog::is_stated(const std::string& topic) const {
  return stated_topics_.contains(topic) && !unstated_topics_.contains(topic);
}

// -- For readers --

bool CutLog::wait(const std::function<bool(const CutMachine&)>& is_met, kafka::Milliseconds limit) const {
  if (read(is_met)) return true;
  const auto deadline = std::chrono::steady_clock::now() + std::min<Milliseconds>(limit, std::chrono::days(1));
  const kafka::BlockingScope blocking;
  MutexLock lock(mutex_);
  while (!is_met(machine_))
    if (!lock.wait_until(changed_, deadline)) return is_met(machine_);
  return true;
}

// In a later epoch, the stage marks a cut when it joins.
void CutLog::stir(const std::string& application) {
  const MutexLock lock(mutex_);
  queue({.kind = CutReport::Kind::stir, .epoch = machine_.epoch(), .stage = {application}});
}

// Every later cut has what the machine has when it applies this server's last report, in whatever epoch: a task lists
// the ends of its sources when it joins.
std::optional<CutNumber> CutLog::await_cut(const Ends& ends, kafka::Milliseconds limit) {
  const auto deadline = std::chrono::steady_clock::now() + std::min<Milliseconds>(limit, std::chrono::days(1));
  observe(ends);
  const kafka::BlockingScope blocking;
  MutexLock lock(mutex_);
  if (members_.empty()) return machine_.newest().number;
  while (machine_.epoch() < 0)
    if (!lock.wait_until(changed_, deadline)) return std::nullopt;
  queue_advance();
  for (const std::int64_t sequence = sequence_; applied_sequence_ < sequence;)
    if (!lock.wait_until(changed_, deadline)) return std::nullopt;
  return machine_.newest().number;
}

std::shared_ptr<void> CutLog::lease(LeasedCuts cuts) {
  const MutexLock lock(mutex_);
  if (leases_.due() == max_time) task_.wake();
  return leases_.add(std::move(cuts), monotonic_ms());
}

std::optional<kafka::Error> CutLog::trouble() const {
  const MutexLock lock(mutex_);
  return trouble_;
}

// -- For workers --

std::shared_ptr<void> CutLog::listen(const std::string& application, std::function<void()> wake) {
  auto listener = std::make_shared<Wake>(std::move(wake));
  const MutexLock lock(mutex_);
  std::erase_if(listeners_, [](const auto& entry) { return entry.second.expired(); });
  listeners_.emplace(application, listener);
  task_.wake();
  return listener;
}

void CutLog::observe(const Ends& ends) {
  const MutexLock lock(mutex_);
  for (const auto& [topic, of_topic] : ends) {
    if (machine_.cut_covering(topic, of_topic)) continue;
    observed_[topic].merge(of_topic);
    if (!is_stated(topic) && !std::exchange(has_new_ends_, true)) task_.wake();
  }
}

void CutLog::forget(const std::string& topic) {
  const MutexLock lock(mutex_);
  // Its writer would only state the same ends again.
  if (is_stated(topic)) return;
  observed_.erase(topic);
  stated_.erase(topic);
  queue({.kind = CutReport::Kind::reset});
}

std::int64_t CutLog::send(CutReport report) {
  const MutexLock lock(mutex_);
  // No order may end before the positions of the tasks that join.
  if (report.kind == CutReport::Kind::join) queue_advance();
  return queue(std::move(report));
}

bool CutLog::has_applied(std::int64_t sequence) const {
  const MutexLock lock(mutex_);
  return applied_sequence_ >= sequence;
}

NeededStops CutLog::needed_stops(const ResultId& result) const {
  const MutexLock lock(mutex_);
  const std::vector<CutNumber> stops = machine_.stops_of(result);
  return {
      stops.empty() ? 0 : stops.back(), {stops.begin(), stops.end()}, leases_.of(result.application, monotonic_ms())};
}

// -- Writing --

std::int64_t CutLog::queue(CutReport report) {
  if (machine_.epoch() < 0) return sequence_;
  report.time = wall_clock_ms();
  report.newest = machine_.newest().number;
  report.sender = sender_;
  report.sequence = ++sequence_;
  outbox_.push_back(std::move(report));
  task_.wake();
  return sequence_;
}

Ends CutLog::unsent_statements() const {
  Ends unsent;
  for (const auto& [topic, ends] : stated_) {
    if (machine_.cut_covering(topic, ends)) continue;
    // For other topics, the workers know better which one has the name now.
    const TopicEnds* present = machine_.ends_at(topic, "", machine_.newest().number);
    if (is_stated(topic) || (!ends.is_withheld && (present == nullptr || present->id == ends.id))) unsent[topic] = ends;
  }
  return unsent;
}

void CutLog::queue_advance() {
  CutReport report{.kind = CutReport::Kind::advance, .epoch = machine_.epoch(), .ends = unsent_statements()};
  std::erase_if(observed_, [&](const auto& entry) HW_REQUIRES(mutex_) {
    if (is_stated(entry.first)) return false;
    if (!machine_.cut_covering(entry.first, entry.second)) report.ends[entry.first].merge(entry.second);
    return true;
  });
  has_new_ends_ = false;
  if (report.ends.empty() && machine_.next_due() > wall_clock_ms()) return;
  advance_sequence_ = queue(std::move(report));
  advanced_at_ = monotonic_ms();
}

// One advance is under way at a time, and the next takes all that has come meanwhile.
kafka::Milliseconds CutLog::propose() {
  if (machine_.epoch() < 0 || applied_sequence_ < advance_sequence_) return kafka::Task::until_woken;
  const auto is_read = [this](const auto& entry) HW_REQUIRES(mutex_) {
    return machine_.is_read(entry.first) && !machine_.cut_covering(entry.first, entry.second);
  };
  const auto is_plain = [this](const auto& entry) HW_REQUIRES(mutex_) { return !is_stated(entry.first); };
  has_new_ends_ = has_new_ends_ && (std::ranges::any_of(observed_, is_plain) || std::ranges::any_of(stated_, is_read));
  const std::int64_t due = machine_.next_due();
  if (!has_new_ends_ && due == max_time) return kafka::Task::until_woken;
  const std::int64_t since = monotonic_ms() - advanced_at_;
  const bool is_busy = since < max_cut_interval_ms && machine_.has_order_from(advanced_to_);
  const std::int64_t commits = connection_ ? connection_->commits : 0;
  const std::int64_t pace = std::min((commits - unpaced_commits) * pace_per_commit_ms, max_pace_ms);
  const std::int64_t interval = std::max(pace, is_busy ? max_cut_interval_ms : min_cut_interval_ms);
  const std::int64_t delay =
      has_new_ends_ ? interval - since : std::max(due - wall_clock_ms(), min_tick_interval_ms - since);
  if (delay > 0) return Milliseconds(std::min<std::int64_t>(delay, INT32_MAX));
  queue_advance();
  return kafka::Task::at_once;
}

kafka::Milliseconds CutLog::announce_leases() {
  const std::int64_t now = monotonic_ms();
  if (std::optional<Ends> leased = leases_.announce(now))
    queue({.kind = CutReport::Kind::lease, .ends = std::move(*leased)});
  return leases_.due() == max_time ? kafka::Task::until_woken : Milliseconds(leases_.due() - now);
}

kafka::Result<void> CutLog::transmit() {
  const std::vector<CutReport> reports = [this] {
    const MutexLock lock(mutex_);
    return std::exchange(outbox_, {});
  }();
  const auto on_delivery = [this](const Result<kafka::Delivered>& delivered) {
    if (delivered) return;
    const MutexLock lock(mutex_);
    failure_ = delivered.error();
    task_.wake();
  };
  for (const CutReport& report : reports)
    HW_TRY(connection_->producer.send({.topic = options_.topic.name, .value = report.encode(), .partition = 0},
                                      on_delivery));
  return {};
}

// -- Reading --

void CutLog::wake(const std::set<std::string>& applications) {
  for (const std::string& application : applications)
    for (auto [entry, end] = listeners_.equal_range(application); entry != end; ++entry)
      if (const std::shared_ptr<Wake> listener = entry->second.lock()) (*listener)();
}

void CutLog::wake_all() {
  for (const auto& [application, weak] : listeners_)
    if (const std::shared_ptr<Wake> listener = weak.lock()) (*listener)();
}

void CutLog::apply(const CutReport& report, std::int64_t offset, std::set<std::string>& changed) {
  if (report.sender == sender_) applied_sequence_ = std::max(applied_sequence_, report.sequence);
  if (report.sender != sender_ && report.kind == CutReport::Kind::advance) advanced_at_ = monotonic_ms();
  if (report.kind == CutReport::Kind::lease) {
    if (report.sender != sender_) leases_.receive(report.sender, report.ends, monotonic_ms());
    return;
  }
  if (report.kind == CutReport::Kind::reset) {
    // Tasks may have passed a statement that only another server has read so far.
    for (auto& [topic, ends] : stated_)
      if (const TopicEnds* present = machine_.ends_at(topic, "", machine_.newest().number);
          present != nullptr && present->id == ends.id)
        ends.merge(*present);
    for (const auto& [application, listener] : listeners_) changed.insert(application);
  }
  // The stage may read a topic whose statements were not sent, or that another server has not read yet.
  if (report.kind == CutReport::Kind::join) has_new_ends_ = true;
  if (report.kind == CutReport::Kind::advance) connection_->commits = 0;
  if (report.kind == CutReport::Kind::finish) ++connection_->commits;
  const CutNumber before = machine_.newest().number;
  changed.merge(machine_.apply(report, offset));
  if (report.kind == CutReport::Kind::advance && machine_.newest().number > before)
    advanced_to_ = machine_.newest().number;
}

kafka::Result<void> CutLog::receive() {
  HW_ASSIGN(const kafka::Records records, connection_->consumer.poll(Milliseconds(0)));
  std::optional<kafka::Error> trouble = connection_->consumer.trouble();
  const MutexLock lock(mutex_);
  if (failure_) return std::unexpected(*failure_);
  set_trouble(std::move(trouble));
  if (records.empty()) return {};
  std::set<std::string> changed;
  for (const kafka::Received& record : records)
    if (const auto report = CutReport::decode(record.value.value_or(""))) apply(*report, record.offset, changed);
  wake(changed);
  changed_.notify_all();
  task_.wake();
  return {};
}

// -- The connection --

void CutLog::set_trouble(std::optional<kafka::Error> trouble) {
  if (trouble)
    trouble->text = "Cannot use topic '" + options_.topic.name + "', which keeps views consistent: " + trouble->text;
  if (trouble.value_or(Error()).text == trouble_.value_or(Error()).text) return;
  if (trouble && !trouble->is_transient()) options_.warn(trouble->text);
  trouble_ = std::move(trouble);
  wake_all();
}

kafka::Result<void> CutLog::connect() {
  kafka::Config config = options_.client;
  config["default.api.timeout.ms"] = config["max.block.ms"] = "5000";
  config["allow.auto.create.topics"] = "false";
  HW_ASSIGN(kafka::Admin admin, kafka::Admin::open(config, options_.runtime));
  if (const Result<kafka::TopicFacts> facts = admin.describe_topic(options_.topic.name); !facts) {
    if (!is_missing_topic(facts.error())) return std::unexpected(facts.error());
    kafka::NewTopic topic = options_.topic;
    topic.partitions = 1;
    topic.settings.insert({{"cleanup.policy", "delete"}, {"retention.ms", "600000"}, {"segment.bytes", "16777216"}});
    if (const Result<void> created = admin.create_topic(topic);
        !created && created.error().code != api::wire_code(api::ErrorCode::topic_already_exists))
      return created;
  }
  config["acks"] = "all";
  config["linger.ms"] = "0";
  config["max.request.size"] = "8388608";
  config["request.timeout.ms"] = "5000";
  config["delivery.timeout.ms"] = "15000";
  config["auto.offset.reset"] = "none";
  config["isolation.level"] = "read_uncommitted";
  config["fetch.min.bytes"] = "1";
  config.erase("group.id");
  HW_ASSIGN(kafka::Consumer consumer, kafka::Consumer::open(config, options_.runtime));
  HW_ASSIGN(kafka::Producer producer, kafka::Producer::open(config, options_.runtime));
  auto connection = std::make_unique<Connection>(std::move(consumer), std::move(producer));
  const std::string reset = [this] {
    const MutexLock lock(mutex_);
    outbox_.clear();
    failure_.reset();
    return CutReport{.kind = CutReport::Kind::reset,
                     .time = wall_clock_ms(),
                     .newest = machine_.newest().number,
                     .sender = sender_,
                     .sequence = ++sequence_}
        .encode();
  }();
  HW_ASSIGN(const kafka::Delivered delivered,
            connection->producer.deliver({.topic = options_.topic.name, .value = reset, .partition = 0}));
  connection->consumer.on_ready(task_.waker());
  connection->consumer.on_topic_event([](const kafka::TopicEvent& event) -> Result<void> {
    if (event.kind == kafka::TopicEvent::Kind::partitions_added) return {};
    return failure(Error::Kind::closed, event.text);
  });
  const kafka::Partition partition{options_.topic.name, 0};
  HW_TRY(connection->consumer.assign({partition}));
  HW_TRY(connection->consumer.seek(partition, delivered.offset));
  connection_ = std::move(connection);
  return {};
}

kafka::Milliseconds CutLog::step() {
  if (!connection_) {
    if (const MutexLock lock(mutex_); listeners_.empty()) return kafka::Task::until_woken;
    if (const std::int64_t delay = retry_at_ - monotonic_ms(); delay > 0) return Milliseconds(delay);
  }
  Result<void> result = connection_ ? Result<void>() : connect();
  if (result) result = receive();
  const Milliseconds delay = [this] {
    const MutexLock lock(mutex_);
    return std::min(propose(), announce_leases());
  }();
  if (result) result = transmit();
  if (result) return delay;
  connection_.reset();
  retry_at_ = monotonic_ms() + cut_log_retry_ms;
  const MutexLock lock(mutex_);
  set_trouble(result.error());
  return Milliseconds(cut_log_retry_ms);
}

}  // namespace highwater::streams
