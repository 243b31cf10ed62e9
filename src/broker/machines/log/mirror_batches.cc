#include "broker/machines/log/mirror_batches.h"

#include <fmt/format.h>

#include <string_view>

#include "common/protocol/records/batch_scan.h"

namespace highwater::log {
namespace {

using api::ErrorCode;

// Empty for a valid header.
std::string_view header_problem(records::BatchView batch) {
  if (batch.has_producer_id() || batch.is_transactional()) return "belongs to a producer or a transaction";
  if (!batch.has_known_codec()) return "has an unknown codec";
  const std::int32_t delta = batch.last_offset_delta();
  if (delta < 0 || delta == INT32_MAX || batch.base_offset() > INT64_MAX / 2) return "has an invalid range of offsets";
  const std::int32_t count = batch.record_count();
  if (count < 0 || count > delta + 1 || (count > 0 && batch.records().empty())) return "has an invalid record count";
  return {};
}

std::optional<MirrorRefusal> check_batch(const records::RawBatch& raw, Offset next, MirrorTarget target) {
  const auto refuse = [next](ErrorCode error, std::string_view problem) {
    return MirrorRefusal{error, fmt::format("The batch for offset {} {}.", next, problem)};
  };
  if (!raw.has_header()) return refuse(ErrorCode::invalid_record, "is not in format version 2");
  const records::BatchView batch = raw.view();
  if (batch.base_offset() != next) {
    const ErrorCode error = raw.position == 0 ? ErrorCode::offset_out_of_range : ErrorCode::invalid_record;
    return refuse(error, fmt::format("begins at offset {}", batch.base_offset()));
  }
  if (!batch.crc_ok()) return refuse(ErrorCode::corrupt_message, "has a wrong checksum");
  if (const std::string_view problem = header_problem(batch); !problem.empty())
    return refuse(ErrorCode::invalid_record, problem);
  if (batch.last_offset() - target.log_end >= mirror_offsets_max)
    return refuse(ErrorCode::invalid_record, "ends 2^40 or more offsets after the log end offset");
  if (static_cast<std::int64_t>(batch.size()) > target.segment_bytes) {
    return refuse(ErrorCode::record_list_too_large,
                  fmt::format("has {} bytes. Raise the topic's segment.bytes to at least that size", batch.size()));
  }
  return std::nullopt;
}

}  // namespace

std::optional<MirrorRefusal> check_mirror_batches(ByteView batches, MirrorTarget target) {
  Offset next = target.log_end;
  records::BatchScanner scanner(batches);
  while (const auto batch = scanner.next()) {
    if (auto refusal = check_batch(*batch, next, target)) return refusal;
    next = batch->view().last_offset() + 1;
  }
  if (scanner.end() == records::ScanEnd::clean) return std::nullopt;
  return MirrorRefusal{ErrorCode::corrupt_message,
                       fmt::format("The data for offset {} is not a complete batch.", next)};
}

}  // namespace highwater::log
