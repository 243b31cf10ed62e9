#include "broker/engine/quorum/metadata_log/log_position.h"

#include <algorithm>

namespace highwater::engine {

FollowerPlace place_of(Offset offset, Epoch epoch, const LogExtent& log) {
  using Kind = FollowerPlace::Kind;
  // The bootstrap snapshot is never handed out: the first leader has written what it holds into the log.
  const auto is_bootstrap = [](const SnapshotOnDisk& snapshot) { return snapshot.id == bootstrap_snapshot; };
  const auto oldest = std::ranges::find_if_not(log.snapshots, is_bootstrap);
  if (oldest != log.snapshots.end()) {
    const SnapshotId& newest = log.snapshots.back().id;
    const FollowerPlace too_old{Kind::too_old, newest.end_offset, newest.epoch};
    // A snapshot is shorter than all that led to it.
    if (offset == 0 || offset < log.start) return too_old;
    // The follower ends exactly where one of the snapshots does: it needs none.
    const auto is_there = [&](const SnapshotOnDisk& snapshot) { return snapshot.id == SnapshotId{offset, epoch}; };
    const bool has_snapshot = std::ranges::any_of(oldest, log.snapshots.end(), is_there);
    // A clean-up removes the older epochs, but after a restart the log may begin before them, at the start of its first
    // file. Nobody knows then where an older epoch ended, and the follower's records of it may never have been
    // committed.
    const auto known = log.epochs.earliest();
    if (known.has_value() && known->start_offset > log.start && epoch < known->epoch && !has_snapshot) return too_old;
    // Of what was before its start the log knows the last epoch alone, and that from the snapshot which ends there.
    const auto ends_there = [&](const SnapshotOnDisk& snapshot) { return snapshot.id.end_offset == log.start; };
    const auto before = std::ranges::find_if(oldest, log.snapshots.end(), ends_there);
    if (before != log.snapshots.end() &&
        (epoch < before->id.epoch || (offset == log.start && epoch != before->id.epoch))) {
      return too_old;
    }
  }
  if (offset == 0 && log.start == 0) return {};
  const log::EpochEnd end = log.epochs.end_offset_for(epoch, log.end);
  if (end.epoch == no_epoch) {
    // The follower knows an epoch that never was here.
    const auto latest = log.epochs.latest();
    return {Kind::diverges, log.end, latest.has_value() ? latest->epoch : 0};
  }
  if (end.epoch != epoch || end.end_offset < offset) return {Kind::diverges, end.end_offset, end.epoch};
  return {Kind::valid, offset, epoch};
}

}  // namespace highwater::engine
