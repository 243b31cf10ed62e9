#include "broker/machines/log/commit.h"

#include <utility>

#include "common/foundation/base/check.h"

namespace highwater::log {

// Every acknowledgement of a durable write depends on this function.
void Commit::advance_durable(Offset end) {
  HW_CHECK(end <= written_);
  durable_ = std::max(durable_, end);
}

void Commit::on_truncated(Offset end) {
  HW_CHECK(!is_writing_ahead_ && (is_idle() || std::holds_alternative<Choosing>(step_)));
  written_ = std::min(written_, end);
  durable_ = std::min(durable_, end);
}

void Commit::begin() {
  HW_CHECK(is_idle());
  step_ = Choosing{};
}

void Commit::finish() {
  HW_CHECK(!is_writing_ahead_);
  enter(Idle{});
}

void Commit::enter(Step step) {
  HW_CHECK(std::holds_alternative<Choosing>(step_));
  step_ = step;
}

void Commit::end_step() {
  HW_CHECK(!is_idle() && !std::holds_alternative<Choosing>(step_));
  step_ = Choosing{};
}

// Two writes at once would go to the same position.
void Commit::begin_writing() {
  HW_CHECK(!is_writing_ahead_);
  enter(Writing{});
}

void Commit::on_journaled() {
  const auto* const entry = std::get_if<Journaling>(&step_);
  HW_CHECK(entry != nullptr);
  journaled_from_ = synced_end();
  advance_durable(entry->end);
  end_step();
}

void Commit::on_synced() {
  const auto* const sync = std::get_if<Syncing>(&step_);
  HW_CHECK(sync != nullptr && !is_syncing_in_background());
  advance_durable(sync->end);
  on_segments_synced();
  end_step();
}

WriteAhead Commit::allowed_ahead() const {
  const auto of_step = [](const auto& step) {
    if constexpr (requires { step.ahead; }) return step.ahead;
    return WriteAhead::none;
  };
  return is_writing_ahead_ ? WriteAhead::none : std::visit(of_step, step_);
}

void Commit::begin_write_ahead() {
  HW_CHECK(allowed_ahead() != WriteAhead::none);
  is_writing_ahead_ = true;
}

bool Commit::may_sync_in_background() const {
  return std::holds_alternative<Choosing>(step_) && is_sync_requested() && !is_syncing_in_background() &&
         journaled_from_.has_value();
}

SyncRequest Commit::begin_background_sync() {
  HW_CHECK(may_sync_in_background());
  background_end_ = durable_;
  return std::exchange(request_, SyncRequest::none);
}

void Commit::on_background_synced() {
  const std::optional<Offset> covered = std::exchange(background_end_, std::nullopt);
  HW_CHECK(covered.has_value());
  journaled_from_ = durable_ > covered ? covered : std::nullopt;
}

void Commit::on_segments_synced() {
  journaled_from_.reset();
  request_ = SyncRequest::none;
}

}  // namespace highwater::log
