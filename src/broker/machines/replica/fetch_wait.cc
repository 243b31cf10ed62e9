#include "broker/machines/replica/fetch_wait.h"

#include <algorithm>

#include "common/foundation/base/check.h"

namespace highwater::replica {

std::size_t FetchWait::add_source() {
  const EventCheck check(*this);
  HW_CHECK(last_ == Action::wait);
  sources_.push_back({.change = {.needs_read = true}});
  return sources_.size() - 1;
}

void FetchWait::on_read(std::size_t source, const Found& found) {
  const EventCheck check(*this);
  HW_CHECK(sources_[source].is_reading);
  sources_[source] = {.found = found, .was_read = true, .holds_records = true};
  --reading_;
  update_ = std::max(update_, found.update);
}

void FetchWait::on_change(std::size_t source, const Change& change) {
  const EventCheck check(*this);
  HW_CHECK(!sources_[source].is_reading);
  sources_[source].change += change;
  update_ = std::max(update_, change.update);
}

FetchWait::Step FetchWait::next(Instant now) {
  const EventCheck check(*this);
  HW_CHECK(reading_ == 0 && last_ != Action::respond);
  const Instant until = response_time();
  const bool is_due = until <= now;
  if (is_due && last_ == Action::read && !lacks_memory()) return {last_ = Action::respond};
  for (Source& source : sources_) source.holds_records = false;
  if (is_due || lacks_memory() || is_worth_reading()) return begin_reads(now);
  return {last_ = Action::wait, until};
}

// By what the reads have found. Changes only lead to further reads.
Instant FetchWait::response_time() const {
  std::size_t bytes = 0;
  std::size_t partitions = 0;
  std::size_t loading = 0;
  for (const Source& source : sources_) {
    if (source.found.must_respond) return {};
    bytes += source.found.bytes;
    partitions += source.found.partitions;
    loading += source.found.loading_partitions;
  }
  if (is_ended_ || update_ == Update::urgent) return {};
  Instant until = bytes >= terms_.min_bytes ? Instant{} : terms_.deadline;
  if (update_ == Update::deferrable) until = std::min(until, terms_.update_deadline);
  return loading != 0 && loading == partitions ? std::max(until, terms_.remote_deadline) : until;
}

bool FetchWait::is_worth_reading() const {
  std::uint64_t found = 0;
  std::uint64_t added = 0;
  for (const Source& source : sources_) {
    if (source.change.needs_read) return true;
    found += source.found.bytes;
    added += source.change.bytes;
  }
  return added != 0 && found + added >= terms_.min_bytes;
}

bool FetchWait::lacks_memory() const {
  return std::ranges::any_of(sources_, [](const Source& source) { return source.found.lacks_memory; });
}

// A change that the reader need not wait for, such as a consumer's log start, is not reported. So a fetch whose time is
// up reads all its sources that are not idle.
FetchWait::Step FetchWait::begin_reads(Instant now) {
  const bool is_last = response_time() <= now;
  for (Source& source : sources_) {
    const Found& found = source.found;
    source.is_reading = !source.change.is_empty() || found.bytes != 0 || found.loading_partitions != 0 ||
                        found.lacks_memory || (is_last && !found.is_idle);
    if (!source.is_reading) continue;
    source.change = {};
    ++reading_;
  }
  return {last_ = reading_ != 0 ? Action::read : Action::respond};
}

Violation FetchWait::find_violation(const Before& before) const {
  if (before.last == Action::respond) return "an event follows the response";
  if (update_ < before.update) return "a follower's update was forgotten";
  if (reading_ != static_cast<std::size_t>(std::ranges::count(sources_, true, &Source::is_reading)))
    return "the count of reads is wrong";
  if (reading_ != 0 && last_ != Action::read) return "a source is being read outside of a read step";
  for (const Source& source : sources_) {
    if (source.is_reading && !source.change.is_empty()) return "a change is kept across a read";
    if (source.holds_records && last_ == Action::wait) return "a waiting fetch holds records";
    if (last_ != Action::respond) continue;
    if (!source.was_read) return "the response leaves out a source";
    if (source.found.lacks_memory) return "the response is empty for lack of memory";
    if (source.found.bytes != 0 && !source.holds_records) return "the response lacks records that were dropped";
  }
  return nullptr;
}

}  // namespace highwater::replica
