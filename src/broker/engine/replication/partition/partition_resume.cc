// Where a leader continues to write if its log may be older than another copy of the partition
// (docs/dev/decisions/0028-one-recovery-plan.md). engine/remote/tiering/log_resumer.h compares it with remote storage.
#include <algorithm>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/engine/log/dirs/suspect_files.h"
#include "broker/engine/replication/partition/partition.h"
#include "common/protocol/records/batch_header.h"
#include "common/protocol/records/control_records.h"

namespace highwater::engine {

namespace {

constexpr Offset offsets_per_empty_batch = Offset{1} << 30;

// The first of the batches for [begin, end). kafka-go reads a log that ends in an empty batch again and again, so the
// last offset gets a marker without a producer, except in the topics that brokers load.
std::vector<std::uint8_t> skipping_batch(std::string_view topic, Offset begin, Offset end, Epoch epoch) {
  const records::BatchOptions options{.base_offset = begin, .leader_epoch = epoch};
  const Offset count = std::min(end - begin - (topic.starts_with("__") ? 0 : 1), offsets_per_empty_batch);
  if (count == 0)
    return records::control_batch(options, records::ControlType::commit, records::end_txn_value(0),
                                  records::no_timestamp);
  std::vector<std::uint8_t> batch(records::batch_header_size);
  records::write_batch_header(batch, options,
                              {static_cast<std::int32_t>(count - 1), 0, records::no_timestamp, records::no_timestamp});
  return batch;
}

}  // namespace

void Partition::set_resume_note(const ResumeNote& note) {
  resume_note_ = note;
  next_offset_ = note.next_offset;
}

void Partition::update_end_check(const Assignment& assignment, Epoch former_epoch) {
  if (assignment.leader != identity_.self || is_suspect) {
    if (end_check_ != EndCheck::done) end_check_ = EndCheck::due;
    return;
  }
  const bool is_unclean = leader_epoch_ != former_epoch && assignment.recovery == metadata::LeaderRecovery::recovering;
  if (end_check_ == EndCheck::done && is_unclean) end_check_ = EndCheck::due;
  if (end_check_ != EndCheck::due) return;
  if (has_resume_note() && events_.checks_end(*this)) {
    end_check_ = EndCheck::resuming;
    events_.on_end_unchecked(*this);
  } else if (has_resume_note() || (leader_epoch_ == 0 && identity_.id.index == 0)) {
    // Another new partition may be one that restored metadata had lost.
    end_check_ = EndCheck::done;
  } else if (is_unclean) {
    begin_end_check();  // consumers must not have to wait for an append
  }
}

void Partition::begin_end_check() {
  end_check_ = events_.checks_end(*this) ? EndCheck::running : EndCheck::done;
  if (end_check_ == EndCheck::running) events_.on_end_unchecked(*this);
}

void Partition::begin_resuming() {
  end_check_ = EndCheck::resuming;
  stop_leading();
  pump();
  events_.on_change(*this);
}

void Partition::block_appends() {
  end_check_ = EndCheck::blocked;
  pump();
}

void Partition::pass_end_check(Offset next_offset) {
  end_check_ = EndCheck::done;
  next_offset_ = std::max(next_offset_, next_offset);
  skip_used_offsets();
  pump();
}

// The batches have this leader's epoch, so followers with records at those offsets set them aside. A mirror
// copies the offsets from its source again.
void Partition::skip_used_offsets() {
  if (!leader_.has_value() || !store_.ready() || end_check_ == EndCheck::blocked) return;
  if (!store_.settings().mirror.empty() || next_offset_ - store_.end() > skipped_offsets_max) next_offset_ = 0;
  if (store_.end() < next_offset_)
    logger_.warn(
        "{} continues at offset {}, because offsets {} to {} were already assigned to earlier records; the log has no "
        "records at those offsets",
        name_, next_offset_, store_.end(), next_offset_ - 1);
  while (store_.end() < next_offset_) {
    const std::vector<std::uint8_t> batch = skipping_batch(identity_.topic, store_.end(), next_offset_, leader_epoch_);
    store_.append(batch, log::facts_of({.bytes = batch, .position = 0, .magic = records::current_magic}));
    appended_bytes_ += batch.size();
    above_watermark_.push_back({store_.end(), appended_bytes_});
  }
  if (std::exchange(resume_note_, std::nullopt).has_value()) tasks_.spawn(remove_resume_note());
}

// The leader has written in its epoch, so it has passed its own check.
void Partition::trust_end() {
  end_check_ = EndCheck::done;
  next_offset_ = 0;
  if (std::exchange(resume_note_, std::nullopt).has_value()) tasks_.spawn(remove_resume_note());
}

// A note that stays costs only another check.
io::Task<void> Partition::remove_resume_note() {
  co_await reactor_.sleep_until(reactor_.now());
  if (!online_ || !store_.ready()) co_return;
  const auto flushed = co_await store_.flush();
  if (flushed.has_value()) events_.on_resumed(*this);
}

}  // namespace highwater::engine
