// Writes a good batch anew with the topic's codec, dense inner offsets and the topic's kind of timestamps. Only where
// BatchValidation says Keeping::rewrite; producer fields stay, so that retries are still recognised
// (LogValidator.buildRecordsAndAssignOffsets). Records pass through in pieces, so memory depends on max.message.bytes
// and not on their decompressed size.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "common/foundation/compress/compressor.h"
#include "common/foundation/compress/decompressor.h"
#include "common/protocol/records/batch_builder.h"
#include "common/protocol/records/batch_header.h"
#include "common/protocol/records/batch_validation.h"
#include "common/protocol/records/batch_view.h"
#include "common/protocol/records/reject_reason.h"

namespace highwater::records {

class BatchRewrite {
 public:
  // The batch's bytes must outlive the rewrite.
  BatchRewrite(BatchView batch, const TopicRules& rules, const Verdict& verdict);
  BatchRewrite(const BatchRewrite&) = delete;
  BatchRewrite& operator=(const BatchRewrite&) = delete;

  // Goes on until about `work_bytes` of records have passed.
  Progress step(std::size_t work_bytes = validation_slice_bytes);
  // After Progress::done: nothing, or why the new batch cannot be stored (it may have grown over max.message.bytes).
  std::optional<RejectReason> reject() const { return reject_; }
  // The new batch: base offset 0, to be stamped like any other.
  std::vector<std::uint8_t> take() { return std::move(result_); }

 private:
  Result<void, RejectReason> fill(std::size_t wanted);
  // Both return how much work they did.
  Result<std::size_t, RejectReason> begin_record();
  Result<std::size_t, RejectReason> copy_piece();
  void put(ByteView bytes);
  void finish();

  BatchView batch_;
  BatchOptions options_;
  std::size_t size_max_;
  std::unique_ptr<compress::Decompressor> inflate_;
  std::vector<std::uint8_t> buffer_;  // holds window_ if the batch is compressed
  ByteView window_;                   // the next bytes of the records
  std::size_t record_left_ = 0;       // bytes of the current record that are still to be copied
  BatchTotals totals_;                // of the records that were begun
  std::vector<std::uint8_t> prefix_;
  std::vector<std::uint8_t> result_;  // header, then records as they leave the compressor
  std::unique_ptr<compress::Compressor> compressor_;
  std::optional<RejectReason> reject_;
};

}  // namespace highwater::records
