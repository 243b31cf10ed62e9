#include "broker/machines/log/commit.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <utility>

#include "common/foundation/base/random.h"

namespace highwater::log {
namespace {

constexpr std::uint64_t large = 1000;

struct Conditions {
  bool syncs_each_write = true;
  Followers followers = Followers::none;
  std::uint64_t append_max = 1;
  bool has_backlog = false;
  bool has_faults = false;  // failed writes, refused entries, rolls, sync requests and a lack of slots
};

// A driver and its disk, whose operations end in any order. A record is one byte.
class CommitModel {
 public:
  CommitModel(std::uint64_t seed, Conditions conditions) : random_(seed), conditions_(conditions) {}

  void run(int events) {
    for (int i = 0; i < events; ++i) {
      if (random_.below(3) == 0) disturb();
      advance();
    }
    conditions_.has_faults = false;
    flush_end_ = end_;
    // Everything becomes durable within a few steps.
    for (int i = 0; i < 500 && (!commit.is_idle() || commit.wants_commit(facts())); ++i) advance();
    CHECK(commit.is_idle());
    CHECK(commit.durable_end() == end_);
  }

  Commit commit;
  std::map<CommitStep, int> steps;
  int writes_ahead = 0;

 private:
  bool happens() { return conditions_.has_faults && random_.below(8) == 0; }

  CommitFacts facts() {
    const Offset kept_from = kept_from_.value_or(commit.written_end());
    return {.syncs_each_write = conditions_.syncs_each_write,
            .wants_flush = commit.durable_end() < flush_end_,
            .has_file = segment_ == file_segment_,
            .has_slot = !happens(),
            .followers = conditions_.followers,
            .end = end_,
            .staged_bytes = static_cast<std::uint64_t>(end_ - handed_),
            .kept_bytes = static_cast<std::uint64_t>(kept_from_.has_value() ? handed_ - kept_from : 0),
            .kept_from = kept_from,
            .is_in_active_segment = kept_from_.value_or(handed_) >= segment_,
            .journal_bytes_max = 2 * large,
            .large_bytes = large,
            .scheduled_bytes = conditions_.has_backlog ? large / 10 : UINT64_MAX,
            .unsynced_bytes = static_cast<std::uint64_t>(file_ - synced_)};
  }

  void disturb() {
    if (happens()) commit.request_sync(random_.below(2) == 0 ? SyncRequest::journal : SyncRequest::idle_file);
    if (happens()) segment_ = end_;
    if (happens()) commit.on_flush_timer();
    end_ += 1 + static_cast<Offset>(random_.below(conditions_.append_max));
  }

  void advance() {
    const std::uint64_t choice = random_.below(4);
    if (choice == 0 && commit.is_syncing_in_background()) {
      synced_ = std::max(synced_, background_end_);
      commit.on_background_synced();
    } else if (choice == 1 && commit.is_writing_ahead()) {
      commit.on_write_ended(end_write());
    } else if (choice == 2 && commit.begin_write_ahead(facts())) {
      ++writes_ahead;
      keep();
      begin_write();
    } else if (step_.has_value()) {
      end_step();
    } else {
      begin_step();
    }
    // What a power cut would leave.
    REQUIRE(commit.durable_end() <= std::max(synced_, journaled_));
    REQUIRE(commit.synced_end() <= synced_);
    REQUIRE(commit.written_end() <= file_);
  }

  void keep() { kept_from_ = kept_from_.value_or(commit.written_end()); }

  void begin_write() {
    REQUIRE(!is_writing_);
    REQUIRE(handed_ == file_);
    is_writing_ = true;
    handed_ = end_;
  }

  WriteResult end_write() {
    is_writing_ = false;
    if (happens()) return WriteResult::failed;
    commit.on_written(file_ = handed_);
    return WriteResult::written;
  }

  void begin_step() {
    const CommitFacts now = facts();
    const CommitStep step = commit.next(now);
    ++steps[step];
    REQUIRE((step == CommitStep::journal) == entry_end_.has_value());
    if (step == CommitStep::write_with_entry) {
      // A replay needs entries without a hole, for the last segment.
      REQUIRE(now.kept_from <= std::max(synced_, journaled_));
      REQUIRE(now.kept_from >= segment_);
      REQUIRE_FALSE(commit.may_begin_segment());
      entry_end_ = end_;
    }
    if (step == CommitStep::write || step == CommitStep::write_with_entry) {
      REQUIRE(now.has_slot);
      kept_from_.reset();
      written_segment_ = segment_;
      begin_write();
    } else if (step == CommitStep::collect) {
      REQUIRE(commit.uncommitted_bytes(now) < large);
    } else if (step == CommitStep::sync_in_background) {
      background_end_ = file_;
    } else if (step == CommitStep::end_group) {
      commit.leave_round();
    }
    if (step == CommitStep::sync) kept_from_.reset();
    step_end_ = file_;
    step_ = step;
  }

  void end_step() {
    const CommitStep step = step_.value();
    const bool needs_files = step == CommitStep::sync || step == CommitStep::roll_back;
    if (needs_files && commit.is_syncing_in_background()) return;
    step_.reset();
    if (step == CommitStep::collect) {
      commit.on_round(random_.below(2) == 0 ? Round::to_journal : Round::to_segment);
    } else if (step == CommitStep::write || step == CommitStep::write_with_entry) {
      const WriteResult result = end_write();
      if (result == WriteResult::written) file_segment_ = written_segment_;
      commit.on_write_ended(result);
    } else if (step == CommitStep::journal && happens()) {
      entry_end_.reset();
      commit.end_step();
    } else if (step == CommitStep::journal) {
      journaled_ = std::exchange(entry_end_, std::nullopt).value();
      REQUIRE(commit.on_journaled() == (journaled_ <= file_));
    } else if (step == CommitStep::sync) {
      synced_ = step_end_;
      commit.on_synced();
    } else if (step == CommitStep::roll_back) {
      commit.on_truncated(end_ = handed_ = synced_ = journaled_ = file_);
      flush_end_ = std::min(flush_end_, end_);
      segment_ = file_segment_;
      kept_from_.reset();
    }
  }

  Random random_;
  Conditions conditions_;
  std::optional<CommitStep> step_;
  std::optional<Offset> kept_from_;
  std::optional<Offset> entry_end_;  // of the one that is sent
  Offset end_ = 0;
  Offset handed_ = 0;  // to a write
  Offset file_ = 0;
  Offset synced_ = 0;
  Offset journaled_ = 0;
  Offset flush_end_ = 0;
  Offset step_end_ = 0;
  Offset background_end_ = 0;
  // Bases of the active segment, of the one that a write began with, and of the last one with a file.
  Offset segment_ = 0;
  Offset written_segment_ = 0;
  Offset file_segment_ = 0;
  bool is_writing_ = false;
};

TEST_CASE("in any history, the durable end survives a power cut, and every append reaches it") {
  std::map<CommitStep, int> steps;
  for (std::uint64_t seed = 0; seed < 480; ++seed) {
    CAPTURE(seed);
    CommitModel model(seed, {.syncs_each_write = seed % 5 != 0,
                             .followers = seed % 2 == 0 ? Followers::none : Followers::some,
                             .append_max = std::uint64_t{10} << (seed % 8),
                             .has_backlog = seed % 3 == 0,
                             .has_faults = true});
    model.run(300);
    steps.merge(model.steps);
  }
  CHECK(steps.size() == static_cast<std::size_t>(CommitStep::end_group) + 1);
}

TEST_CASE("small appends need no sync of their segment, and are written ahead only for followers") {
  for (const Followers followers : {Followers::none, Followers::some}) {
    CommitModel model(1, {.followers = followers, .append_max = 20});
    model.run(1000);
    CHECK(model.steps[CommitStep::journal] > 50);
    CHECK(model.steps[CommitStep::sync] + model.steps[CommitStep::collect] == 0);
    CHECK((model.writes_ahead != 0) == (followers == Followers::some));
  }
}

TEST_CASE("a large write waits for no round, and nothing is written during its sync") {
  Commit commit;
  CommitFacts facts{.followers = Followers::some,
                    .end = 5,
                    .staged_bytes = large,
                    .journal_bytes_max = 2 * large,
                    .large_bytes = large,
                    .scheduled_bytes = 1};
  REQUIRE(commit.next(facts) == CommitStep::write);
  commit.on_write_ended(WriteResult::written);
  REQUIRE(commit.next(facts) == CommitStep::sync);
  CHECK_FALSE(commit.begin_write_ahead(facts));
  commit.on_synced();
  CHECK(commit.durable_end() == 5);
}

TEST_CASE("an entry whose write has failed makes nothing durable, and none follows it until a write has succeeded") {
  Commit commit;
  CommitFacts facts{.end = 1, .staged_bytes = 1, .journal_bytes_max = large};
  REQUIRE(commit.next(facts) == CommitStep::write_with_entry);
  commit.on_write_ended(WriteResult::failed);
  REQUIRE(commit.next(facts) == CommitStep::journal);
  CHECK_FALSE(commit.on_journaled());
  CHECK(commit.durable_end() == 0);
  REQUIRE(commit.next(facts) == CommitStep::roll_back);
  REQUIRE(commit.next(facts) == CommitStep::end_group);

  REQUIRE(commit.next(facts) == CommitStep::write);
  commit.on_write_ended(WriteResult::written);
  REQUIRE(commit.next(facts) == CommitStep::sync);
  commit.on_synced();
  REQUIRE(commit.next(facts) == CommitStep::end_group);
  facts.kept_from = 1;
  facts.end = 2;
  CHECK(commit.next(facts) == CommitStep::write_with_entry);
}

TEST_CASE("flush.ms is due for the writes before its timer, as far as they still exist") {
  const CommitFacts facts{.syncs_each_write = false};
  Commit commit;
  commit.on_written(10);
  CHECK((commit.needs_flush_timer() && !commit.wants_commit(facts)));
  commit.on_flush_timer();
  CHECK((!commit.needs_flush_timer() && commit.wants_commit(facts)));
  commit.on_truncated(5);
  commit.on_synced_behind(10);
  CHECK(commit.durable_end() == 5);
  CHECK_FALSE(commit.wants_commit(facts));
}

}  // namespace
}  // namespace highwater::log
