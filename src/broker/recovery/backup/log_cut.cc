#include "broker/recovery/backup/log_cut.h"

#include <algorithm>
#include <utility>

#include "common/protocol/api/internal_topics.h"

namespace highwater::node::backup {

LogCut::LogCut(Terms terms, LogPlace start)
    : terms_(std::move(terms)),
      is_of_coordinator_(terms_.topic == api::group_offsets_topic || terms_.topic == api::transaction_state_topic ||
                         terms_.topic == api::share_group_state_topic),
      end_(start) {}

bool LogCut::add(const records::RawBatch& batch, LogPlace end) {
  if (batch.has_header()) {
    const records::BatchView view = batch.view();
    if ((is_of_coordinator_ || view.is_control()) && view.max_timestamp() > terms_.moment.ms) return false;
    const ProducerId producer = view.producer_id();
    if (view.is_control()) {
      open_.erase(producer);
      markers_[producer] = view.max_timestamp();
    } else if (view.is_transactional() && !is_of_coordinator_) {
      const auto marker = markers_.find(producer);
      const auto marker_ms = marker == markers_.end() ? std::nullopt : std::optional(marker->second);
      open_.try_emplace(producer, OpenTransaction{end_, view.producer_epoch(), marker_ms});
    }
  }
  end_ = end;
  return true;
}

// The batches belong to the coordinator's transaction or to a later one. After the decision, they belong to a later one
// if the decided transaction's marker lies before them.
std::optional<bool> LogCut::is_known(const OpenTransaction& batches, const txn::Transaction& state) const {
  const auto topic = state.partitions.find(terms_.topic);
  if (topic == state.partitions.end() || !topic->second.contains(terms_.index)) return false;
  if (!txn::is_ending(state.state)) return state.state == txn::State::ongoing;
  if (batches.epoch != state.producer.epoch) return batches.epoch < state.producer.epoch;
  if (batches.marker_ms.has_value()) {
    if (*batches.marker_ms < state.updated_ms) return true;
    if (*batches.marker_ms > state.started_ms) return false;
    return std::nullopt;
  }
  // Its batches were written before the decision, and its marker after it.
  if (state.updated_ms > terms_.read_before.ms) return true;
  if (state.updated_ms < terms_.read_after.ms) return false;
  return std::nullopt;
}

std::optional<LogPlace> LogCut::decide(const Transactions& transactions) const {
  LogPlace end = end_;
  std::optional<LogPlace> first_undecided;
  for (const auto& [producer, batches] : open_) {
    const auto state = transactions.find(producer);
    const std::optional<bool> stays = state == transactions.end() ? false : is_known(batches, state->second);
    if (!stays.has_value()) first_undecided = std::min(first_undecided.value_or(batches.first), batches.first);
    if (stays == false) end = std::min(end, batches.first);
  }
  if (first_undecided.has_value() && *first_undecided < end) return std::nullopt;
  return end;
}

}  // namespace highwater::node::backup
