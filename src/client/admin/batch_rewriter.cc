#include "client/admin/batch_rewriter.h"

#include <algorithm>
#include <cstring>
#include <deque>
#include <optional>
#include <set>
#include <vector>

#include "common/protocol/records/batch_builder.h"
#include "common/protocol/records/batch_patch.h"
#include "common/protocol/records/control_records.h"
#include "common/protocol/records/legacy.h"

namespace highwater::client::admin {
namespace {

using records::BatchView;

constexpr Offset widest_batch = INT32_MAX - 1;
constexpr std::size_t rebuilt_bytes_max = 256 << 10;

void add_gap(std::vector<std::uint8_t>& out, Offset from, Offset to) {
  for (; from < to; from += widest_batch) {
    const auto last_delta = static_cast<std::int32_t>(std::min(to - from, widest_batch) - 1);
    const auto batch = records::empty_batch({.base_offset = from}, last_delta, records::no_timestamp);
    out.insert(out.end(), batch.begin(), batch.end());
  }
}

void remove_producer(MutableBytes batch) {
  namespace header = records::header;
  const BatchView view(batch);
  if (view.producer_id() == no_producer_id && view.producer_epoch() == records::no_producer_epoch &&
      view.base_sequence() == records::no_sequence && !view.is_transactional())
    return;
  records::store_be(batch.data() + header::attributes,
                    static_cast<std::uint16_t>(view.attributes() & ~records::attribute::transactional));
  records::store_be(batch.data() + header::producer_id, no_producer_id);
  records::store_be(batch.data() + header::producer_epoch, records::no_producer_epoch);
  records::store_be(batch.data() + header::base_sequence, records::no_sequence);
  records::seal_crc(batch);
}

class Rewriter {
 public:
  Rewriter(const FetchedBatches& fetched, CopyPoint from) : fetched_(fetched), result_{.next = from} {}

  std::expected<Rewritten, Offset> run(Offset limit) {
    for (const ByteView bytes : fetched_.batches) {
      const bool is_current = bytes[records::header::magic] == records::current_magic;
      const Offset last = is_current ? BatchView(bytes).last_offset() : records::LegacyView(bytes).last_offset();
      if (last >= limit) break;
      const Offset position = result_.next.position;
      if (last < position || last >= offset_max || last - result_.next.end > gap_max) return std::unexpected(position);
      if (!(is_current ? take(BatchView(bytes)) : take_legacy(bytes))) return std::unexpected(position);
      result_.next.position = last + 1;
      result_.next.epoch = is_current ? BatchView(bytes).leader_epoch() : no_epoch;
    }
    finish_rebuilt();
    join();
    return std::move(result_);
  }

 private:
  bool is_aborted(BatchView batch) {
    const auto& aborted = fetched_.aborted;
    while (next_aborted_ < aborted.size() && aborted[next_aborted_].first_offset <= batch.last_offset())
      aborting_.insert(aborted[next_aborted_++].producer);
    if (!batch.is_transactional() || !aborting_.contains(batch.producer_id())) return false;
    if (!batch.is_control()) return true;
    records::RecordReader reader(batch);
    const auto marker = reader.next();
    if (marker && *marker && records::control_type(**marker) == records::ControlType::abort)
      aborting_.erase(batch.producer_id());
    return true;
  }

  bool take(BatchView batch) {
    const Offset position = result_.next.position;
    const std::int64_t width = std::int64_t{batch.last_offset_delta()} + 1;
    if (batch.base_offset() < 0 || width < 1 || batch.record_count() < 0 || batch.record_count() > width) return false;
    if (!batch.has_known_codec()) return false;
    // Only the first batch of a response may begin before the position.
    if (batch.base_offset() < position && position != fetched_.position) return false;
    if (batch.base_offset() > position || batch.record_count() < width) result_.has_removed_records = true;
    if (is_aborted(batch) || batch.is_control() || batch.record_count() == 0) return true;
    finish_rebuilt();
    if (batch.base_offset() >= position) {
      keep(batch.bytes());
      return true;
    }
    records::RecordReader reader(batch);
    const bool is_sound = rebuild(reader, batch.last_offset(), batch.codec(), batch.timestamp_type()).has_value();
    finish_rebuilt();
    return is_sound;
  }

  bool take_legacy(ByteView bytes) {
    const records::LegacyView entry(bytes);
    if (entry.codec_id() >= records::codec_count) return false;
    records::LegacyReader reader(bytes);
    const auto count =
        rebuild(reader, entry.last_offset(), static_cast<records::Codec>(entry.codec_id()), entry.timestamp_type());
    if (count && *count <= entry.last_offset() - result_.next.position) result_.has_removed_records = true;
    return count.has_value();
  }

  // Adds the records from the position on to a new batch, and returns their number.
  std::optional<std::int64_t> rebuild(auto& reader, Offset last, records::Codec codec, records::TimestampType type) {
    const bool is_stamped = type == records::TimestampType::log_append_time;
    std::int64_t count = 0;
    for (Offset lowest = result_.next.position;;) {
      const auto next = reader.next();
      if (!next) return std::nullopt;
      if (!*next) return count;
      const records::Record& record = **next;
      if (count == 0 && record.offset < lowest) continue;
      if (record.offset < lowest || record.offset > last) return std::nullopt;
      const std::int64_t stamp = is_stamped ? record.timestamp : records::no_timestamp;
      if (builder_ &&
          (options_.codec != codec || options_.timestamp_type != type || options_.log_append_time != stamp ||
           record.offset - options_.base_offset >= widest_batch || builder_->size_so_far() >= rebuilt_bytes_max))
        finish_rebuilt();
      if (!builder_) {
        options_ = {.base_offset = record.offset, .codec = codec, .timestamp_type = type, .log_append_time = stamp};
        builder_.emplace(options_);
      }
      builder_->append_copy(static_cast<std::int32_t>(record.offset - options_.base_offset), record);
      lowest = record.offset + 1;
      ++count;
    }
  }

  void finish_rebuilt() {
    if (!builder_) return;
    keep(own_.emplace_back(builder_->finish()));
    builder_.reset();
  }

  void keep(ByteView bytes) {
    const BatchView batch(bytes);
    if (batch.base_offset() > result_.next.end) {
      std::vector<std::uint8_t>& gap = own_.emplace_back();
      add_gap(gap, result_.next.end, batch.base_offset());
      parts_.emplace_back(gap);
    }
    parts_.push_back(bytes);
    if (result_.first_offset == no_offset) result_.first_offset = batch.base_offset();
    result_.next.end = batch.last_offset() + 1;
    result_.records += batch.record_count();
    result_.max_timestamp = std::max(result_.max_timestamp, batch.max_timestamp());
  }

  // A copy, so that a partition that waits for its leader does not keep the whole response in memory.
  void join() {
    std::size_t size = 0;
    for (const ByteView part : parts_) size += part.size();
    if (size == 0) return;
    result_.batches = Slice::allocate(size);
    MutableBytes rest = result_.batches.writable();
    for (const ByteView part : parts_) {
      std::memcpy(rest.data(), part.data(), part.size());
      remove_producer(rest.first(part.size()));
      rest = rest.subspan(part.size());
    }
  }

  const FetchedBatches& fetched_;
  Rewritten result_;
  std::size_t next_aborted_ = 0;
  std::set<ProducerId> aborting_;
  records::BatchOptions options_;  // of builder_
  std::optional<records::BatchBuilder> builder_;
  std::deque<std::vector<std::uint8_t>> own_;
  std::vector<ByteView> parts_;  // in the response or in own_
};

}  // namespace

std::expected<Rewritten, Offset> rewrite(const FetchedBatches& fetched, CopyPoint from, Offset limit) {
  return Rewriter(fetched, from).run(limit);
}

Slice gap_batches(Offset from, Offset to) {
  std::vector<std::uint8_t> batches;
  add_gap(batches, from, std::min(to, from + gap_max));
  return batches.empty() ? Slice() : Slice::copy_of(batches);
}

Slice last_gap_batches(Offset from, Offset to) {
  if (from >= to || to - from > gap_max) return gap_batches(from, to);
  std::vector<std::uint8_t> batches;
  add_gap(batches, from, to - 1);
  const auto value = records::end_txn_value(0);
  const auto marker =
      records::control_batch({.base_offset = to - 1}, records::ControlType::commit, value, records::no_timestamp);
  batches.insert(batches.end(), marker.begin(), marker.end());
  return Slice::copy_of(batches);
}

}  // namespace highwater::client::admin
