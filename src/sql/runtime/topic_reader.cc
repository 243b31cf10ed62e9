#include "sql/runtime/topic_reader.h"

#include <algorithm>
#include <ranges>
#include <utility>

#include "client/internal/read_turn.h"
#include "common/io/linux/clock.h"
#include "streams/operators/watermark.h"

namespace highwater::sql {
namespace {

constexpr std::size_t queued_bytes = 16 << 20;  // of all partitions
using streams::max_clock_skew_ms;

std::int64_t monotonic_now() { return io::read_monotonic().nanoseconds / 1'000'000; }

template <class T>
SqlResult<void> checked(const kafka::Result<T>& result) {
  if (!result) return cluster_error("Cannot read the topic", result.error());
  return {};
}

}  // namespace

std::size_t TopicReader::size_of(const kafka::Received& record) {
  std::size_t bytes = sizeof(record) + record.key.value_or("").size() + record.value.value_or("").size();
  for (const kafka::Header& header : record.headers) bytes += header.key.size() + header.value.value_or("").size();
  return bytes;
}

SqlResult<std::unique_ptr<TopicReader>> TopicReader::open(Clients& clients, const std::vector<Input>& inputs, Mode mode,
                                                          const kafka::Config& overrides,
                                                          std::unique_ptr<ScanSlot> slot) {
  kafka::Config settings = overrides;
  // A client waits for a bounded read, so that does not queue behind the backlogs of other queries. Nor does a reader
  // in event time, which would take its wait for a pause in its input.
  const bool is_ordered = std::ranges::any_of(inputs, &Input::is_ordered);
  if (mode == Mode::follow && !is_ordered) settings.emplace(client::read_turn_key, "");
  HW_ASSIGN(kafka::Consumer consumer, clients.open_consumer(std::move(settings)));
  std::unique_ptr<TopicReader> reader(new TopicReader(std::move(consumer), mode));
  reader->slot_ = std::move(slot);
  reader->consumer_.on_topic_event([self = reader.get()](const auto& event) { return self->on_topic_event(event); });
  for (const Input& input : inputs)
    if (!reader->indexes_.contains({input.topic, 0})) HW_TRY(reader->add_input(clients, input));
  HW_TRY(reader->assign_queues());
  return reader;
}

SqlResult<void> TopicReader::add_input(Clients& clients, const Input& input) {
  const auto facts = clients.admin().describe_topic(input.topic);
  if (!facts) return cluster_error("Cannot read topic '" + input.topic + "'", facts.error());
  const kafka::Partitions partitions = all_partitions(input.topic, std::ssize(facts->partitions));
  auto ends = consumer_.offsets_for(partitions, kafka::latest);
  HW_TRY(checked(ends));
  auto starts = input.from_beginning ? consumer_.offsets_for(partitions, kafka::earliest) : ends;
  HW_TRY(checked(starts));
  for (const kafka::Partition& partition : partitions)
    add_queue({.partition = partition,
               .timestamp = input.timestamp,
               .is_table = input.is_table,
               .fetched = (*starts)[partition],
               .end = (*ends)[partition],
               .topic_id = facts->id,
               .is_at_beginning = input.from_beginning});
  return {};
}

void TopicReader::end_at(const streams::Ends& ends) {
  for (std::size_t index = 0; index < queues_.size(); ++index) {
    Queue& queue = queues_[index];
    const auto found = ends.find(queue.partition.topic);
    if (found == ends.end() || (!found->second.id.empty() && found->second.id != queue.topic_id)) continue;
    queue.end = std::max(found->second.of(queue.partition.index), queue.fetched);
    classify(index);
  }
}

void TopicReader::add_queue(Queue queue) {
  indexes_[queue.partition] = queues_.size();
  queues_.push_back(std::move(queue));
  classify(queues_.size() - 1);
}

SqlResult<void> TopicReader::assign_queues() {
  kafka::Partitions all;
  for (const Queue& queue : queues_) all.insert(queue.partition);
  HW_TRY(checked(consumer_.assign(all)));
  for (Queue& queue : queues_) {
    HW_TRY(checked(consumer_.seek_to(queue.partition, {queue.topic_id, queue.fetched})));
    queue.is_full = queue.is_paused = false;
  }
  return checked(consumer_.resume(all));
}

// Everything in a new partition was written after the query's start.
SqlResult<void> TopicReader::add_partitions() {
  for (const auto& [topic, count] : std::exchange(grown_, {})) {
    for (const kafka::Partition& partition : all_partitions(topic, count)) {
      if (indexes_.contains(partition)) continue;
      const Queue& first = queues_[indexes_.at({topic, 0})];
      add_queue({.partition = partition,
                 .timestamp = first.timestamp,
                 .is_table = first.is_table,
                 .topic_id = first.topic_id,
                 .has_writers = first.has_writers});
    }
  }
  HW_TRY(assign_queues());
  HW_TRY(refresh_ends());
  return {};
}

// A result has no place for a warning, so a gap ends the query.
kafka::Result<void> TopicReader::on_topic_event(const kafka::TopicEvent& event) {
  using Kind = kafka::TopicEvent::Kind;
  if (event.kind == Kind::partitions_added) {
    if (mode_ != Mode::bounded) grown_[event.partition.topic] = event.partition_count;
    return {};
  }
  if (event.kind == Kind::records_removed && queues_[indexes_.at(event.partition)].is_at_beginning) return {};
  return std::unexpected(kafka::Error{.kind = kafka::Error::Kind::refused, .text = event.text});
}

// It is also the look-ahead for ordering by event time, so it must not depend on the memory.
std::size_t TopicReader::queue_limit() const {
  return std::clamp<std::size_t>(queued_bytes / (queues_.size() + 1), 64 << 10, 4 << 20);
}

// Whether the look-ahead may grow. It always includes what trim() has dropped.
bool TopicReader::has_room(const Queue& queue) const {
  return !queue.is_full || queue.bytes <= queue_limit() / 2 || queue.is_cut();
}

// A tombstone has no TIMESTAMP column, so it is no later than the next row. Nothing if that must be fetched first.
std::optional<std::int64_t> TopicReader::front_time(Queue& queue) const {
  const kafka::Received& front = *queue.records.front();
  if (!queue.timestamp) return front.timestamp;
  const std::int64_t time = queue.timestamp(front);
  if (front.value || time < 0) return time;
  if (queue.row_offset < front.offset) queue.row_time = -1;
  auto next = std::ranges::upper_bound(queue.records, queue.row_offset, {}, &kafka::Received::offset);
  for (; queue.row_time < 0 && next != queue.records.end(); ++next) {
    queue.row_offset = (*next)->offset;
    if ((*next)->value) queue.row_time = queue.timestamp(**next);
  }
  if (queue.row_time >= 0) return std::min(time, queue.row_time);
  return queue.fetched < queue.end && has_room(queue) ? std::nullopt : std::optional(time);
}

// Returns the time by which to order the first record. Nothing if those after it must be fetched first.
std::optional<std::int64_t> TopicReader::check_jump(Queue& queue, std::int64_t offset, std::int64_t time) const {
  if (!progress_ || queue.is_table || time <= queue.passed_time + streams::min_jump_ms) return time;
  const bool is_past = time <= io::read_wall().ms + max_clock_skew_ms;
  queue.has_outlier = is_past && !queue.timestamp && queue.frontier &&
                      queue.frontier->shows_outlier(queue.epochs.epoch_of(offset), time);
  if (queue.has_outlier) return queue.passed_time;
  if (queue.buffer) return time;
  const bool has_more = consumer_.lag(queue.partition).value_or(0) > 0;
  if (queue.records.size() <= streams::outlier_probes.back() && queue.fetched < queue.end && has_more &&
      has_room(queue))
    return std::nullopt;
  const auto time_at = [&](std::size_t distance) -> std::int64_t {
    if (distance >= queue.records.size()) return -1;
    return queue.timestamp ? queue.timestamp(*queue.records[distance]) : queue.records[distance]->timestamp;
  };
  queue.probes.expire(monotonic_now());
  queue.awaits_probes = is_past && has_room(queue) && queue.probes.due() &&
                        queue.probes.waits(queue.records.size(), time, time_at(queue.records.size() - 1));
  if (queue.awaits_probes) return std::nullopt;
  queue.has_outlier = streams::is_outlier(time, time_at);
  return queue.has_outlier ? queue.passed_time : time;
}

void TopicReader::classify(std::size_t index) {
  Queue& queue = queues_[index];
  queue.has_outlier = queue.awaits_probes = false;
  if (queue.listed_time) fronts_.erase({*queue.listed_time, index});
  std::optional<std::int64_t> time;
  bool has_gap = false;
  bool is_behind = false;
  if (queue.buffer) {
    if (const auto head = queue.buffer->peek()) time = check_jump(queue, head->offset, head->time);
    has_gap = queue.buffer->has_gap();
    is_behind = (!time && !queue.buffer->is_empty()) || (has_gap && !queue.buffer->has_read(queue.end));
  } else {
    if (!queue.records.empty()) time = front_time(queue);
    if (time) time = check_jump(queue, queue.records.front()->offset, *time);
    // A record from the future would hide those behind it.
    if (progress_ && time > horizon_) horizon_ = io::read_wall().ms + max_clock_skew_ms;
    const std::int64_t horizon = progress_ ? horizon_ : streams::max_time;
    if (time > horizon) {
      const kafka::Received& last = *queue.records.back();
      if (queue.records.front()->offset < queue.last_current ||
          (queue.timestamp ? queue.timestamp(last) : last.timestamp) <= horizon)
        time = -1;
    }
    const bool is_open = !time || (time > horizon && (queue.bytes <= queue_limit() / 2 || queue.is_cut()));
    has_gap = is_open || (queue.has_writers && (!queue.frontier || queue.frontier->may_mix));
    is_behind = queue.awaits_probes || (is_open && queue.fetched < queue.end);
  }
  if (!check_mixing(queue)) is_behind = true;
  if (!std::exchange(queue.has_gap, has_gap) && has_gap) permit_.reset();
  queue.listed_time = time;
  if (time) fronts_.emplace(*time, index);
  if (is_behind) {
    behind_.insert(index);
  } else {
    behind_.erase(index);
  }
}

void TopicReader::take(Queue& queue, const std::shared_ptr<const kafka::Records>& owner,
                       std::span<const kafka::Received> records) {
  queue.fetched = records.back().offset + 1;
  queue.seen = std::max(queue.seen, queue.fetched);
  queue.is_at_beginning = false;
  if (queue.buffer) return queue.buffer->add(records, queue_limit());
  for (const kafka::Received& record : records)
    if (mode_ != Mode::bounded || record.offset < queue.end)
      queue.bytes += size_of(*queue.records.emplace_back(owner, &record));
  if (!progress_) return;
  queue.probes.note_records(monotonic_now());
  const auto is_current = [&, horizon = io::read_wall().ms + max_clock_skew_ms](const kafka::Received& record) {
    return (queue.timestamp ? queue.timestamp(record) : record.timestamp) <= horizon;
  };
  const auto backwards = std::views::reverse(records);
  if (const auto last = std::ranges::find_if(backwards, is_current); last != backwards.end())
    queue.last_current = last->offset;
}

// A buffer reads again what it had no room for. Returns whether the consumer has moved.
SqlResult<bool> TopicReader::serve_buffers() {
  bool has_moved = false;
  for (std::size_t index = 0; index < queues_.size(); ++index) {
    Queue& queue = queues_[index];
    if (!queue.buffer) continue;
    const bool is_awaited = behind_.contains(index);
    queue.bytes = is_awaited || queue.buffer->must_read() ? 0 : queue.buffer->bytes();
    using Goal = streams::OrderedBuffer::Goal;
    const std::optional<std::int64_t> offset = queue.buffer->take_seek(is_awaited ? Goal::frontier : Goal::head);
    if (!offset) continue;
    HW_TRY(checked(consumer_.seek_to(queue.partition, {queue.topic_id, queue.fetched = *offset})));
    classify(index);
    has_moved = true;
  }
  return has_moved;
}

SqlResult<void> TopicReader::update_pauses() {
  const std::size_t limit = queue_limit();
  const std::size_t trimmed = trimmed_limit();
  for (std::size_t index = 0; index < queues_.size(); ++index) {
    Queue& queue = queues_[index];
    // A partition resumes before its queue is empty, so that the merge seldom waits for a fetch.
    queue.is_full = queue.bytes > (queue.is_full ? limit / 2 : limit);
    const bool is_enough = queue.is_cut() ? may_trim(index) && queue.bytes > trimmed / 4 : queue.is_full;
    const bool pauses = is_enough || (mode_ == Mode::bounded && queue.fetched >= queue.end);
    if (std::exchange(queue.is_paused, pauses) != pauses)
      HW_TRY(checked(pauses ? consumer_.pause({queue.partition}) : consumer_.resume({queue.partition})));
  }
  return {};
}

// Returns whether there were records.
SqlResult<bool> TopicReader::fetch() {
  HW_TRY(trim());
  HW_ASSIGN(const bool has_moved, serve_buffers());
  HW_TRY(update_pauses());
  auto polled = consumer_.poll(kafka::Milliseconds(0));
  HW_TRY(checked(polled));
  const auto records = hold(std::move(*polled));
  for (std::span<const kafka::Received> rest(records->begin(), records->end()); !rest.empty();) {
    const kafka::Received& first = rest.front();
    const auto is_other = [&](const kafka::Received& record) {
      return record.partition != first.partition || record.topic != first.topic;
    };
    const std::span own(rest.begin(), std::ranges::find_if(rest, is_other));
    const std::size_t index = indexes_.at({std::string(first.topic), first.partition});
    take(queues_[index], records, own);
    classify(index);
    rest = rest.subspan(own.size());
  }
  // The consumer's position also passes transaction markers and aborted records.
  for (const std::size_t waiting : std::set(behind_)) {
    Queue& queue = queues_[waiting];
    queue.fetched = consumer_.position(queue.partition).value_or(queue.fetched);
    if (queue.buffer) queue.buffer->advance(queue.fetched);
    classify(waiting);
  }
  if (grown_.empty()) return has_moved || !records->empty();
  HW_TRY(add_partitions());
  return true;
}

// Returns whether the brokers have answered.
SqlResult<bool> TopicReader::refresh_ends() {
  auto ends = consumer_.offsets_for(consumer_.assignment(), kafka::latest);
  if (!ends && ends.error().kind != kafka::Error::Kind::refused) return false;  // the next read tries again
  HW_TRY(checked(ends));
  for (std::size_t index = 0; index < queues_.size(); ++index) {
    Queue& queue = queues_[index];
    queue.end = std::max({queue.end, (*ends)[queue.partition], queue.fetched});
    classify(index);
  }
  return true;
}

SqlResult<bool> TopicReader::is_at_end() {
  if (!is_caught_up()) return false;
  if (!progress_) {
    HW_ASSIGN(const bool is_known, refresh_ends());
    return is_known && is_caught_up();
  }
  HW_TRY(observe());
  return is_caught_up() && std::ranges::all_of(queues_, [](const Queue& queue) {
           return queue.frontier && std::min(queue.frontier->time, queue.frontier->held) == streams::max_time;
         });
}

kafka::Milliseconds TopicReader::until_due() const {
  kafka::Milliseconds delay = progress_ ? progress_->until_due() : kafka::Task::until_woken;
  for (const std::size_t index : behind_)
    if (const auto due = queues_[index].probes.due(); due && queues_[index].awaits_probes)
      delay = std::min(delay, kafka::Milliseconds(std::max<std::int64_t>(*due - monotonic_now(), 1)));
  return delay;
}

SqlResult<bool> TopicReader::read(const std::function<bool(const kafka::Received&)>& visit) {
  if (progress_ && progress_->update_writers()) adopt_writers();
  HW_ASSIGN(const bool has_fetched, fetch());
  bool has_passed = false;
  for (bool continues = true; continues && behind_.empty() && !fronts_.empty(); has_passed = true) {
    const auto [time, index] = *fronts_.begin();
    Queue& queue = queues_[index];
    if (progress_ && !may_pass(queue, time)) {
      if (has_passed) progress_->end_wait();
      HW_ASSIGN(const bool has_observed, await_progress());
      return has_fetched || has_passed || has_observed;
    }
    last_time_ = time;
    is_outlier_ = queue.has_outlier;
    if (time <= horizon_) queue.passed_time = std::max(queue.passed_time, time);
    if (queue.buffer) {
      continues = visit(queue.buffer->front());
      queue.buffer->pop();
    } else {
      continues = visit(*queue.records.front());
      queue.bytes -= size_of(*queue.records.front());
      queue.records.pop_front();
    }
    classify(index);
  }
  if (progress_ && (has_passed || has_fetched || behind_.empty() || queues_[*behind_.begin()].awaits_probes))
    progress_->end_wait();
  if (progress_ && !behind_.empty() && !queues_[*behind_.begin()].awaits_probes) {
    HW_TRY(progress_->wait_for(queues_[*behind_.begin()].partition, SourceProgress::Cause::unread_records));
    progress_->postpone();
  }
  return has_fetched || has_passed;
}

}  // namespace highwater::sql
