#include "broker/recovery/integrity/epoch_check.h"

#include <algorithm>
#include <array>
#include <utility>

#include "broker/engine/log/storage/reading/batch_lookup.h"
#include "broker/engine/log/storage/retention/tiered_log.h"

namespace highwater::engine {

namespace {

// `highwater accept-loss` writes batches without an epoch.
constexpr int batches_without_epoch_max = 64;

io::Task<std::optional<log::BatchFacts>> find_batch_with_epoch(LogStore& store, Offset offset) {
  for (int skipped = 0; skipped <= batches_without_epoch_max; ++skipped) {
    const auto batch = co_await find_batch(store, offset);
    if (!batch.has_value() || batch->leader_epoch >= 0) co_return batch;
    offset = batch->last_offset + 1;
  }
  co_return std::nullopt;
}

// Epochs only rise, so a bisection finds where each one begins. Nothing if a batch on the way cannot be used.
io::Task<std::optional<log::EpochCache>> epochs_of_batches(LogStore& store, Epoch epoch_max) {
  const Offset end = store.end();
  log::EpochCache epochs;
  auto first = co_await find_batch_with_epoch(store, store.local_start());
  if (!first.has_value()) co_return std::nullopt;
  while (first.has_value()) {
    const Epoch epoch = first->leader_epoch;
    if (epoch > epoch_max) co_return std::nullopt;
    epochs.assign(epoch,
                  epochs.entries().empty() ? std::min(first->base_offset, store.local_start()) : first->base_offset);
    Offset low = first->last_offset + 1;
    first.reset();
    for (Offset high = end; low < high;) {
      const Offset middle = low + (high - low) / 2;
      const auto batch = co_await find_batch_with_epoch(store, middle);
      if (!batch.has_value()) co_return std::nullopt;
      if (batch->leader_epoch > epoch) {
        first = batch;
        high = middle;
      } else {
        low = batch->last_offset + 1;
      }
    }
  }
  co_return epochs;
}

}  // namespace

io::Task<CheckedDivergence> check_divergence(Partition& leader, ReadPart fetch, DivergingEpoch answer) {
  LogStore& store = leader.store();
  const Epoch leader_epoch = leader.leader_epoch();
  const Offset shared_end = std::min(fetch.offset, store.end());
  const std::array<Offset, 3> deciding{shared_end - 1, answer.end_offset - 1, answer.end_offset};
  bool is_contradicted = false;
  bool is_outvoted = false;
  for (const Offset offset : deciding) {
    const auto batch = co_await find_batch(store, offset);
    if (!batch.has_value() || batch->leader_epoch < 0) continue;
    if (store.admission().epochs().epoch_at(batch->last_offset) == batch->leader_epoch) continue;
    is_contradicted = true;
    is_outvoted = is_outvoted || batch->leader_epoch == fetch.last_fetched_epoch;
  }
  if (!is_contradicted) co_return CheckedDivergence{};
  auto epochs = co_await epochs_of_batches(store, leader_epoch);
  if (!epochs.has_value() || !leader.leads() || leader.leader_epoch() != leader_epoch) co_return CheckedDivergence{};
  // The leader's own epoch may have no batch yet.
  const auto own = store.admission().epochs().latest();
  if (own.has_value() && own->epoch == leader_epoch && epochs->entries().back().epoch < leader_epoch)
    epochs->assign(own->epoch, own->start_offset);
  if (store.start() < store.local_start())
    epochs = join_epochs(store.admission().epochs(), store.local_start(), *epochs);
  epochs->truncate_from_start(store.start());
  if (is_outvoted) {
    store.replace_epochs(std::move(*epochs));
    co_return CheckedDivergence{.has_corrected_epochs = true};
  }
  // Either may be wrong. To truncate too little is safe, because the follower's next fetch is checked again.
  const log::EpochEnd other = epochs->end_offset_for(fetch.last_fetched_epoch, store.end());
  const bool diverges = other.epoch < fetch.last_fetched_epoch || other.end_offset < fetch.offset;
  if (!diverges || std::pair(other.epoch, other.end_offset) <= std::pair(answer.epoch, answer.end_offset))
    co_return CheckedDivergence{};
  co_return CheckedDivergence{.later = DivergingEpoch{other.epoch, other.end_offset}};
}

}  // namespace highwater::engine
