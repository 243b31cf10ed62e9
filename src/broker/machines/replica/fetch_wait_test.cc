#include "broker/machines/replica/fetch_wait.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <vector>

#include "common/foundation/base/random.h"

namespace highwater::replica {
namespace {

using WaitAction = FetchWait::Action;

Instant after_ms(std::int64_t ms) { return Instant{} + Duration::from_ms(1000 + ms); }

// Has read its only source once.
FetchWait having_found(const FetchWait::Terms& terms, const FetchWait::Found& found) {
  FetchWait wait(terms);
  wait.add_source();
  REQUIRE(wait.next(after_ms(0)).action == WaitAction::read);
  wait.on_read(0, found);
  return wait;
}

TEST_CASE("a fetch whose partitions are all being loaded waits past its deadline, unless another is local") {
  const FetchWait::Terms terms{.min_bytes = 0, .deadline = after_ms(10), .remote_deadline = after_ms(500)};
  CHECK(having_found(terms, {.partitions = 2, .loading_partitions = 2}).next(after_ms(0)).until == after_ms(500));
  CHECK(having_found(terms, {.partitions = 2, .loading_partitions = 1}).next(after_ms(0)).action ==
        WaitAction::respond);
}

TEST_CASE("a fetch that lacks memory reads again, whatever else would complete it") {
  FetchWait wait = having_found({}, {.bytes = 1, .partitions = 2, .must_respond = true, .lacks_memory = true});
  wait.end_wait();
  CHECK(wait.next(after_ms(9000)).action == WaitAction::read);
}

TEST_CASE("an idle source is not read at the deadline") {
  FetchWait wait = having_found({.deadline = after_ms(500)}, {.partitions = 1, .is_idle = true});
  CHECK(wait.next(after_ms(0)).until == after_ms(500));
  CHECK(wait.next(after_ms(500)).action == WaitAction::respond);
}

// One fetch against model cores, in steps of a millisecond. Reads and reports take up to `latency` steps.
class FetchHistory {
 public:
  explicit FetchHistory(std::uint64_t seed)
      : random_(seed),
        latency_(random_.between(0, 1) * random_.between(1, 5)),
        terms_{.min_bytes = static_cast<std::size_t>(random_.between(0, 1) == 0 ? 1 : random_.between(0, 600)),
               .deadline = after_ms(random_.between(0, 200)),
               .update_deadline = after_ms(random_.between(0, 1) * 50)},
        wait_(terms_),
        cores_(static_cast<std::size_t>(random_.between(1, 4))) {
    for (Core& core : cores_) {
      wait_.add_source();
      if (random_.chance_ppm(200'000)) core.bytes = random_.below(200);
    }
  }

  void run() {
    note_when_due();
    for (decide(); !has_responded_; ++now_) {
      REQUIRE(now_ < 1000);
      change_something();
      note_when_due();
      deliver();
      if (!has_responded_ && !wait_.is_reading() && until_ <= after_ms(now_)) decide();
    }
  }

 private:
  struct Core {
    std::size_t bytes = 0;
    bool has_error = false;
    Update update = Update::none;  // a read counts it as sent
    FetchWait::Change unreported;  // since the last read
    std::int64_t report_at = 0;
    bool is_watched = false;
    FetchWait::Found found;  // of the last read
    std::int64_t found_at = 0;
    std::size_t held = 0;
  };

  void change_something() {
    Core& core = cores_[random_.below(cores_.size())];
    if (core.unreported.is_empty()) core.report_at = now_ + random_.between(0, latency_);
    const std::uint64_t draw = random_.below(1000);
    if (draw < 40) {
      const std::size_t bytes = 1 + random_.below(200);
      core.bytes += bytes;
      core.unreported.bytes += bytes;
    } else if (draw < 42) {
      core.has_error = core.unreported.needs_read = true;
    } else if (draw < 52) {
      core.unreported.needs_read = true;  // a roll
      ++rolls_;
    } else if (draw < 57) {
      core.unreported.update = core.update = std::max(core.update, draw == 52 ? Update::urgent : Update::deferrable);
      update_ = std::max(update_, core.update);
    } else if (draw == 57) {
      is_ended_ = true;
      wait_.end_wait();
      until_ = {};
    }
  }

  // The first moment at which an observer of all cores would respond.
  void note_when_due() {
    std::size_t bytes = 0;
    for (const Core& core : cores_) bytes += core.bytes;
    const bool is_due = bytes >= terms_.min_bytes || std::ranges::any_of(cores_, &Core::has_error) || is_ended_ ||
                        after_ms(now_) >= terms_.deadline || update_ == Update::urgent ||
                        (update_ == Update::deferrable && after_ms(now_) >= terms_.update_deadline);
    if (is_due && due_at_ < 0) due_at_ = now_;
  }

  void deliver() {
    bool has_event = false;
    for (std::size_t i = 0; i < cores_.size(); ++i) {
      Core& core = cores_[i];
      if (wait_.is_reading(i) && core.found_at <= now_) {
        wait_.on_read(i, core.found);
        has_event = true;
      } else if (core.is_watched && !core.unreported.is_empty() && core.report_at <= now_) {
        wait_.on_change(i, core.unreported);
        core.unreported = {};
        has_event = true;
      }
    }
    if (has_event && !wait_.is_reading()) decide();
  }

  void decide() {
    const FetchWait::Step step = wait_.next(after_ms(now_));
    if (step.action == WaitAction::respond) return check_response();
    if (step.action == WaitAction::read) ++rounds_;
    until_ = step.until;
    for (std::size_t i = 0; i < cores_.size(); ++i) {
      Core& core = cores_[i];
      core.held = 0;
      if (step.action == WaitAction::wait) core.is_watched = true;
      if (!wait_.is_reading(i)) continue;
      core.found = {.bytes = core.bytes, .partitions = 1, .update = core.update, .must_respond = core.has_error};
      core.found_at = now_ + random_.between(0, latency_);
      core.held = core.bytes;
      core.update = Update::none;
      core.unreported = {};
      core.is_watched = false;
    }
    if (step.action == WaitAction::wait) REQUIRE(until_ > after_ms(now_));
    deliver();
  }

  void check_response() {
    has_responded_ = true;
    // It is not early: there is a reason, and without another the response itself has min_bytes.
    REQUIRE(due_at_ >= 0);
    std::size_t held = 0;
    for (const Core& core : cores_) {
      CHECK(core.held == core.found.bytes);
      held += core.held;
    }
    const bool has_error = std::ranges::any_of(cores_, [](const Core& core) { return core.found.must_respond; });
    CHECK((held >= terms_.min_bytes || has_error || is_ended_ || update_ != Update::none ||
           after_ms(now_) >= terms_.deadline));
    // It is not late: at most a read that was under way, the report, a read for another change, and the last read.
    CHECK(now_ - due_at_ <= 4 * latency_);
    // It does not poll.
    CHECK(rounds_ <= 2 + rolls_);
  }

  Random random_;
  std::int64_t latency_;
  FetchWait::Terms terms_;
  FetchWait wait_;
  std::vector<Core> cores_;
  std::int64_t now_ = 0;
  std::int64_t due_at_ = -1;
  Instant until_;
  Update update_ = Update::none;
  int rounds_ = 0;
  int rolls_ = 0;
  bool is_ended_ = false;
  bool has_responded_ = false;
};

TEST_CASE("in random histories a fetch responds neither early nor late, and reads only for a reason") {
  for (std::uint64_t seed = 0; seed < 3000; ++seed) {
    CAPTURE(seed);
    FetchHistory(seed).run();
  }
}

}  // namespace
}  // namespace highwater::replica
