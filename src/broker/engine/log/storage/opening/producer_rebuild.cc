#include "broker/engine/log/storage/opening/producer_rebuild.h"

#include <algorithm>
#include <utility>

#include "broker/engine/log/storage/files/file_names.h"
#include "broker/engine/log/storage/files/producer_snapshot_file.h"
#include "broker/engine/log/storage/segments/segment_scanner.h"
#include "common/foundation/base/planted.h"

namespace highwater::engine {

io::Task<io::IoStatus> ProducerRebuild::run(log::Admission& admission,
                                            const std::vector<std::unique_ptr<Segment>>& segments, Offset end) {
  auto loaded = co_await load_newest(admission, segments, end);
  if (!loaded.has_value()) co_return loaded;
  // By offset: segments in front may go while this waits.
  const auto number_after = [&segments](Offset base) {
    const auto after = std::ranges::upper_bound(segments, base, {}, [](const auto& segment) { return segment->base; });
    return static_cast<std::size_t>(after - segments.begin());
  };
  for (Offset replayed_base = -1; !HW_PLANTED("producers_as_in_their_snapshot");) {
    const Offset covered = admission.producers().end_offset();
    if (covered >= end) break;
    const std::size_t behind = number_after(covered);
    const std::size_t number = std::max(behind == 0 ? 0 : behind - 1, number_after(replayed_base));
    if (number >= segments.size()) break;
    Segment& segment = *segments[number];
    const Segment::Pin pin(segment);
    replayed_base = segment.base;
    auto replayed = co_await replay(admission, segment, end);
    if (!replayed.has_value()) co_return replayed;
  }
  admission.mutable_producers().set_end_offset(end);
  co_return io::IoStatus{};
}

// Snapshots that no later start can use, oldest first in `snapshots`: of those that begin no segment only one behind
// the last segment's base counts, the newest. Every clean stop leaves one (ProducerStateManager.removeStraySnapshots).
void ProducerRebuild::leave_out_strays(std::vector<Offset>& snapshots,
                                       const std::vector<std::unique_ptr<Segment>>& segments) {
  std::vector<Offset> kept;
  for (const Offset at : snapshots) {
    const auto segment = std::ranges::lower_bound(segments, at, {}, [](const auto& one) { return one->base; });
    const bool behind_all = segment == segments.end();
    if ((behind_all && at == snapshots.back()) || (!behind_all && (*segment)->base == at)) {
      kept.push_back(at);
    } else {
      useless_.push_back(join_path(directory_, offset_file_name(at, suffix::snapshot)));
    }
  }
  snapshots = std::move(kept);
}

io::Task<io::IoStatus> ProducerRebuild::remove_useless() {
  for (std::string& path : std::exchange(useless_, {})) {
    auto removed = co_await deps_.files.file_system().remove(std::move(path));
    // With its segment, which went meanwhile.
    if (!removed.has_value() && removed.error() != io::IoError::not_found) co_return removed;
  }
  co_return io::IoStatus{};
}

io::Task<io::IoStatus> ProducerRebuild::load_newest(log::Admission& admission,
                                                    const std::vector<std::unique_ptr<Segment>>& segments, Offset end) {
  io::IoResult<std::vector<io::DirectoryEntry>> listed;
  if (deps_.folder == nullptr) listed = co_await deps_.files.list(directory_);
  if (!listed.has_value()) co_return std::unexpected(listed.error());
  std::vector<Offset> snapshots;
  for (const io::DirectoryEntry& entry : deps_.folder != nullptr ? *deps_.folder : *listed) {
    const auto name = parse_offset_file_name(entry.name);
    if (!name.has_value() || name->suffix != suffix::snapshot) continue;
    if (name->offset <= end) {
      snapshots.push_back(name->offset);
    } else if (!std::ranges::binary_search(segments, name->offset, {}, [](const auto& one) { return one->base; })) {
      // That of a segment stays: recovery may need it, and else replaces it or removes it with the segment.
      useless_.push_back(join_path(directory_, entry.name));
    }
  }
  log::ProducerTable& producers = admission.mutable_producers();
  std::ranges::sort(snapshots);
  leave_out_strays(snapshots, segments);
  std::ranges::reverse(snapshots);
  for (const Offset at : snapshots) {
    const std::string path = join_path(directory_, offset_file_name(at, suffix::snapshot));
    log::SnapshotReader reader(deps_.reactor.expiry_now(), expiration_ms_);
    const io::IoStatus content = co_await read_producer_snapshot(deps_.files, path, reader);
    if (!content.has_value() && content.error() == io::IoError::not_found) continue;  // its segment went meanwhile
    if (!content.has_value()) co_return std::unexpected(content.error());
    if (reader.finish(at, producers).has_value()) {
      snapshot_offset_ = at;
      co_return io::IoStatus{};
    }
    deps_.logger.warn("The producer snapshot {} is damaged; removing it and using an older one", path);
    useless_.push_back(path);
  }
  producers.reset(admission.log_start());
  lacks_remote_producers_ = !segments.empty() && admission.log_start() < segments.front()->base;
  co_return io::IoStatus{};
}

io::Task<io::IoStatus> ProducerRebuild::replay(log::Admission& admission, Segment& segment, Offset end) {
  const Offset covered = admission.producers().end_offset();
  const std::uint64_t from = segment.indexes_loaded() ? segment.offsets.lookup(covered).position : 0;
  SegmentScanner scanner(deps_.reactor, segment.log, from, segment.written);
  const auto visit = [&](const records::RawBatch& batch, const log::BatchFacts& facts) {
    if (facts.last_offset < covered) return true;
    if (facts.base_offset >= end) return false;
    if (facts.last_offset >= end) {
      // No checksum covers a base offset. Who reads here is told; nothing behind it is to be believed.
      deps_.logger.error("{} is damaged: the batch at byte {} extends beyond offset {}", segment.log.path(),
                         scanner.batch_position(), end);
      return false;
    }
    if (batch.is_current()) admission.apply_producers_only(facts);
    return true;
  };
  HW_CO_TRY(co_await scanner.check(framing_only(), visit));
  co_return io::IoStatus{};
}

}  // namespace highwater::engine
