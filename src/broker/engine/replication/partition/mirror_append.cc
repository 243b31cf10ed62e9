// The leader's side of a mirror that keeps offsets: batches are appended as they are, at the offsets that they state.
#include <string>
#include <utility>

#include "broker/engine/log/storage/disk/disk_budget.h"
#include "broker/engine/replication/partition/partition.h"
#include "broker/machines/log/mirror_batches.h"
#include "common/protocol/api/mirror_truncation.h"
#include "common/protocol/records/batch_patch.h"

namespace highwater::engine {

// Nothing suspends between the checks and the last write, so a change of the topic key falls between two appends.
void Partition::append_mirrored(AppendJob& job) {
  if (const ErrorCode error = check_append(job); error != ErrorCode::none) return refuse(job, error);
  const ByteView batches = job.records.view();
  if (auto refusal = log::check_mirror_batches(batches, {store_.end(), store_.settings().segment_bytes}))
    return refuse(job, refusal->error, std::move(refusal->message));

  records::BatchScanner scanner(batches);
  while (const auto batch = scanner.next()) {
    records::set_leader_epoch(job.records.writable().subspan(batch->position, batch->bytes.size()), leader_epoch_);
    store_.append(batch->bytes, log::facts_of(*batch), followers());
    appended_bytes_ += batch->bytes.size();
    above_watermark_.push_back({store_.end(), appended_bytes_});
  }
  if (DiskBudget* const budget = store_.disk().budget) budget->charge(batches.size());

  AppendOutcome outcome;
  outcome.base_offset = store_.end();
  outcome.log_start_offset = store_.start();
  const replica::TicketId ticket = job.ticket;
  appends_.on_admitted(ticket, std::move(outcome));
  leader_->wait(ticket, store_.end(), replica::Need::in_sync);
  settle();
}

// A client may add a read-only partition to its transaction. The marker would take an offset of the source.
bool Partition::skips_marker(const log::BatchFacts& batch) const {
  if (batch.kind != log::BatchKind::control || store_.settings().mirror.empty()) return false;
  // Open transactions are cut off. A marker could end an earlier one, whose own marker is gone with the tail.
  if (api::is_truncating_mirror(store_.settings().mirror)) return true;
  const std::optional<log::ProducerEntry> producer = store_.admission().producers().find(batch.producer_id);
  return !producer || !producer->has_open_transaction();
}

}  // namespace highwater::engine
