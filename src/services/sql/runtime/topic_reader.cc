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

SqlResult<TopicReader> TopicReader::open(Clients& clients, const std::vector<Input>& inputs, Mode mode) {
  HW_ASSIGN(kafka::Consumer consumer, clients.open_consumer());
  TopicReader reader(std::move(consumer), mode);
  std::map<std::string, kafka::Partitions> by_topic;
  kafka::Partitions all;
  for (const Input& input : inputs) {
    HW_ASSIGN(by_topic[input.topic], clients.partitions_of(input.topic));
    all.insert(by_topic[input.topic].begin(), by_topic[input.topic].end());
  }
  HW_TRY(checked(reader.consumer_.assign(all)));
  for (const Input& input : inputs)
    if (const auto first_use = by_topic.extract(input.topic)) HW_TRY(reader.add_input(input, first_use.mapped()));
  return reader;
}

SqlResult<void> TopicReader::add_input(const Input& input, const kafka::Partitions& partitions) {
  auto ends = consumer_.offsets_for(partitions, kafka::latest);
  HW_TRY(checked(ends));
  auto starts = input.from_beginning ? consumer_.offsets_for(partitions, kafka::earliest) : ends;
  HW_TRY(checked(starts));
  for (const kafka::Partition& partition : partitions) {
    HW_TRY(checked(consumer_.seek(partition, (*starts)[partition])));
    indexes_[partition] = queues_.size();
    queues_.push_back({partition, input.timestamp, {}, (*starts)[partition], (*ends)[partition]});
    classify(queues_.size() - 1);
  }
  return {};
}

// For a queue that is not in fronts_.
void TopicReader::classify(std::size_t index) {
  const Queue& queue = queues_[index];
  if (queue.records.empty() && queue.fetched < queue.end) {
    behind_.insert(index);
    return;
  }
  behind_.erase(index);
  if (queue.records.empty()) return;
  const kafka::Received& front = *queue.records.front();
  fronts_.emplace(queue.timestamp ? queue.timestamp(front) : front.timestamp, index);
}

SqlResult<void> TopicReader::fetch() {
  const std::size_t limit = std::clamp<std::size_t>(queued_bytes / (queues_.size() + 1), 64 << 10, 4 << 20);
  for (Queue& queue : queues_) {
    // A partition resumes before its queue is empty, so that the merge seldom waits for a fetch.
    const bool pauses =
        queue.bytes > (queue.is_paused ? limit / 2 : limit) || (mode_ == Mode::bounded && queue.fetched >= queue.end);
    if (std::exchange(queue.is_paused, pauses) != pauses)
      HW_TRY(checked(pauses ? consumer_.pause({queue.partition}) : consumer_.resume({queue.partition})));
  }
  auto polled = consumer_.poll(kafka::Milliseconds(behind_.empty() ? (fronts_.empty() ? 100 : 0) : 20));
  HW_TRY(checked(polled));
  const auto records = std::make_shared<const kafka::Records>(std::move(*polled));
  std::size_t index = 0;
  for (const kafka::Received& record : *records) {
    if (queues_[index].partition.index != record.partition || queues_[index].partition.topic != record.topic)
      index = indexes_.at({std::string(record.topic), record.partition});
    Queue& queue = queues_[index];
    queue.fetched = record.offset + 1;
    if (mode_ != Mode::bounded || record.offset < queue.end)
      queue.bytes += size_of(*queue.records.emplace_back(records, &record));
    if (queue.records.size() <= 1) classify(index);
  }
  // The consumer's position also passes transaction markers and aborted records.
  for (const std::size_t waiting : std::set(behind_)) {
    queues_[waiting].fetched = consumer_.position(queues_[waiting].partition).value_or(queues_[waiting].fetched);
    classify(waiting);
  }
  return {};
}

SqlResult<void> TopicReader::refresh_ends() {
  auto ends = consumer_.offsets_for(consumer_.assignment(), kafka::latest);
  if (!ends && ends.error().kind != kafka::Error::Kind::refused) return {};  // the next read tries again
  HW_TRY(checked(ends));
  for (std::size_t index = 0; index < queues_.size(); ++index) {
    Queue& queue = queues_[index];
    queue.end = std::max((*ends)[queue.partition], queue.fetched);
    if (queue.records.empty()) classify(index);
  }
  return {};
}

SqlResult<void> TopicReader::read(const std::function<bool(const kafka::Received&)>& visit) {
  HW_TRY(fetch());
  while (behind_.empty() && !fronts_.empty()) {
    const std::size_t index = fronts_.begin()->second;
    Queue& queue = queues_[index];
    if (mode_ == Mode::merge && queues_.size() > 1 && queue.records.front()->offset >= queue.end) return refresh_ends();
    const bool continues = visit(*queue.records.front());
    fronts_.erase(fronts_.begin());
    queue.bytes -= size_of(*queue.records.front());
    queue.records.pop_front();
    classify(index);
    if (!continues) break;
  }
  return {};
}

}  // namespace highwater::sql
