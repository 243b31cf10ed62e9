#include "broker/engine/quorum/metadata_log/log_position.h"

#include <doctest/doctest.h>

#include <vector>

namespace highwater::engine {
namespace {

using Kind = FollowerPlace::Kind;

// Epoch 1 from 0, 3 from 10, 4 from 20; the log ends at 30.
struct Leader {
  explicit Leader(Offset begin = 0) : start(begin) {
    epochs.assign(1, 0);
    epochs.assign(3, 10);
    epochs.assign(4, 20);
    epochs.truncate_from_start(begin);
  }
  FollowerPlace place(Offset offset, Epoch epoch) const {
    return place_of(offset, epoch, {start, 30, epochs, snapshots});
  }

  Offset start;
  log::EpochCache epochs;
  std::vector<SnapshotOnDisk> snapshots{{bootstrap_snapshot, {}}};
};

}  // namespace

TEST_CASE("an empty log goes on from the beginning") {
  const Leader leader;
  CHECK(leader.place(0, 0) == FollowerPlace{Kind::valid, 0, 0});
}

TEST_CASE("a log that is the beginning of the leader's goes on from its end") {
  const Leader leader;
  CHECK(leader.place(5, 1) == FollowerPlace{Kind::valid, 5, 1});
  CHECK(leader.place(10, 1) == FollowerPlace{Kind::valid, 10, 1});
  CHECK(leader.place(30, 4) == FollowerPlace{Kind::valid, 30, 4});
}

TEST_CASE("a log that went on in an old epoch is cut to where that ended") {
  const Leader leader;
  CHECK(leader.place(15, 1) == FollowerPlace{Kind::diverges, 10, 1});
  CHECK(leader.place(15, 2) == FollowerPlace{Kind::diverges, 10, 1});
}

TEST_CASE("a log that is longer than the leader's, or from an epoch that never was, is cut to the leader's end") {
  const Leader leader;
  CHECK(leader.place(31, 4) == FollowerPlace{Kind::diverges, 30, 4});
  CHECK(leader.place(12, 9) == FollowerPlace{Kind::diverges, 30, 4});
}

TEST_CASE("an empty log begins with the newest snapshot, never with the one of the bootstrap") {
  Leader leader;
  leader.snapshots.push_back({{10, 1}, {}});
  leader.snapshots.push_back({{25, 4}, {}});
  CHECK(leader.place(0, 0) == FollowerPlace{Kind::too_old, 25, 4});
  CHECK(leader.place(5, 1) == FollowerPlace{Kind::valid, 5, 1});
}

TEST_CASE("a log that ends before the leader's begins, or with another record there, takes the newest snapshot") {
  Leader leader(10);
  leader.snapshots = {{{10, 1}, {}}, {{25, 4}, {}}};
  const FollowerPlace newest{Kind::too_old, 25, 4};
  CHECK(leader.place(5, 1) == newest);
  CHECK(leader.place(10, 2) == newest);
  CHECK(leader.place(12, 0) == newest);
  CHECK(leader.place(10, 1) == FollowerPlace{Kind::valid, 10, 1});
  CHECK(leader.place(15, 3) == FollowerPlace{Kind::valid, 15, 3});
}

TEST_CASE("a follower whose last epoch is older than all that the leader still knows fetches a snapshot") {
  Leader leader(25);
  leader.start = 10;
  leader.snapshots = {{{25, 4}, {}}};
  CHECK(leader.place(22, 3) == FollowerPlace{Kind::too_old, 25, 4});
  CHECK(leader.place(22, 4) == FollowerPlace{Kind::valid, 22, 4});
  CHECK(leader.place(27, 4) == FollowerPlace{Kind::valid, 27, 4});
}

TEST_CASE("whoever has taken the newest snapshot goes on behind it, also where a new epoch begins there") {
  Leader leader(20);
  leader.start = 10;
  leader.snapshots = {{{20, 3}, {}}};
  CHECK(leader.place(15, 3) == FollowerPlace{Kind::too_old, 20, 3});
  CHECK(leader.place(20, 3) == FollowerPlace{Kind::valid, 20, 3});
}

}  // namespace highwater::engine
