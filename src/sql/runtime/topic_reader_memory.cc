// How a TopicReader gives back memory. Its queues point into whole fetch responses, so it holds at least a batch of
// each partition. Near the server's limit it copies the first records of each queue, and reads the others again later.
#include <algorithm>
#include <atomic>
#include <string>

#include "common/foundation/base/reader_share.h"
#include "sql/runtime/topic_reader.h"

namespace highwater::sql {
namespace {

constinit std::atomic<std::int64_t> open_readers = 0;

// What the polls of one reader may hold under pressure.
std::size_t reader_share() {
  constexpr std::int64_t usual_batch_bytes_max = 1 << 20;  // with less, each batch would be read many times
  const std::int64_t share = service_gauge().limit() / 8 / std::max<std::int64_t>(open_readers, 4);
  return static_cast<std::size_t>(std::max(share, usual_batch_bytes_max));
}

struct CopiedRecord {
  CopiedRecord(const kafka::Received& original, std::size_t size) : record(original) {
    bytes.reserve(size + original.topic.size());  // so that the views stay valid
    record.topic = copy(original.topic).value_or("");
    record.key = copy(original.key);
    record.value = copy(original.value);
    for (const kafka::Header& header : original.headers)
      headers.push_back({copy(header.key).value_or(""), copy(header.value)});
    record.headers = headers;
  }

  std::optional<std::string_view> copy(std::optional<std::string_view> text) {
    if (!text) return std::nullopt;
    bytes += *text;
    return std::string_view(bytes).substr(bytes.size() - text->size());
  }

  kafka::Received record;
  std::string bytes;
  std::vector<kafka::Header> headers;
};

}  // namespace

TopicReader::TopicReader(kafka::Consumer consumer, Mode mode) : consumer_(std::move(consumer)), mode_(mode) {
  ++open_readers;
}

TopicReader::~TopicReader() { --open_readers; }

std::shared_ptr<const kafka::Records> TopicReader::hold(kafka::Records records) {
  struct Polled {
    Polled(kafka::Records polled, std::size_t& all) : records(std::move(polled)), total(&all) {
      for (const kafka::Received& record : records) bytes += size_of(record);
      *total += bytes;
    }
    Polled(const Polled&) = delete;
    Polled& operator=(const Polled&) = delete;
    ~Polled() { *total -= bytes; }

    kafka::Records records;
    std::size_t* total;
    std::size_t bytes = 0;
  };
  const auto polled = std::make_shared<const Polled>(std::move(records), polled_bytes_);
  return {polled, &polled->records};
}

// Of each queue. Without pressure it is never reached.
std::size_t TopicReader::trimmed_limit() const {
  return is_spare_memory_used() ? reader_share() / 2 / std::max<std::size_t>(queues_.size(), 1) : SIZE_MAX;
}

// The others are being read ahead to find their next time.
bool TopicReader::may_trim(std::size_t index) const {
  const Queue& queue = queues_[index];
  return !queue.records.empty() && !behind_.contains(index) && !(progress_ && queue.listed_time > horizon_);
}

SqlResult<void> TopicReader::trim() {
  if (polled_bytes_ <= reader_share() || !service_gauge().has_reached(MemoryPressure::shrink_caches)) return {};
  const std::size_t limit = trimmed_limit();
  for (std::size_t index = 0; index < queues_.size(); ++index) {
    Queue& queue = queues_[index];
    if (!may_trim(index)) continue;
    auto next = queue.records.begin();
    for (queue.bytes = 0; next != queue.records.end() && queue.bytes <= limit; ++next) {
      const std::size_t size = size_of(**next);
      queue.bytes += size;
      if ((*next)->offset < queue.copied_end) continue;
      const auto copied = std::make_shared<const CopiedRecord>(**next, size - sizeof(kafka::Received));
      *next = {copied, &copied->record};
      queue.copied_end = copied->record.offset + 1;
    }
    if (next == queue.records.end()) continue;
    queue.cut_end = std::max(queue.cut_end, queue.fetched);
    if (mode_ == Mode::follow) queue.end = std::max(queue.end, queue.cut_end);
    queue.fetched = (*next)->offset;
    queue.copied_end = queue.fetched;
    queue.records.erase(next, queue.records.end());
    if (const auto moved = consumer_.seek_to(queue.partition, {queue.topic_id, queue.fetched}); !moved)
      return cluster_error("Cannot read the topic", moved.error());
  }
  return {};
}

}  // namespace highwater::sql
