#include "service/topic_log/follower.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <tuple>
#include <utility>
#include <vector>

#include "common/foundation/base/try.h"
#include "common/io/linux/clock.h"
#include "common/protocol/api/error_code.h"
#include "service/topic_log/topic_setup.h"

namespace highwater::services {
namespace {

using Kind = kafka::Error::Kind;
using supervisor::Action;

// How soon a topic that another instance has created is noticed without a call.
constexpr kafka::Milliseconds discovery_interval{500};
constexpr supervisor::Options retries{.first_delay = Duration::from_ms(100), .longest_delay = Duration::from_ms(1000)};

supervisor::Now now() { return {io::read_monotonic(), io::read_wall()}; }

// These calls cannot be interrupted, so they are kept short and repeated.
kafka::Config query_config(kafka::Config config) {
  config.erase("group.id");
  config["request.timeout.ms"] = "5000";
  config["default.api.timeout.ms"] = "5000";
  return config;
}

kafka::Config reader_config(const kafka::Config& base, const char* isolation) {
  kafka::Config config = query_config(base);
  config["isolation.level"] = isolation;
  config["auto.offset.reset"] = "earliest";
  config["enable.auto.commit"] = "false";
  config["allow.auto.create.topics"] = "false";
  config.emplace("fetch.max.bytes", "4194304");  // at a start, the state may need most of the memory
  return config;
}

}  // namespace

kafka::Result<std::unique_ptr<LogFollower>> LogFollower::open(const TopicLogOptions& options, Logger log) {
  HW_ASSIGN(auto admin, kafka::Admin::open(query_config(options.client), *options.runtime));
  HW_ASSIGN(auto ends, kafka::Consumer::open(reader_config(options.client, "read_uncommitted"), *options.runtime));
  return std::unique_ptr<LogFollower>(new LogFollower(options, std::move(log), std::move(admin), std::move(ends)));
}

LogFollower::LogFollower(const TopicLogOptions& options, Logger log, kafka::Admin admin, kafka::Consumer end_reader)
    : options_(options),
      log_(std::move(log)),
      admin_(std::move(admin)),
      end_reader_(std::move(end_reader)),
      supervisor_(retries, supervisor::Target::paused),
      task_(options.runtime->create_task([this] { return step(); })) {}

void LogFollower::start() {
  is_started_ = true;
  task_.wake();
}

void LogFollower::close() {
  const std::lock_guard lock(mutex_);
  if (!ended_) ended_ = kafka::Error{.kind = Kind::closed, .text = "The service is stopping"};
  changed_.notify_all();
}

void LogFollower::join() {
  task_.stop();
  const std::lock_guard stepping(stepping_);
  reader_.reset();
}

kafka::Result<void> LogFollower::is_open() const {
  const std::lock_guard lock(mutex_);
  if (ended_) return std::unexpected(*ended_);
  return {};
}

std::unexpected<kafka::Error> LogFollower::unavailable(std::string_view what) const {
  const std::string cause = last_error_ ? ". " + last_error_->text : "";
  return std::unexpected(
      kafka::Error{.kind = Kind::timed_out, .text = fmt::format("Topic {} {}{}", options_.topic, what, cause)});
}

kafka::Result<void> LogFollower::ready() const {
  const std::lock_guard lock(mutex_);
  if (ended_) return std::unexpected(*ended_);
  if (!progress_.is_loaded()) return unavailable("is not loaded yet");
  return {};
}

kafka::Result<void> LogFollower::health() const {
  HW_TRY(ready());
  const std::lock_guard lock(mutex_);
  if (is_deleted_) return unavailable("was deleted while it was in use");
  if (last_error_ && !last_error_->is_transient()) return unavailable("cannot be read");
  return {};
}

bool LogFollower::exists() const {
  const std::lock_guard lock(mutex_);
  return progress_.has_topic();
}

std::int64_t LogFollower::position(std::int32_t partition) const {
  const std::lock_guard lock(mutex_);
  return progress_.position(partition).offset;
}

std::string LogFollower::topic_id() const {
  const std::lock_guard lock(mutex_);
  return progress_.position(0).topic_id;
}

kafka::Partitions LogFollower::partitions() const {
  const std::lock_guard lock(mutex_);
  kafka::Partitions all;
  for (std::int32_t i = 0; i < progress_.partition_count(); ++i) all.insert({options_.topic, i});
  return all;
}

std::unexpected<kafka::Error> LogFollower::fail(const std::string& reason) {
  const kafka::Error error{.kind = Kind::damaged, .text = reason};
  {
    const std::lock_guard lock(mutex_);
    if (ended_) return std::unexpected(*ended_);
    ended_ = error;
  }
  changed_.notify_all();
  task_.wake();
  if (options_.on_failure) {
    options_.on_failure(reason);
  } else {
    log_.error("{}", reason);
  }
  return std::unexpected(error);
}

std::unexpected<kafka::Error> LogFollower::fail_as_replaced() {
  return fail(fmt::format("Topic {} was replaced or truncated while it was in use", options_.topic));
}

bool LogFollower::pause(kafka::Milliseconds time) {
  const kafka::BlockingScope blocking;
  std::unique_lock lock(mutex_);
  return !changed_.wait_for(lock, time, [this] { return ended_.has_value(); });
}

kafka::Result<void> LogFollower::adopt(const kafka::TopicFacts& topic) {
  if (const auto reason = check_log_topic(options_, topic, {})) return fail(*reason);
  std::unique_lock lock(mutex_);
  const std::int32_t known = progress_.partition_count();
  const bool is_same = progress_.on_topic(topic.id, static_cast<std::int32_t>(topic.partitions.size()));
  const bool has_grown = progress_.partition_count() > known;
  is_deleted_ = false;
  lock.unlock();
  if (!is_same) return fail_as_replaced();
  if (has_grown) task_.wake();
  return {};
}

kafka::Result<bool> LogFollower::discover() {
  HW_TRY(is_open());
  if (exists()) return true;
  const auto topic = admin_.describe_topic(options_.topic);
  const auto settings =
      topic ? admin_.describe_settings(kafka::Owner::topic, options_.topic) : std::unexpected(topic.error());
  if (!settings && settings.error().code == api::wire_code(api::ErrorCode::unknown_topic_or_partition)) {
    if (!options_.missing_topic_advice) return false;
    return fail(fmt::format("Topic {} does not exist. {}", options_.topic, *options_.missing_topic_advice));
  }
  if (!settings) return std::unexpected(settings.error());
  if (const auto reason = check_log_topic(options_, *topic, *settings)) return fail(*reason);
  HW_TRY(adopt(*topic));
  return true;
}

kafka::Result<void> LogFollower::verify_topic() {
  HW_ASSIGN(const kafka::TopicFacts topic, admin_.describe_topic(options_.topic));
  return adopt(topic);
}

kafka::Result<kafka::Offsets> LogFollower::end_offsets() {
  HW_ASSIGN(const bool found, discover());
  std::unique_lock lock(mutex_);
  const bool is_deleted = is_deleted_;
  lock.unlock();
  if (is_deleted && !verify_topic()) {
    HW_TRY(is_open());
    return std::unexpected(kafka::Error{
        .kind = Kind::damaged, .text = fmt::format("Topic {} was deleted while it was in use", options_.topic)});
  }
  return found ? end_reader_.offsets_for(partitions(), kafka::latest) : kafka::Offsets{};
}

kafka::Result<void> LogFollower::wait_for(const kafka::Offsets& ends, Clock::time_point deadline) {
  const kafka::BlockingScope blocking;
  std::unique_lock lock(mutex_);
  const auto is_over = [&] { return ended_ || progress_.has_reached(ends); };
  // The callers may hold every thread of the pool, so they read in place of the task.
  while (!is_over() && Clock::now() < deadline) {
    const std::uint64_t seen = signals_;
    lock.unlock();
    if (const std::unique_lock stepping(stepping_, std::try_to_lock); stepping && may_read()) read();
    lock.lock();
    // The time limit covers a signal that came just before another thread ended its step.
    changed_.wait_until(lock, std::min(deadline, Clock::now() + kafka::Milliseconds(100)),
                        [&] { return is_over() || signals_ != seen; });
  }
  if (ended_) return std::unexpected(*ended_);
  if (progress_.has_reached(ends)) return {};
  return std::unexpected(
      kafka::Error{.kind = Kind::timed_out,
                   .text = fmt::format("Timed out while reading topic {} to its end{}", options_.topic,
                                       last_error_ ? ". " + last_error_->text : "")});
}

void LogFollower::signal() {
  {
    const std::lock_guard lock(mutex_);
    ++signals_;
  }
  changed_.notify_all();
  task_.wake();
}

bool LogFollower::may_read() const { return is_open() && supervisor_.next(io::read_monotonic()) == Action::run; }

void LogFollower::read() {
  const auto more = consume();
  if (!more) on_error(more.error());
  if (more.value_or(true)) return signal();
  changed_.notify_all();
}

kafka::Milliseconds LogFollower::step() {
  const std::lock_guard stepping(stepping_);
  if (is_started_) supervisor_.set_target(supervisor::Target::running);
  if (!is_open()) supervisor_.set_target(supervisor::Target::stopped);
  if (reader_ && partitions().size() != assigned_.size()) supervisor_.restart();
  const Instant started = io::read_monotonic();
  switch (supervisor_.next(started)) {
    case Action::start:
      if (const auto opened = open_reader(); !opened) {
        reader_.reset();
        on_error(opened.error());
      } else if (!reader_) {
        return discovery_interval;
      } else {
        supervisor_.on_started();
      }
      return kafka::Task::at_once;
    case Action::run:
      read();
      return kafka::Task::until_woken;
    case Action::stop:
      reader_.reset();
      supervisor_.on_stopped();
      return kafka::Task::at_once;
    case Action::hold:
    case Action::wait:
      break;
  }
  const Instant deadline = supervisor_.deadline(started);
  return deadline == Instant::never() ? kafka::Task::until_woken : kafka::Milliseconds((deadline - started).ms() + 1);
}

kafka::Result<void> LogFollower::open_reader() {
  // Partitions may have been added while there was no reader. A deleted topic is reported by the reader.
  if (exists()) std::ignore = verify_topic();
  HW_ASSIGN(const kafka::Offsets ends, end_offsets());
  std::unique_lock lock(mutex_);
  progress_.on_ends(ends);
  if (ends.empty()) last_error_.reset();
  const ReplayProgress progress = progress_;
  lock.unlock();
  if (ends.empty()) return {};
  HW_ASSIGN(reader_, kafka::Consumer::open(reader_config(options_.client, "read_committed"), *options_.runtime));
  reader_->on_topic_event([this](const kafka::TopicEvent& event) { return on_topic_event(event); });
  assigned_.clear();
  for (std::int32_t i = 0; i < progress.partition_count(); ++i) assigned_.insert({options_.topic, i});
  HW_TRY(reader_->assign(assigned_));
  for (const kafka::Partition& partition : assigned_)
    HW_TRY(reader_->seek_to(partition, progress.position(partition.index)));
  reader_->on_ready([this] { signal(); });
  return {};
}

kafka::Result<void> LogFollower::advance(std::int32_t partition, std::int64_t offset) {
  std::unique_lock lock(mutex_);
  if (progress_.advance(partition, offset)) return {};
  lock.unlock();
  return fail_as_replaced();
}

kafka::Result<bool> LogFollower::consume() {
  HW_ASSIGN(const kafka::Records records, reader_->poll(kafka::Milliseconds(0)));
  for (const kafka::Received& record : records) {
    if (record.offset < position(record.partition)) return fail_as_replaced();
    options_.on_record(record);
    HW_TRY(advance(record.partition, record.offset + 1));
  }
  // Transaction markers and aborted records advance only the position. lag() tells that position() will not wait.
  bool has_fetched = !records.empty();
  for (const kafka::Partition& partition : assigned_) {
    if (!reader_->lag(partition)) continue;
    has_fetched = true;
    if (const auto next = reader_->position(partition)) HW_TRY(advance(partition.index, *next));
  }
  const std::optional<kafka::Error> trouble = records.empty() ? reader_->trouble() : std::nullopt;
  if (!records.empty()) supervisor_.on_progress(now());
  if (has_fetched && !trouble) supervisor_.on_success();
  std::unique_lock lock(mutex_);
  if (trouble || has_fetched) last_error_ = trouble;
  const bool may_be_back = is_deleted_ && !trouble;  // a broker with old metadata may have reported the deletion
  lock.unlock();
  if (may_be_back) std::ignore = verify_topic();
  return !records.empty();
}

kafka::Result<void> LogFollower::on_topic_event(const kafka::TopicEvent& event) {
  using enum kafka::TopicEvent::Kind;
  switch (event.kind) {
    case deleted: {
      const std::lock_guard lock(mutex_);
      if (!std::exchange(is_deleted_, true)) log_.error("Topic {} was deleted while it was in use", options_.topic);
      return {};
    }
    case recreated:
    case log_truncated:
      return fail_as_replaced();
    case partitions_added:
      return adopt({.id = topic_id(),
                    .partitions = std::vector<kafka::PartitionFacts>(static_cast<std::size_t>(event.partition_count))});
    case records_removed:
      // A replay starts wherever the log does.
      if (position(event.partition.index) == 0) return {};
      return fail(fmt::format("The state from topic {} is incomplete. {}", options_.topic, event.text));
    case offset_missing:
      break;
  }
  return {};
}

// Nobody restarts a log, so it also retries where a person must act first; health() names the cause meanwhile.
void LogFollower::on_error(const kafka::Error& error) {
  if (error.kind == Kind::damaged && reader_) fail(error.text);
  supervisor_.on_error(now(), {.text = error.text, .is_transient = true});
  const std::lock_guard lock(mutex_);
  if (!ended_ && (!last_error_ || last_error_->text != error.text)) log_.warn("{}", error.text);
  last_error_ = error;
}

}  // namespace highwater::services
