// Conversions between the public types of the consumer and those of client/consumer.
#pragma once

#include <highwater/client.h>

#include <deque>
#include <string>
#include <utility>
#include <vector>

#include "client/consumer/assignor.h"
#include "client/consumer/fetch_buffer.h"
#include "client/library/partitions.h"

namespace highwater::kafka {

Error to_program(const client::ConsumerError& error);
Result<void> to_program(const client::ConsumerResult<void>& result);
Result<Offsets> to_program(const client::ConsumerResult<std::map<client::GroupPartition, Offset>>& offsets);
template <class Number>
Result<Number> to_program(const client::ConsumerResult<Number>& result) {
  if (!result) return std::unexpected(to_program(result.error()));
  return *result;
}
TopicEvent to_program(const client::TopicEvent& event);
// Empty for the zero id.
std::string to_program(const Uuid& topic_id);
client::OffsetsToCommit offsets_to_commit(const Offsets& offsets);
Result<client::Assignors> adapt_assignors(const std::vector<Assignor>& assignors);
Instant poll_deadline(Milliseconds limit);

// Collects the records of one poll() and owns what their views point to. Only decompressed records are copied.
struct RecordsMemory final : client::RecordSink {
  explicit RecordsMemory(std::size_t expected = 0, std::size_t copied_bytes_max = SIZE_MAX)
      : expected_(expected), copied_bytes_max_(copied_bytes_max) {}

  void begin(const client::FetchedBatches& source) override;
  bool accept(const client::FetchedBatches& source, const client::FetchedRecord& record) override;

  std::vector<Received> records;

 private:
  std::string_view copy(ByteView bytes);

  std::size_t expected_;          // records; an empty poll() reserves nothing
  std::size_t copied_bytes_max_;  // from then on it declines records
  std::vector<Slice> frames_;
  std::vector<Slice> copies_;
  std::size_t copied_bytes_ = 0;
  std::size_t copy_left_ = 0;  // free bytes in the last of copies_
  std::deque<std::vector<Header>> headers_;
  std::deque<std::string> topics_;
  std::string_view topic_;  // of the current source; empty before its first record
  bool has_frame_ = false;  // of the current source
};

}  // namespace highwater::kafka
