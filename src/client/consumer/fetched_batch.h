// A fetched batch of any format, and its records. Logs from before Kafka 0.11 hold entries of magic 0 and 1, which
// brokers return as they are.
#pragma once

#include <optional>
#include <variant>

#include "common/foundation/compress/context_shelf.h"
#include "common/protocol/records/batch_scan.h"
#include "common/protocol/records/legacy.h"
#include "common/protocol/records/record_reader.h"

namespace highwater::client {

class FetchedBatch {
 public:
  // Whether the accessors below may be used.
  static bool is_well_formed(const records::RawBatch& batch) {
    return batch.is_current() ? batch.has_header() : records::LegacyView(batch.bytes).well_formed();
  }

  explicit FetchedBatch(ByteView bytes)
      : bytes_(bytes), is_legacy_(bytes[records::header::magic] != records::current_magic) {}

  ByteView bytes() const { return bytes_; }
  bool is_legacy() const { return is_legacy_; }
  // Only if it is not legacy.
  records::BatchView current() const { return records::BatchView(bytes_); }

  Offset last_offset() const { return is_legacy_ ? legacy().last_offset() : current().last_offset(); }
  Epoch leader_epoch() const { return is_legacy_ ? no_epoch : current().leader_epoch(); }
  bool is_control() const { return !is_legacy_ && current().is_control(); }
  bool is_compressed() const { return is_legacy_ ? legacy().is_compressed() : current().is_compressed(); }
  bool crc_ok() const { return is_legacy_ ? legacy().crc_ok() : current().crc_ok(); }
  records::TimestampType timestamp_type() const {
    return is_legacy_ ? legacy().timestamp_type() : current().timestamp_type();
  }

 private:
  records::LegacyView legacy() const { return records::LegacyView(bytes_); }

  ByteView bytes_;
  bool is_legacy_;
};

class FetchedBatchReader {
 public:
  // The batch's bytes must outlive the reader, and so must the shelf, if one is given.
  FetchedBatchReader(FetchedBatch batch, compress::ContextShelf* shelf)
      : reader_(batch.is_legacy() ? Reader(std::in_place_type<records::LegacyReader>, batch.bytes())
                                  : Reader(std::in_place_type<records::RecordReader>, batch.current(),
                                           records::ReadLimits{}, shelf)) {}

  // The next record, whose views live until the following call; nothing at the end.
  Result<std::optional<records::Record>, records::RecordError> next() {
    auto* const current = std::get_if<records::RecordReader>(&reader_);
    return current != nullptr ? current->next() : std::get_if<records::LegacyReader>(&reader_)->next();
  }

 private:
  using Reader = std::variant<records::RecordReader, records::LegacyReader>;

  Reader reader_;
};

}  // namespace highwater::client
