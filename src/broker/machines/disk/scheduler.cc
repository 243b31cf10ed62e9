#include "broker/machines/disk/scheduler.h"

#include <algorithm>

namespace highwater::disk {

namespace {

constexpr std::size_t rounds_max = 3;
// The rest of the backlog collects meanwhile, and clients can answer one round's acknowledgements before their turn.
constexpr std::uint64_t rounds_per_backlog = 2;
// A block of the journal may wait for a whole round.
constexpr double round_seconds_max = 0.025;

// Compaction must go on under a permanent backlog, or the disk fills up.
constexpr double background_share = 0.125;
constexpr double background_rate_min = 4 << 20;  // bytes per second

}  // namespace

void Scheduler::advance(Instant now) {
  if (now <= now_) return;
  if (!rounds_.empty()) load_.add_busy_time(now - now_);
  now_ = now;
}

void Scheduler::observe(Instant now, const Finished& finished) {
  advance(now);
  load_.add(finished);
  load_.advance(now_);
}

WriteId Scheduler::add(Instant now, std::size_t owner, std::uint64_t bytes) {
  advance(now);
  waiting_.emplace(next_id_, Waiting{owner, bytes, now_});
  waiting_bytes_ += bytes;
  last_arrival_ = now_;
  return next_id_++;
}

void Scheduler::resize(Instant now, WriteId id, std::uint64_t bytes) {
  advance(now);
  const auto found = waiting_.find(id);
  if (found == waiting_.end()) return;
  if (bytes > found->second.bytes) last_arrival_ = now_;
  waiting_bytes_ = waiting_bytes_ - found->second.bytes + bytes;
  found->second.bytes = bytes;
}

void Scheduler::remove(Instant now, WriteId id) {
  advance(now);
  if (const auto write = waiting_.extract(id)) waiting_bytes_ -= write.mapped().bytes;
  for (auto& round : rounds_)
    if (const auto write = round.extract(id)) granted_bytes_ -= write.mapped();
  std::erase_if(rounds_, [](const auto& round) { return round.empty(); });
}

// Further rounds keep the disk busy while the first one is synced. Small writes gain more by collecting.
bool Scheduler::may_begin_round() const {
  if (waiting_.empty() || rounds_.size() >= rounds_max) return false;
  return rounds_.empty() || waiting_bytes_ / waiting_.size() >= sizes_.large;
}

// When nothing arrives any more, the clients wait for their responses, and collecting is futile.
Instant Scheduler::quiet_at() const { return last_arrival_ + Duration{load_.collecting_time().nanoseconds / 4}; }

Instant Scheduler::next_round_due() const {
  const Instant due = std::min(waiting_.begin()->second.since + load_.collecting_time(), quiet_at());
  const auto is_collected = [this](const auto& entry) { return entry.second.bytes >= sizes_.collected(); };
  return due <= now_ || std::ranges::any_of(waiting_, is_collected) ? now_ : due;
}

std::uint64_t Scheduler::round_bytes() const {
  const std::uint64_t least = 4 * sizes_.backlog();
  const std::uint64_t most = std::max(least, static_cast<std::uint64_t>(load_.rate() * round_seconds_max));
  return std::clamp((waiting_bytes_ + granted_bytes_) / rounds_per_backlog, least, most);
}

Round Scheduler::next_round(Instant now) {
  advance(now);
  if (!may_begin_round()) return {};
  const Instant due = next_round_due();
  if (due > now_) return {.grants = {}, .ask_again = due};

  const std::uint64_t limit = round_bytes();
  Round round;
  auto& granted = rounds_.emplace_back();
  std::uint64_t bytes = 0;
  for (auto at = waiting_.begin(); at != waiting_.end() && (granted.empty() || bytes < limit);) {
    const auto& [id, write] = *at;
    const bool is_young = (now_ - write.since) * 2 < load_.collecting_time();
    if (is_young && write.bytes < sizes_.collected() && now_ < quiet_at()) {
      ++at;
      continue;
    }
    round.grants.push_back({id, write.owner, write.bytes, Route::journal});
    granted.emplace(id, write.bytes);
    bytes += write.bytes;
    at = waiting_.erase(at);
  }
  waiting_bytes_ -= bytes;
  granted_bytes_ += bytes;
  choose_routes(round.grants, bytes);
  if (may_begin_round()) round.ask_again = now_;
  return round;
}

// A disk limits its operations and its bytes separately, so operations are free until they take as long as the bytes.
void Scheduler::choose_routes(std::vector<Grant>& grants, std::uint64_t bytes) {
  std::ranges::sort(
      grants, [](const Grant& a, const Grant& b) { return a.bytes != b.bytes ? a.bytes > b.bytes : a.id < b.id; });
  const bool is_behind = waiting_bytes_ + granted_bytes_ >= sizes_.backlog();
  const std::uint64_t free_operations =
      load_.has_spare_operations() ? bytes / std::max<std::uint64_t>(sizes_.operation(), 1) : 0;
  std::size_t count = 0;
  std::uint64_t group_bytes = 0;
  for (const Grant& grant : grants) {
    const bool pays = grant.bytes >= load_.group_write_min() || count < free_operations;
    if (grant.bytes < sizes_.large && !(is_behind && pays)) break;
    group_bytes += grant.bytes;
    ++count;
  }
  if (group_bytes < sizes_.large) return;
  for (std::size_t i = 0; i < count; ++i) grants[i].route = Route::segment;
  if (grants[count - 1].bytes < sizes_.large) load_.note_group();
}

Instant Scheduler::admit_background(Instant now, std::uint64_t bytes) {
  observe(now, {});
  if (!has_backlog() || bytes == 0) return now;
  const double rate = std::max(load_.rate() * background_share, background_rate_min);
  const Instant due = std::max(background_free_at_, now);
  background_free_at_ = due + Duration{static_cast<std::int64_t>(static_cast<double>(bytes) / rate * 1e9)};
  return due;
}

}  // namespace highwater::disk
