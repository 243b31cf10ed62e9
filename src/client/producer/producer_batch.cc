#include "client/producer/producer_batch.h"

#include "common/foundation/base/check.h"
#include "common/protocol/records/record_reader.h"

namespace highwater::client {
namespace {

void copy_records(records::RecordReader& reader, std::int32_t count, records::GrowingBatch& target) {
  std::vector<records::Header> headers;
  for (std::int32_t i = 0; i < count; ++i) {
    const auto read = reader.next();
    HW_CHECK(read.has_value() && read->has_value());
    const records::Record& record = **read;
    headers.clear();
    records::HeaderReader header_reader(record);
    while (const auto header = header_reader.next()) headers.push_back(*header);
    target.append({record.timestamp, record.key, record.value, headers});
  }
}

}  // namespace

std::array<BatchPtr, 2> ProducerBatch::split() {
  HW_CHECK(count() >= 2);
  const Slice bytes = records.seal({});
  records::RecordReader reader(records::BatchView(bytes.view()), {.record_max = INT32_MAX});
  const auto part = [&](std::int32_t from, std::int32_t to, std::size_t memory) {
    auto batch = std::make_shared<ProducerBatch>(*this);
    batch->records = records::GrowingBatch(uncompressed_bytes / 2);
    copy_records(reader, to - from, batch->records);
    batch->first_callback += from;
    batch->uncompressed_bytes = batch->records.size();
    batch->memory_bytes = memory;
    batch->in_flight = false;
    batch->last_code = api::ErrorCode::none;
    if (base_sequence) batch->base_sequence = records::sequence_after(*base_sequence, from);
    return batch;
  };
  return {part(0, count() / 2, memory_bytes / 2), part(count() / 2, count(), memory_bytes - memory_bytes / 2)};
}

bool ProducerBatch::recompress(const records::BatchOptions& options) {
  if (std::exchange(recompressed, true)) return false;
  const Slice bytes = records.seal({});
  records::RecordReader reader(records::BatchView(bytes.view()), {.record_max = INT32_MAX});
  records::GrowingBatch compressed(uncompressed_bytes);
  copy_records(reader, count(), compressed);
  static_cast<void>(compressed.seal(options));  // the first codec stays
  records = std::move(compressed);
  return true;
}

}  // namespace highwater::client
