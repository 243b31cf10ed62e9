#include "broker/machines/log/producer_snapshot.h"

#include <algorithm>
#include <utility>

#include "common/foundation/crypto/crc32c.h"
#include "common/protocol/records/big_endian.h"

namespace highwater::log {
namespace {

using records::load_be;
using records::store_be;

constexpr std::int16_t version = 1;
constexpr std::size_t crc_at = 2;
constexpr std::size_t count_at = 6;

// Positions inside an entry.
constexpr std::size_t producer_id_at = 0;
constexpr std::size_t epoch_at = 8;
constexpr std::size_t last_sequence_at = 10;
constexpr std::size_t last_offset_at = 14;
constexpr std::size_t offset_delta_at = 22;
constexpr std::size_t timestamp_at = 26;
constexpr std::size_t coordinator_epoch_at = 34;
constexpr std::size_t txn_first_offset_at = 38;
static_assert(txn_first_offset_at + sizeof(std::int64_t) == snapshot_entry_bytes);

void encode_entry(std::uint8_t* to, ProducerId producer, const ProducerEntry& entry) {
  store_be(to + producer_id_at, producer);
  store_be(to + epoch_at, entry.epoch);
  store_be(to + last_sequence_at, entry.last_sequence());
  store_be(to + last_offset_at, entry.last_offset());
  store_be(to + offset_delta_at, entry.last_offset_delta());
  store_be(to + timestamp_at, entry.last_timestamp);
  store_be(to + coordinator_epoch_at, entry.coordinator_epoch);
  store_be(to + txn_first_offset_at, entry.txn_first_offset);
}

ProducerEntry decode_entry(const std::uint8_t* from) {
  ProducerEntry entry;
  entry.epoch = load_be<std::int16_t>(from + epoch_at);
  entry.coordinator_epoch = load_be<std::int32_t>(from + coordinator_epoch_at);
  entry.last_timestamp = load_be<std::int64_t>(from + timestamp_at);
  const auto txn_first_offset = load_be<std::int64_t>(from + txn_first_offset_at);
  entry.txn_first_offset = txn_first_offset >= 0 ? txn_first_offset : no_offset;
  const auto last_offset = load_be<std::int64_t>(from + last_offset_at);
  if (last_offset >= 0) {
    entry.remember({.last_sequence = load_be<std::int32_t>(from + last_sequence_at),
                    .offset_delta = load_be<std::int32_t>(from + offset_delta_at),
                    .last_offset = last_offset,
                    .timestamp = entry.last_timestamp});
  }
  return entry;
}

}  // namespace

SnapshotWriter::SnapshotWriter(PackedProducers producers) : producers_(std::move(producers)) {
  const auto head = header();
  checksum_ = crypto::crc32c(ByteView(head).subspan(count_at));
}

bool SnapshotWriter::append_entries(std::vector<std::uint8_t>& to, std::size_t count) {
  const std::size_t begin = to.size();
  for (std::size_t added = 0; added < count && next_page_ < producers_.page_count(); ++next_page_) {
    for (const auto& [producer, entry] : producers_.page_items(next_page_)) {
      to.resize(to.size() + snapshot_entry_bytes);
      encode_entry(&to[to.size() - snapshot_entry_bytes], producer, entry);
      ++added;
    }
  }
  checksum_ = crypto::crc32c(ByteView(to).subspan(begin), checksum_);
  return to.size() != begin;
}

std::array<std::uint8_t, snapshot_header_bytes> SnapshotWriter::header() const {
  std::array<std::uint8_t, snapshot_header_bytes> head{};
  store_be(head.data(), version);
  store_be(head.data() + crc_at, checksum_);
  store_be(head.data() + count_at, static_cast<std::int32_t>(producers_.size()));
  return head;
}

void SnapshotReader::add(ByteView piece) {
  if (has_header_) {
    checksum_ = crypto::crc32c(piece, checksum_);
  } else {
    if (piece.size() < snapshot_header_bytes) return;
    has_header_ = true;
    version_ = load_be<std::int16_t>(piece.data());
    stored_checksum_ = load_be<std::uint32_t>(piece.data() + crc_at);
    entries_left_ = load_be<std::int32_t>(piece.data() + count_at);
    checksum_ = crypto::crc32c(piece.subspan(count_at));
    piece = piece.subspan(snapshot_header_bytes);
  }
  for (; version_ == version && entries_left_ > 0 && piece.size() >= snapshot_entry_bytes; --entries_left_) {
    const ProducerEntry entry = decode_entry(piece.data());
    if (!entry.expires(now_, expiration_ms_)) table_.load(load_be<std::int64_t>(piece.data() + producer_id_at), entry);
    piece = piece.subspan(snapshot_entry_bytes);
  }
}

Result<void, SnapshotError> SnapshotReader::finish(Offset end_offset, ProducerTable& into) {
  if (!has_header_) return std::unexpected(SnapshotError::too_short);
  if (version_ != version) return std::unexpected(SnapshotError::unknown_version);
  if (stored_checksum_ != checksum_) return std::unexpected(SnapshotError::bad_checksum);
  if (entries_left_ != 0) return std::unexpected(SnapshotError::bad_count);
  table_.set_end_offset(end_offset);
  into.reset(end_offset);
  into.take_producers(std::move(table_));
  return {};
}

std::vector<std::uint8_t> encode_snapshot(const PackedProducers& producers) {
  std::vector<std::uint8_t> content(snapshot_header_bytes);
  content.reserve(snapshot_header_bytes + (producers.size() * snapshot_entry_bytes));
  SnapshotWriter writer(producers);
  writer.append_entries(content, producers.size());
  std::ranges::copy(writer.header(), content.begin());
  return content;
}

Result<void, SnapshotError> load_snapshot(ByteView content, Offset end_offset, WallTime now, std::int64_t expiration_ms,
                                          ProducerTable& into) {
  SnapshotReader reader(now, expiration_ms);
  reader.add(content);
  return reader.finish(end_offset, into);
}

}  // namespace highwater::log
