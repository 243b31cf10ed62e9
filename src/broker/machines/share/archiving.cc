// The records of a SharePartition that wait for their dead letter.
#include <algorithm>

#include "broker/machines/share/share_partition.h"

namespace highwater::share {

void SharePartition::give_up(Offset first, Range& range, DeadLetterCause cause) {
  range.cause = cause;
  change(first, range, has_dead_letter_topic_ ? share_state::archiving : share_state::archived);
}

void SharePartition::begin_archiving(Offset first, Range& range) {
  range.state = State::archiving;
  archiving_ += range.last - first + 1;
  dead_letters_due_ += range.last - first + 1;
}

std::vector<DeadLetters> SharePartition::due_dead_letters(std::int64_t most) const {
  std::vector<DeadLetters> due;
  most = std::min(most, dead_letters_due_);
  for (auto at = ranges_.begin(); at != ranges_.end() && most > 0; ++at) {
    const auto& [first, range] = *at;
    if (range.state != State::archiving || range.has_dead_letter) continue;
    const std::int64_t count = std::min(range.last - first + 1, most);
    due.push_back({first, first + count - 1, range.delivery_count, range.cause});
    most -= count;
  }
  return due;
}

void SharePartition::archive(std::span<const DeadLetters> written) {
  for (const DeadLetters& letters : written) {
    for_each_between(letters.first, letters.last, [&](Offset first, Range& range) {
      if (range.state != State::archiving || range.has_dead_letter) return;
      range.has_dead_letter = true;
      dead_letters_due_ -= range.last - first + 1;
      change(first, range, share_state::archived);
    });
  }
}

Offset SharePartition::first_archiving() const {
  for (const auto& [first, range] : ranges_)
    if (range.state == State::archiving || (range.state == State::writing && range.has_dead_letter)) return first;
  return no_offset;
}

bool SharePartition::is_stored_as(const share_state::Outcome& stored, Offset archiving) const {
  if (archiving < stored.start_offset) return stored.start_offset <= start_;
  return std::ranges::any_of(stored.batches, [archiving](const share_state::Batch& batch) {
    return batch.first <= archiving && archiving <= batch.last && batch.state >= share_state::archiving;
  });
}

}  // namespace highwater::share
