#include "broker/machines/share/dead_letter_batch.h"

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>

#include "common/protocol/records/batch_check.h"
#include "common/protocol/records/batch_scan.h"
#include "common/protocol/records/growing_batch.h"
#include "common/protocol/records/legacy.h"
#include "common/protocol/records/record_reader.h"

namespace highwater::share {
namespace {

constexpr std::size_t record_framing_max = 64;

std::string_view message_of(DeadLetterCause cause) {
  return cause == DeadLetterCause::rejected ? "Offset rejected by client."
                                            : "Offset delivery count exceeded the threshold.";
}

records::Header text_header(std::string_view key, std::string_view value) {
  return {as_bytes(key), records::Nullable::of(as_bytes(value))};
}

// Walks the due offsets and the source's records side by side.
class DeadLetterBuilder {
 public:
  explicit DeadLetterBuilder(const DeadLetterInput& input)
      : input_(input),
        partition_(std::to_string(input.partition)),
        copy_bytes_max_(std::min(input.batch_bytes_max, copied_record_bytes_max)),
        run_(input.due.begin()),
        next_(input.due.empty() ? 0 : run_->first),
        is_done_(input.due.empty()) {}

  DeadLetterBatch build() && {
    add_without_copies(input_.copies_from - 1);
    for (const Slice& slice : input_.source) {
      records::BatchScanner scanner(slice.view());
      while (const auto batch = is_done_ ? std::nullopt : scanner.next()) add_from(*batch);
    }
    if (result_.count > 0) result_.bytes = batch_.seal({});
    return std::move(result_);
  }

 private:
  void add_from(const records::RawBatch& batch) {
    // A copy would give damaged bytes a valid checksum.
    is_done_ = !has_valid_checksum(batch);
    if (is_done_) return;
    const records::LegacyView legacy(batch.bytes);
    const Offset last = batch.is_current() ? batch.view().last_offset() : legacy.last_offset();
    if (last < next_) return;
    const records::ReadLimits limits{
        .record_max = std::min(input_.decompressed_record_max, copied_record_bytes_max + record_framing_max),
        .output_max = decompressed_source_bytes_max};
    if (!batch.is_current()) {
      add_copies(records::LegacyReader(batch.bytes, limits), last);
    } else if (!batch.view().is_control()) {
      add_copies(records::RecordReader(batch.view(), limits), last);
    }
    // Removed by compaction, or behind a record that cannot be decompressed.
    add_without_copies(last);
  }

  template <class Reader>
  void add_copies(Reader reader, Offset last) {
    while (!is_done_ && next_ <= last) {
      const auto next = reader.next();
      if (!next.has_value() || !next->has_value()) return;
      const records::Record& record = **next;
      add_without_copies(record.offset - 1);
      if (!is_done_ && record.offset == next_) add(&record);
    }
  }

  void add_without_copies(Offset last) {
    while (!is_done_ && next_ <= last) add(nullptr);
  }

  void add(const records::Record* source) {
    const std::string offset = std::to_string(next_);
    const std::string delivery_count = std::to_string(run_->delivery_count);
    const std::array headers = {text_header("__dlq.errors.topic", input_.topic),
                                text_header("__dlq.errors.partition", partition_),
                                text_header("__dlq.errors.offset", offset),
                                text_header("__dlq.errors.group", input_.group),
                                text_header("__dlq.errors.delivery.count", delivery_count),
                                text_header("__dlq.errors.message", message_of(run_->cause))};
    records::NewRecord bare{.timestamp = input_.timestamp_ms, .headers = headers};
    std::string own_key;
    if (input_.needs_key_and_value) {
      own_key = input_.group + ':' + input_.topic + ':' + partition_ + ':' + offset;
      bare.key = records::Nullable::of(as_bytes(own_key));
      bare.value = records::Nullable::of({});
    }
    bool is_copy = source != nullptr && source->payload_size() <= copy_bytes_max_;
    records::NewRecord letter = bare;
    if (is_copy && source->key.present) letter.key = source->key;
    if (is_copy && source->value.present) letter.value = source->value;
    const std::size_t size = batch_.size() + records::GrowingBatch::size_max(letter);
    is_done_ = result_.count > 0 && size > std::min(input_.batch_bytes_max, dead_letter_batch_bytes);
    if (is_done_) return;
    batch_.append(letter);
    // Only the first one can fail to fit, and only its exact size tells.
    if (is_copy && batch_.size() > input_.batch_bytes_max) {
      is_copy = false;
      batch_ = records::GrowingBatch();
      batch_.append(bare);
    }
    if (is_copy) ++result_.copies;
    advance();
  }

  void advance() {
    ++result_.count;
    if (next_ == run_->first) result_.letters.push_back(*run_);
    result_.letters.back().last = next_;
    if (next_++ < run_->last) return;
    is_done_ = ++run_ == input_.due.end();
    if (!is_done_) next_ = run_->first;
  }

  const DeadLetterInput& input_;
  const std::string partition_;
  const std::size_t copy_bytes_max_;
  std::vector<DeadLetters>::const_iterator run_;
  Offset next_;   // within *run_
  bool is_done_;  // nothing is due, the batch is full, or the source is damaged
  records::GrowingBatch batch_;
  DeadLetterBatch result_;
};

}  // namespace

DeadLetterBatch build_dead_letters(const DeadLetterInput& input) { return DeadLetterBuilder(input).build(); }

void DeadLetterSizing::on_refused(const DeadLetterBatch& batch) {
  records_max_ = std::max<std::int64_t>(batch.count / 2, 1);
  // If the headers alone are refused, the topic must be changed, and may take the copy then.
  may_copy_ = batch.count > 1 || batch.copies == 0;
}

void DeadLetterSizing::on_written() {
  records_max_ = std::min(2 * records_max_, records_per_batch);
  may_copy_ = true;
}

}  // namespace highwater::share
