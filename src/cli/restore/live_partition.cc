#include "cli/restore/live_partition.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "broker/machines/log/batch_facts.h"
#include "cli/restore/batch_records.h"
#include "cli/tiered/commands.h"
#include "client/admin/copies.h"
#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"
#include "common/foundation/crypto/crc32c.h"
#include "toolkit/framework/console.h"

namespace highwater::tools::topic_restore {
namespace {

using AppendOutcome = admin::MirrorAppended::Outcome;

constexpr std::int32_t comparison_fetch_bytes = 1 << 20;
constexpr std::size_t append_bytes = std::size_t{4} << 20;
constexpr Duration first_notice_delay = Duration::from_seconds(2);
constexpr Duration notice_interval = Duration::from_seconds(15);
constexpr Offset gap_step = admin::gap_max / 4;

// Nothing unless a batch begins at `offset`, or the last one ends before it.
std::optional<Slice> batches_from(const Slice& batches, Offset offset, Offset end) {
  if (offset == end) return Slice();
  records::BatchScanner scanner(batches.view());
  while (const auto batch = scanner.next())
    if (batch->first_field() == offset) return batches.part(batch->position, batches.size() - batch->position);
  return std::nullopt;
}

}  // namespace

Result<void> LogComparison::add_digests(const records::RawBatch& batch, std::deque<Digest>& digests) {
  const bool is_decoded = for_each_record(batch, [&digests](const records::Record& record) {
    const std::uint32_t checksum = crypto::crc32c(record.value.bytes, crypto::crc32c(record.key.bytes));
    digests.push_back({record.offset, record.timestamp, checksum});
  });
  if (is_decoded) return {};
  return failure(fmt::format("the records at offset {} cannot be decoded", batch.first_field()));
}

Result<void> LogComparison::fetch() {
  Session& session = partition_.session;
  const Offset from = position_;
  for (Attempts attempts = session.attempts(); position_ == from;) {
    const auto batches = session.call(
        "fetch",
        admin::fetch_batches(session.admin(), partition_.name, partition_.topic_id, from, comparison_fetch_bytes),
        partition_.name.topic);
    if (!batches)
      return failure(fmt::format("{} cannot be read at offset {}: {}", partition_.name.text(), from,
                                 tiered::failure_of(batches.error()).text));
    records::BatchScanner scanner(batches->view());
    while (const auto batch = scanner.next()) {
      if (batch->is_current() && !batch->has_header()) break;
      const log::BatchFacts facts = log::facts_of(*batch);
      if (facts.last_offset < position_) continue;
      position_ = facts.last_offset + 1;
      if (facts.marker.has_value()) open_.erase(facts.producer_id);
      if (facts.kind != log::BatchKind::data || (batch->is_current() && batch->view().record_count() == 0)) continue;
      if (facts.scope == log::BatchScope::transactional) open_.insert(facts.producer_id);
      HW_TRY(add_digests(*batch, fetched_));
    }
    if (position_ == from && !attempts.again())
      return failure(fmt::format("the leader of {} returns no records at offset {}", partition_.name.text(), from));
  }
  return {};
}

Result<bool> LogComparison::add(const records::RawBatch& batch) {
  std::deque<Digest> wanted;
  HW_TRY(add_digests(batch, wanted));
  for (const Digest& record : wanted) {
    lacks_beginning_ = lacks_beginning_ || record.offset < start_;
    if (record.offset < start_ || record.offset >= end_) continue;
    for (;;) {
      while (!fetched_.empty() && fetched_.front().offset < record.offset) fetched_.pop_front();
      if (!fetched_.empty() || position_ > record.offset) break;
      HW_TRY(fetch());
    }
    const bool is_there = !fetched_.empty() && fetched_.front().offset == record.offset;
    if (!is_there) ++absent_records_;
    if (!is_there && is_compacted_) continue;
    if (!is_there || fetched_.front() != record) {
      difference_ = record.offset;
      return false;
    }
    ++equal_records_;
  }
  return true;
}

Result<bool> LogComparison::has_open_transaction() {
  while (position_ < end_) {
    HW_TRY(fetch());
    fetched_.clear();
  }
  return !open_.empty();
}

admin::Result<admin::MirrorAppended> LogAppender::send(Slice batches) {
  Session& session = partition_.session;
  auto results = session.wait(admin::append_to_mirror(
      session.admin(), lock_, {{partition_.name, admin::MirrorAppend{partition_.topic_id, std::move(batches)}}}));
  return std::move(results.at(partition_.name));
}

Result<void> LogAppender::wait_to_retry(const admin::Result<admin::MirrorAppended>& answer, Attempts& attempts) {
  const std::string name = partition_.name.text();
  if (answer && answer->outcome == AppendOutcome::not_supported)
    return failure(fmt::format("broker {}, which leads {}, is not a Highwater broker", answer->leader, name));
  std::string cause;
  if (!answer)
    cause = fmt::format(
        "{} cannot be written: {}", name,
        tiered::failure_of(partition_.session.refusal(answer.error(), "mirrorAppend", partition_.name.topic)).text);
  if ((answer || admin::is_retriable_mirror_error(answer.error())) && attempts.again()) {
    const Instant now = partition_.session.reactor().now();
    if (!next_notice_.has_value()) next_notice_ = now + first_notice_delay;
    if (now < *next_notice_) return {};
    next_notice_ = now + notice_interval;
    complain("Trying again: {}\n", printable(answer ? "the leader of " + name + " is not ready" : cause));
    return {};
  }
  if (answer)
    return failure(fmt::format("broker {}, which leads {}, does not have the topic settings that this command has set",
                               answer->leader, name));
  return failure(std::move(cause));
}

Result<Offset> LogAppender::open() {
  for (Attempts attempts = partition_.session.attempts();;) {
    const auto answer = send({});
    if (answer && answer->outcome == AppendOutcome::committed) {
      point_.end = point_.position = pending_end_ = answer->log_end;
      return answer->log_end;
    }
    HW_TRY(wait_to_retry(answer, attempts));
  }
}

Result<void> LogAppender::wait_until_unlocked() {
  for (Attempts attempts = partition_.session.attempts();;) {
    const auto answer = send({});
    if (answer && answer->outcome == AppendOutcome::not_mirrored) return {};
    HW_TRY(wait_to_retry(answer, attempts));
  }
}

// After an error, or a change of leader, the log may have any number of the batches.
Result<void> LogAppender::append(const Slice& batches, Offset end) {
  Slice rest = batches;
  for (Attempts attempts = partition_.session.attempts();;) {
    const auto answer = send(rest);
    const bool tells_end =
        answer && (answer->outcome == AppendOutcome::committed || answer->outcome == AppendOutcome::wrong_offset);
    if (tells_end && answer->outcome == AppendOutcome::committed && answer->log_end == end) break;
    if (tells_end) {
      std::optional<Slice> missing = batches_from(batches, answer->log_end, end);
      if (!missing.has_value())
        return failure(fmt::format("{} ends at offset {} instead of {}, as if another restore were running",
                                   partition_.name.text(), answer->log_end, point_.end));
      rest = std::move(*missing);
    }
    HW_TRY(wait_to_retry(answer, attempts));
  }
  next_notice_.reset();
  point_.end = end;
  point_.position = std::max(point_.position, end);
  return {};
}

Result<void> LogAppender::flush() {
  if (pending_.empty()) return {};
  client::FetchedBatches fetched;
  fetched.position = point_.position;
  records::for_each_batch(pending_,
                          [&fetched](const records::RawBatch& batch) { fetched.batches.push_back(batch.bytes); });
  const auto rewritten = admin::rewrite(fetched, point_);
  if (!rewritten)
    return failure(fmt::format("the backup or remote segment of {} has an invalid batch at offset {}",
                               partition_.name.text(), rewritten.error()));
  HW_TRY(append(rewritten->batches, rewritten->next.end));
  point_ = rewritten->next;
  pending_.clear();
  return {};
}

// One append covers a limited number of offsets.
Result<void> LogAppender::skip_far_to(Offset offset) {
  if (offset - point_.end <= 2 * gap_step) return {};
  HW_TRY(flush());
  while (offset - point_.end > 2 * gap_step)
    HW_TRY(append(admin::gap_batches(point_.end, point_.end + gap_step), point_.end + gap_step));
  return {};
}

Result<void> LogAppender::add(const records::RawBatch& batch) {
  const log::BatchFacts facts = log::facts_of(batch);
  if (facts.last_offset < pending_end_) return {};
  // Only the first batch of a rewrite may overlap the log.
  if (facts.base_offset < pending_end_ || pending_.size() + batch.bytes.size() > append_bytes) HW_TRY(flush());
  HW_TRY(skip_far_to(facts.base_offset));
  pending_.insert(pending_.end(), batch.bytes.begin(), batch.bytes.end());
  pending_end_ = facts.last_offset + 1;
  return {};
}

Result<void> LogAppender::finish(Offset end) {
  HW_TRY(flush());
  HW_TRY(skip_far_to(end));
  if (point_.end >= end) return {};
  return append(admin::last_gap_batches(point_.end, end), end);
}

}  // namespace highwater::tools::topic_restore
