#include "broker/engine/quorum/controller/proposal.h"

#include <algorithm>
#include <span>
#include <utility>

#include "broker/machines/controller/limits.h"
#include "common/foundation/base/check.h"

namespace highwater::engine {

namespace {

constexpr std::size_t records_max = controller::records_per_operation_max;

using Span = std::span<const metadata::MetadataRecord>;

PreparedBatch apply_batch(const PendingState& state, Span records, BatchBytes bytes) {
  const records::BatchView view(bytes);
  auto applied = state.loader->on_batch(records, {view.last_offset(), view.leader_epoch(), view.max_timestamp()});
  HW_CHECK(applied.has_value());  // the records were decided on this state
  auto publication = state.loader->publish();
  if (publication.has_value()) state.controller->on_image(publication->image, *publication->delta);
  return {std::move(bytes), std::move(publication)};
}

std::vector<PreparedBatch> split_into_batches(const PendingState& state, BatchPlace place, Span records) {
  std::vector<PreparedBatch> batches;
  std::size_t most = records_max;
  while (!records.empty()) {
    const Span piece = records.first(std::min(records.size(), most));
    BatchBytes bytes = encode_records_batch(place, piece);
    if (bytes.size() > state.batch_bytes_max && piece.size() > 1) {
      most = piece.size() / 2;
      continue;
    }
    records = records.subspan(piece.size());
    place.base_offset = records::BatchView(bytes).last_offset() + 1;
    batches.push_back(apply_batch(state, piece, std::move(bytes)));
  }
  return batches;
}

}  // namespace

std::optional<PreparedWrite> prepare_write(const PendingState& state, BatchPlace place, const Proposal& proposal) {
  PreparedWrite write{{}, proposal.quorum_change};
  if (proposal.atomicity == controller::Atomicity::divisible) {
    write.batches = split_into_batches(state, place, proposal.records);
  } else if (!proposal.records.empty()) {
    // The controller enforces this limit too. It is not a CHECK, because the records derive from a peer's request.
    if (proposal.records.size() > records_max) return std::nullopt;
    BatchBytes bytes = encode_records_batch(place, proposal.records);
    if (bytes.size() > state.batch_bytes_max) return std::nullopt;
    write.batches.push_back(apply_batch(state, proposal.records, std::move(bytes)));
  }
  return write;
}

PreparedBatch prepare_control_batch(const PendingState& state, BatchBytes bytes) {
  return apply_batch(state, {}, std::move(bytes));
}

}  // namespace highwater::engine
