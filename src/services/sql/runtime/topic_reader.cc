#include "services/sql/runtime/topic_reader.h"

#include <algorithm>
#include <utility>

namespace highwater::sql {
namespace {

constexpr std::size_t queued_bytes = 16 << 20;  // of all partitions

std::size_t size_of(const kafka::Received& record) {
  std::size_t bytes = sizeof(record) + record.key.value_or("").size() + record.value.value_or("").size();
  for (const kafka::Header& header : record.headers) bytes += header.key.size() + header.value.value_or("").size();
  return bytes;
}

template <class T>
SqlResult<void> checked(const kafka::Result<T>& result) {
  if (!result) return cluster_error("Cannot read the topic", result.error());
  return {};
}

}  // namespace

SqlResult<std::unique_ptr<TopicReader>> TopicReader::open(Clients& clients, const std::vector<Input>& inputs, Mode mode,
                                                          const kafka::Config& overrides) {
  HW_ASSIGN(kafka::Consumer consumer, clients.open_consumer(overrides));
  std::unique_ptr<TopicReader> reader(new TopicReader(std::move(consumer), mode));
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
               .fetched = (*starts)[partition],
               .end = (*ends)[partition],
               .topic_id = facts->id,
               .is_at_beginning = input.from_beginning});
  return {};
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
    queue.is_paused = false;
  }
  return checked(consumer_.resume(all));
}

// Everything in a new partition was written after the query's start.
SqlResult<void> TopicReader::add_partitions() {
  for (const auto& [topic, count] : std::exchange(grown_, {})) {
    for (const kafka::Partition& partition : all_partitions(topic, count)) {
      if (indexes_.contains(partition)) continue;
      const Queue& first = queues_[indexes_.at({topic, 0})];
      add_queue({.partition = partition, .timestamp = first.timestamp, .topic_id = first.topic_id});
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

std::size_t TopicReader::queue_limit() const {
  return std::clamp<std::size_t>(queued_bytes / (queues_.size() + 1), 64 << 10, 4 << 20);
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
  const bool has_room = !queue.is_paused || queue.bytes <= queue_limit() / 2;
  return queue.fetched < queue.end && has_room ? std::nullopt : std::optional(time);
}

// For a queue that is not in fronts_.
void TopicReader::classify(std::size_t index) {
  Queue& queue = queues_[index];
  const std::optional<std::int64_t> time = queue.records.empty() ? std::nullopt : front_time(queue);
  if (time) fronts_.emplace(*time, index);
  if (!time && queue.fetched < queue.end) {
    behind_.insert(index);
  } else {
    behind_.erase(index);
  }
}

// Returns whether there were records.
SqlResult<bool> TopicReader::fetch() {
  const std::size_t limit = queue_limit();
  for (Queue& queue : queues_) {
    // A partition resumes before its queue is empty, so that the merge seldom waits for a fetch.
    const bool pauses =
        queue.bytes > (queue.is_paused ? limit / 2 : limit) || (mode_ == Mode::bounded && queue.fetched >= queue.end);
    if (std::exchange(queue.is_paused, pauses) != pauses)
      HW_TRY(checked(pauses ? consumer_.pause({queue.partition}) : consumer_.resume({queue.partition})));
  }
  auto polled = consumer_.poll(kafka::Milliseconds(0));
  HW_TRY(checked(polled));
  const auto records = std::make_shared<const kafka::Records>(std::move(*polled));
  std::size_t index = 0;
  for (const kafka::Received& record : *records) {
    if (queues_[index].partition.index != record.partition || queues_[index].partition.topic != record.topic)
      index = indexes_.at({std::string(record.topic), record.partition});
    Queue& queue = queues_[index];
    queue.fetched = record.offset + 1;
    queue.is_at_beginning = false;
    if (mode_ != Mode::bounded || record.offset < queue.end)
      queue.bytes += size_of(*queue.records.emplace_back(records, &record));
    if (queue.records.size() <= 1) classify(index);
  }
  // The consumer's position also passes transaction markers and aborted records.
  for (const std::size_t waiting : std::set(behind_)) {
    queues_[waiting].fetched = consumer_.position(queues_[waiting].partition).value_or(queues_[waiting].fetched);
    classify(waiting);
  }
  if (grown_.empty()) return !records->empty();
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
    queue.end = std::max((*ends)[queue.partition], queue.fetched);
    if (queue.records.empty()) classify(index);
  }
  return true;
}

SqlResult<bool> TopicReader::is_at_end() {
  if (!is_caught_up()) return false;
  HW_ASSIGN(const bool is_known, refresh_ends());
  return is_known && is_caught_up();
}

SqlResult<bool> TopicReader::read(const std::function<bool(const kafka::Received&)>& visit) {
  HW_ASSIGN(const bool has_fetched, fetch());
  const bool has_next = behind_.empty() && !fronts_.empty();
  while (behind_.empty() && !fronts_.empty()) {
    const std::size_t index = fronts_.begin()->second;
    Queue& queue = queues_[index];
    if (mode_ == Mode::merge && queues_.size() > 1 && queue.records.front()->offset >= queue.end) {
      HW_TRY(refresh_ends());
      break;
    }
    const bool continues = visit(*queue.records.front());
    fronts_.erase(fronts_.begin());
    queue.bytes -= size_of(*queue.records.front());
    queue.records.pop_front();
    classify(index);
    if (!continues) break;
  }
  return has_fetched || has_next;
}

}  // namespace highwater::sql
