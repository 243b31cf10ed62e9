#include "streams/runtime/writer.h"

#include "client/producer/partitioner.h"
#include "foundation/base/try.h"
#include "protocol/api/error_code.h"

namespace highwater::streams {
namespace {

constexpr std::string_view inputs_header = "inputs";

std::string encode_inputs(const Task& task, const TopicLayout& layout, const Positions& positions) {
  Positions own;
  for (const std::size_t input : task.subtopology().inputs)
    if (const auto found = positions.find({layout.topics[input].name, task.options().partition});
        found != positions.end())
      own.insert(*found);
  return encode_positions(own);
}

}  // namespace

Writer::Writer(Instance& instance, kafka::Producer producer, kafka::Consumer& consumer, CheckTopics check_topics)
    : instance_(instance),
      consumer_(consumer),
      check_topics_(std::move(check_topics)),
      global_(instance.find_task({global_subtopology, 0})),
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
  const std::lock_guard lock(mutex_);
  if (error_) return std::unexpected(*error_);
  return {};
}

bool Writer::begin() {
  if (instance_.settings.is_exactly_once && !in_transaction_ && !has_failed_)
    in_transaction_ = record_result(producer_.begin_transaction());
  return !has_failed_;
}

Result<void> Writer::produce(const kafka::Record& record) {
  if (!begin()) return {};
  if (in_transaction_) return producer_.send(record);  // the commit fails if a record does
  return producer_.send(record, [this](const Result<kafka::Delivered>& delivered) {
    if (!delivered) record_result(std::unexpected(delivered.error()));
  });
}

Result<void> Writer::send(std::size_t topic, kafka::Record& record, NullableBytes partition_key) {
  const std::string& name = instance_.layout.topics[topic].name;
  record.topic = name;
  // All windows of a key go to one partition.
  if (partition_key && partition_key->size() != record.key.value_or("").size() && !has_failed_) {
    std::int32_t& count = partition_counts_[topic];
    if (count == 0) {
      const Result<std::int32_t> found = consumer_.partition_count(name);
      if (!found) record_result(std::unexpected(found.error()));
      count = found.value_or(1);
    }
    record.partition = client::partition_of_key(as_bytes(*partition_key), count);
  }
  Result<void> sent = produce(record);
  if (sent || sent.error().code == api::wire_code(api::ErrorCode::message_too_large)) return sent;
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

Result<void> Writer::commit(std::span<SharedTask* const> tasks, const kafka::Offsets& offsets,
                            const Positions& positions) {
  for (SharedTask* shared : tasks) {
    const std::lock_guard lock(shared->mutex);
    shared->task->flush();
    record_result(shared->check());
  }
  if (instance_.settings.is_exactly_once) {
    if (log_changes(tasks, Stores::all)) log_progress(tasks, positions);
    // The offsets also fence a worker that has lost its tasks.
    if (begin() && (offsets.empty() || record_result(producer_.send_offsets(offsets, consumer_.membership()))) &&
        flush())
      in_transaction_ = !record_result(producer_.commit_transaction());
  } else if (flush() && log_changes(tasks, Stores::internal) && flush() && log_changes(tasks, Stores::all) && flush() &&
             (offsets.empty() || record_result(consumer_.commit(offsets)))) {
    // In this order, restored state never implies a result that was not written, every restored window is listed as
    // open, and the restored stream time never makes a repeated record late.
    log_progress(tasks, positions);
  }
  HW_TRY(flush());
  HW_TRY(advance_changelogs());
  ++instance_.commits;
  return {};
}

}  // namespace highwater::streams
