#include "cli/commands/segment_messages.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <vector>

#include "common/protocol/records/control_records.h"

namespace highwater::tools {
namespace {

std::optional<std::string> text_of(const records::Nullable& field) {
  return field.present ? std::optional(std::string(as_text(field.bytes))) : std::nullopt;
}

bool is_readable(const records::RawBatch& raw) {
  if (!raw.has_header() || !raw.view().crc_ok()) return false;
  records::RecordReader reader(raw.view());
  for (;;) {
    const auto record = reader.next();
    if (!record || !*record) return record.has_value();
  }
}

std::optional<records::ControlType> marker_of(records::BatchView batch) {
  records::RecordReader reader(batch);
  const auto record = reader.next();
  return record && *record ? records::control_type(**record) : std::nullopt;
}

}  // namespace

Outcome<SegmentMessages> SegmentMessages::open(ByteView bytes) {
  SegmentMessages messages(bytes);
  std::map<ProducerId, std::vector<records::RawBatch>> undecided;
  const auto skip = [&messages](const std::vector<records::RawBatch>& batches) {
    std::uint64_t count = 0;
    for (const records::RawBatch& raw : batches) {
      messages.skipped_.insert(raw.position);
      count += static_cast<std::uint64_t>(raw.view().record_count());
    }
    return count;
  };
  records::BatchScanner scanner(bytes);
  while (const auto raw = scanner.next()) {
    if (!is_readable(*raw))
      return terse(fmt::format("The batch at byte {} is damaged or older than Kafka 0.11", raw->position));
    const records::BatchView batch = raw->view();
    if (batch.is_control()) {
      messages.skipped_.insert(raw->position);
      if (marker_of(batch) != records::ControlType::commit) messages.aborted_ += skip(undecided[batch.producer_id()]);
      undecided.erase(batch.producer_id());
    } else if (batch.is_transactional()) {
      undecided[batch.producer_id()].push_back(*raw);
    }
  }
  if (scanner.end() != records::ScanEnd::clean)
    return terse(fmt::format("There is no complete batch at byte {}", scanner.position()));
  for (const auto& [producer, batches] : undecided) messages.undecided_ += skip(batches);
  return messages;
}

std::optional<client::Message> SegmentMessages::next() {
  for (;;) {
    const auto record = reader_ ? reader_->next().value_or(std::nullopt) : std::nullopt;
    if (record) {
      client::Message message;
      message.timestamp = std::max<std::int64_t>(record->timestamp, 0);
      message.key = text_of(record->key);
      message.value = text_of(record->value);
      records::HeaderReader headers(*record);
      while (const auto header = headers.next())
        message.headers.push_back({std::string(as_text(header->key)), text_of(header->value)});
      return message;
    }
    reader_.reset();
    const auto raw = scanner_.next();
    if (!raw) return std::nullopt;
    if (!skipped_.contains(raw->position)) reader_.emplace(raw->view());
  }
}

}  // namespace highwater::tools
