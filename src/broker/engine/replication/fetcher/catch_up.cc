#include "broker/engine/replication/fetcher/catch_up.h"

#include <algorithm>
#include <utility>

#include "common/foundation/base/check.h"

namespace highwater::engine {

namespace {

constexpr std::uint32_t short_responses_max = 16;
constexpr Duration first_restart_pause = Duration::from_ms(50);
constexpr std::uint32_t restart_doublings_max = 10;

// Also false if the clock was set back by as much.
bool is_within(WallTime earlier, WallTime later, std::int64_t ms) {
  return later.ms - earlier.ms < ms && earlier.ms - later.ms < ms;
}

}  // namespace

// Half, because the leader dates a removal from the start of its compaction pass.
bool Completeness::is_recent(WallTime now, std::int64_t present_retention_ms) const {
  return is_within(time, now, std::min(retention_ms, present_retention_ms) / 2);
}

MetadataAge::Verdict MetadataAge::check(WallTime now, WallTime image) {
  if (awaited_.has_value() && image.ms >= awaited_->ms) {
    // An answer that is looked at much later confirms nothing about the present.
    if (is_within(asked_, now, 2 * current_ms)) confirmed_ = now;
    awaited_.reset();
  }
  asked_ = now;
  if (now.ms - image.ms < current_ms || (confirmed_.has_value() && is_within(*confirmed_, now, current_ms)))
    return Verdict::current;
  if (!awaited_.has_value()) awaited_ = now;
  return is_within(*awaited_, now, wait_ms_max) ? Verdict::wait : Verdict::outdated;
}

std::optional<Completeness> CatchUp::completeness(Offset log_end) const {
  return log_end == log_end_ ? complete_ : std::nullopt;
}

std::optional<Offset> CatchUp::survey_offset(Offset log_end) const {
  return log_end == log_end_ ? survey_ : std::nullopt;
}

CatchUp::Decision CatchUp::on_response(const Response& response) {
  // The log was truncated, or has records from another leader.
  if (std::exchange(log_end_, response.log_end) != response.log_end) {
    complete_.reset();
    survey_.reset();
    if (response.has_records) copy_.reset();
  }
  high_watermark_ = response.high_watermark;
  asked_ = response.asked;
  const FetchedRange& range = response.range;
  if (range.from != log_end_) return survey_ == range.from ? survey(response) : Decision{Action::fetch};
  survey_.reset();
  if (range.batches.empty() && log_end_ >= high_watermark_) copy_.reset();
  if (!response.has_records) {
    complete_ = asked_;
    if (!copy_.has_value() && log_end_ < high_watermark_) copy_ = Copy{};
    if (!copy_.has_value() || range.batches.empty()) return {Action::append, range.batches.size()};
    copy_->is_given_up = false;
    const bool may_be_too_slow = asked_.retention_ms < short_retention_ms && range.end() < high_watermark_;
    if (may_be_too_slow && !copy_->was_surveyed) return survey(response);
  }
  if (!range.has_gap()) return {Action::append, range.batches.size()};
  return judge_gap(response);
}

CatchUp::Decision CatchUp::judge_gap(const Response& response) {
  const bool is_safe = !response.has_records || response.is_recently_complete;
  FetchedRange range = response.range;
  if (!copy_.has_value())
    return is_safe ? Decision{Action::append, range.batches.size()} : Decision{Action::copy_again};
  if (copy_->is_given_up) return {Action::copy_again};
  // Also if it is safe anyway: the next response can only be matched if it begins between two spans.
  const OffsetGaps::Match known =
      copy_->known.match(range, response.has_records ? OffsetGaps::Follower::has_records : OffsetGaps::Follower::empty);
  if (known.bytes > 0) range.batches = range.batches.first(known.bytes);
  if (known.bytes > 0 || is_safe) {
    copy_->waits = 0;
    copy_->seen.note(range);
    return {Action::append, range.batches.size()};
  }
  if (!known.differs && ++copy_->waits <= short_responses_max) return {Action::wait};
  const Decision decision = survey(response);
  return decision.action == Action::fetch ? Decision{Action::too_slow} : decision;
}

CatchUp::Decision CatchUp::survey(const Response& response) {
  HW_CHECK(copy_.has_value());
  copy_->seen.note(response.range);
  survey_ = response.range.end();
  if (*survey_ < high_watermark_) return {Action::fetch};
  survey_.reset();
  copy_->was_surveyed = true;
  if (response.has_records) {
    copy_->is_given_up = true;
    return {Action::copy_again};
  }
  copy_->known = std::exchange(copy_->seen, {});
  return {Action::fetch};
}

void CatchUp::on_appended(Offset log_end, LastRecord last) {
  log_end_ = log_end;
  if (log_end < high_watermark_ || last != LastRecord::of_leaders_epoch) return;
  copy_.reset();
  complete_ = asked_;
}

Duration CatchUp::on_restarted(Offset start) {
  const Offset reached = std::exchange(log_end_, start);
  complete_.reset();
  survey_.reset();
  if (!copy_.has_value()) {
    copy_ = Copy{};
    return {};
  }
  Copy next{.known = std::move(copy_->seen),
            .furthest = std::max(copy_->furthest, reached),
            .failed_attempts = copy_->failed_attempts + 1,
            .setbacks = reached > copy_->furthest ? 0 : copy_->setbacks + 1,
            .was_surveyed = copy_->is_given_up};
  copy_ = std::move(next);
  return first_restart_pause * (std::int64_t{1} << std::min(copy_->setbacks, restart_doublings_max));
}

}  // namespace highwater::engine
