#include "streams/runtime/writer.h"

#include <algorithm>

#include "client/internal/partitioner.h"
#include "client/internal/settings.h"
#include "common/foundation/base/try.h"
#include "common/protocol/api/error_code.h"

namespace highwater::streams {
namespace {

constexpr std::string_view inputs_header = "inputs";
constexpr std::int64_t limits_max_age_ms = 1'000;   // for refusing a record
constexpr std::int64_t max_followed_records = 500;  // beyond that, listing the offsets costs less

records::Codec codec_of(const Config& config) {
  SettingReader reader({config.begin(), config.end()});
  client::ProducerOptions options;
  client::read_producer(reader, options);
  return options.codec;
}

std::string encode_inputs(const Task& task, const TopicLayout& layout, const Positions& positions) {
  Positions own;
  for (const std::size_t input : task.subtopology().inputs)
    own.merge(positions_of({layout.topics[input].name, task.options().partition}, positions));
  return encode_positions(own);
}

}  // namespace

Writer::Writer(Instance& instance, kafka::Producer producer, kafka::Consumer& consumer, CheckTopics check_topics)
    : instance_(instance),
      consumer_(consumer),
      check_topics_(std::move(check_topics)),
      global_(instance.find_task({global_subtopology, 0})),
      codec_(codec_of(instance.settings.producer)),
      producer_(std::move(producer)) {}

Writer::~Writer() { producer_.close(Milliseconds(0)); }

bool Writer::record_result(const Result<void>& result) {
  if (result) return true;
  const std::lock_guard lock(mutex_);
  if (!error_) error_ = result.error();
  has_failed_ = true;
  return false;
}

Result<void> Writer::check() {
  wall_clock_ = wall_clock_ms();
  const std::lock_guard lock(mutex_);
  if (error_) return std::unexpected(*error_);
  return {};
}

bool Writer::begin() {
  if (instance_.settings.is_exactly_once && !in_transaction_ && !has_failed_) {
    in_transaction_ = record_result(producer_.begin_transaction());
    began_at_ = monotonic_ms();
  }
  return !has_failed_;
}

Result<void> Writer::produce(const kafka::Record& record) {
  if (!begin()) return {};
  if (in_transaction_) return producer_.send(record);  // the commit fails if a record does
  return producer_.send(record, [this](const Result<kafka::Delivered>& delivered) {
    if (!delivered) record_result(std::unexpected(delivered.error()));
  });
}

Result<void> Writer::produce_result(std::size_t topic, const kafka::Record& record) {
  if (!instance_.plan.graph.cuts.gates_input() || ++sent_[topic] > max_followed_records) return produce(record);
  if (!begin()) return {};
  return producer_.send(record, [this, topic](const Result<kafka::Delivered>& delivered) {
    if (!delivered) return (void)record_result(std::unexpected(delivered.error()));
    const std::lock_guard lock(mutex_);
    std::int64_t& end = result_ends_[topic][delivered->partition];
    // A broker's answer to a repeated batch may have no offset.
    end = delivered->offset < 0 ? max_time : std::max(end, delivered->offset + 1);
  });
}

std::optional<std::map<std::int32_t, std::int64_t>> Writer::take_ends(std::size_t topic) {
  const std::lock_guard lock(mutex_);
  std::map<std::int32_t, std::int64_t> ends = std::exchange(result_ends_[topic], {});
  const bool has_unknown = std::ranges::any_of(ends, [](const auto& entry) { return entry.second == max_time; });
  if (std::exchange(sent_[topic], 0) > max_followed_records || has_unknown) return std::nullopt;
  return ends;
}

std::optional<TopicLimits> Writer::read_limits(std::size_t topic) const {
  Result<kafka::Admin> admin = kafka::Admin::open(instance_.settings.impatient_admin, instance_.runtime);
  if (!admin) return std::nullopt;
  const Result<kafka::Settings> settings = admin->describe_settings(
      kafka::Owner::topic, instance_.layout.topics[topic].name, {TopicLimits::setting_names()});
  return settings ? std::optional(TopicLimits::of(*settings)) : std::nullopt;
}

Writer::KnownLimits& Writer::limits_of(std::size_t topic) {
  const auto [entry, is_new] = limits_.try_emplace(topic);
  if (is_new) entry->second = {read_limits(topic), monotonic_ms()};
  return entry->second;
}

void Writer::check_partition(std::size_t topic, std::string_view key, std::int32_t partition, std::int32_t count) {
  client::PartitionerGuess& guess = partitioners_[topic];
  const bool accepts_others = instance_.plan.graph.topics[topic].accepts_other_partitioners;
  const auto is_expected = [&] { return accepts_others ? guess.may_be_one() : guess.may_be_java(); };
  if (!is_expected()) return;
  guess.note(key, partition, count);
  if (is_expected()) return;
  instance_.warn("A producer now partitions topic '" + instance_.layout.topics[topic].name + "' differently from " +
                 (accepts_others ? "the other producers" : "the Java client") +
                 ", so one key may be in several partitions, where it is aggregated separately or misses join matches. "
                 "Use the murmur2 partitioner in all "
                 "producers; in SQL, you can instead recreate the query, which then repartitions the topic");
}

std::int64_t Writer::latest_timestamp(std::size_t topic) {
  const std::int64_t future_ms = limits_of(topic).limits.value_or(TopicLimits()).future_ms;
  return wall_clock_ms() + std::min(future_ms, max_timestamp);
}

std::optional<Error> Writer::foresee_refusal(std::size_t topic, const kafka::Record& record) {
  KnownLimits& known = limits_of(topic);
  if (instance_.options.warns_of_expiry && known.limits &&
      wall_clock_ - record.timestamp.value_or(wall_clock_) > known.limits->retention_ms &&
      !std::exchange(known.has_warned, true))
    instance_.warn("Results are older than the retention of topic '" + std::string(record.topic) +
                   "', so the brokers may delete them at once. To keep them, raise its retention.ms");
  if (!known.limits || !known.limits->refusal(record, wall_clock_, codec_)) return std::nullopt;
  // The limit may have been raised.
  if (monotonic_ms() - known.read_at > limits_max_age_ms) known = {read_limits(topic), monotonic_ms()};
  wall_clock_ = wall_clock_ms();
  return known.limits ? known.limits->refusal(record, wall_clock_, codec_) : std::nullopt;
}

Error Writer::reconsider(Error error) {
  const api::ErrorCode code = api::error_from_wire(error.code);
  // Its first commit has no results. If another topic was the cause, the next worker fails.
  if (!logged_positions_.empty() && !has_logged_positions_ &&
      (code == api::ErrorCode::topic_authorization_failed || code == api::ErrorCode::policy_violation)) {
    instance_.give_up_position_log(error);
    return {.kind = Error::Kind::closed, .text = error.text};
  }
  if (error.kind != Error::Kind::refused ||
      (code != api::ErrorCode::message_too_large && code != api::ErrorCode::invalid_timestamp &&
       code != api::ErrorCode::invalid_record))
    return error;
  bool has_changed = false;
  std::string unknown;
  for (const auto& [topic, known] : limits_) {
    const std::optional<TopicLimits> limits = read_limits(topic);
    if (!limits) unknown = instance_.layout.topics[topic].name;
    has_changed = has_changed || (limits && limits != known.limits);
  }
  // A timestamp near a limit is judged differently as time passes.
  if (has_changed || (unknown.empty() && code == api::ErrorCode::invalid_timestamp))
    return {.kind = Error::Kind::closed, .text = error.text};
  if (!unknown.empty())
    error.text +=
        ". The rejected record cannot be identified or skipped without knowing the topic's limits, such as "
        "max.message.bytes: allow "
        "DescribeConfigs on topic '" +
        unknown + "'";
  return error;
}

Result<void> Writer::send(std::size_t topic, kafka::Record& record, NullableBytes partition_key) {
  const std::string& name = instance_.layout.topics[topic].name;
  record.topic = name;
  if (has_failed_) return {};
  if (std::optional<Error> refusal = foresee_refusal(topic, record)) return std::unexpected(std::move(*refusal));
  // All windows of a key go to one partition.
  if (!record.partition && partition_key && partition_key->size() != record.key.value_or("").size()) {
    std::int32_t& count = partition_counts_[topic];
    if (count == 0) {
      const Result<std::int32_t> found = consumer_.partition_count(name);
      if (!found) record_result(std::unexpected(found.error()));
      count = found.value_or(1);
    }
    record.partition = client::partition_of_key(as_bytes(*partition_key), count);
  }
  Result<void> sent = produce_result(topic, record);
  if (sent || sent.error().code == api::wire_code(api::ErrorCode::message_too_large)) return sent;
  // The topic was recreated with fewer partitions. The next worker looks it up.
  if (record.partition && sent.error().kind == Error::Kind::config && !instance_.plan.graph.topics[topic].is_internal)
    sent.error().kind = Error::Kind::closed;
  record_result(sent);
  return {};
}

Result<bool> Writer::read_global(std::size_t store, std::string_view key, std::string& value) {
  if (global_) {
    const std::lock_guard lock(global_->mutex);
    if (global_->role == TaskStatus::Role::active)
      if (Result<bool> found = global_->task->read(store, key, value)) return found;
  }
  record_result(failure(Error::Kind::closed, "The global tables are being reloaded"));
  return false;
}

Result<void> Writer::flush() {
  constexpr Milliseconds slice(1'000);
  for (Milliseconds waited = slice; !has_failed_; waited += slice) {
    const Result<void> flushed = producer_.flush(slice);
    if (flushed) break;
    record_result(flushed.error().kind == Error::Kind::timed_out ? check_topics_(waited) : flushed);
  }
  return check();
}

// Changelog records carry the wall clock, so that retention does not delete the state of old input at once.
Result<void> Writer::log_changes(std::span<SharedTask* const> tasks, Stores stores) {
  const std::int64_t now = wall_clock_ms();
  for (SharedTask* shared : tasks) {
    const std::lock_guard lock(shared->mutex);
    Task& task = *shared->task;
    for (const std::size_t store : task.subtopology().stores) {
      if (stores == Stores::internal && task.store(store).definition().is_queryable) continue;
      std::int64_t& logged = logged_[&task.store(store)];
      task.store(store).log_changes([&](std::string_view key, NullableBytes value) {
        record_result(
            produce({instance_.layout.changelogs[store].name, key, value, {}, task.options().partition, now}));
        ++logged;
      });
    }
    record_result(shared->check());
  }
  return check();
}

void Writer::log_progress(std::span<SharedTask* const> tasks, const Positions& positions) {
  for (SharedTask* shared : tasks) {
    const std::lock_guard lock(shared->mutex);
    Task& task = *shared->task;
    const std::string inputs = encode_inputs(task, instance_.layout, positions);
    const Header header{inputs_header, inputs};
    for (const std::size_t index : task.subtopology().stores) {
      const auto note_end = [this, store = &task.store(index)](const Result<kafka::Delivered>& delivered) {
        if (!delivered) return (void)record_result(std::unexpected(delivered.error()));
        const std::lock_guard guard(mutex_);
        changelog_ends_[store] = delivered->offset + 1;
      };
      const auto write = [&](std::string_view key, NullableBytes value) {
        const kafka::Record record{
            instance_.layout.changelogs[index].name, key, value, {&header, 1}, task.options().partition};
        if (begin()) record_result(producer_.send(record, note_end));
      };
      task.store(index).log_progress(write, inputs);
    }
  }
}

void Writer::log_position(const ClusterTopic& log, const PositionLog::Record& record) {
  if (std::exchange(logged_positions_[log.id + record.key], record.value) != record.value)
    record_result(produce({log.name, record.key, record.value, {}, 0}));
}

Result<void> Writer::advance_changelogs() {
  std::unique_lock lock(mutex_);
  const std::map<Store*, std::int64_t> ends = std::exchange(changelog_ends_, {});
  lock.unlock();
  bool is_any_short = false;
  for (const auto& [store, end] : ends) {
    is_any_short = is_any_short || end <= store->offset() + logged_[store];
    store->set_offset(std::max(end, store->offset()));
  }
  logged_.clear();
  return is_any_short ? check_topics_(Milliseconds(0)) : Result<void>();
}

Result<void> Writer::commit(std::span<SharedTask* const> tasks, const kafka::CommittedOffsets& offsets,
                            const Positions& positions) {
  if (instance_.settings.is_exactly_once) {
    if (log_changes(tasks, Stores::all)) log_progress(tasks, positions);
    // The offsets also fence a worker that has lost its tasks.
    if (begin() &&
        (offsets.empty() || record_result(producer_.send_offsets_with_metadata(offsets, consumer_.membership()))) &&
        flush())
      in_transaction_ = !record_result(producer_.commit_transaction());
  } else if (flush() && log_changes(tasks, Stores::internal) && flush() && log_changes(tasks, Stores::all) && flush() &&
             (offsets.empty() || record_result(consumer_.commit_with_metadata(offsets)))) {
    // In this order, restored state never implies a result that was not written, every restored window is listed as
    // open, and the restored stream time never makes a repeated record late.
    log_progress(tasks, positions);
  }
  HW_TRY(flush());
  HW_TRY(advance_changelogs());
  has_logged_positions_ = !logged_positions_.empty();
  ++instance_.commits;
  return {};
}

}  // namespace highwater::streams
