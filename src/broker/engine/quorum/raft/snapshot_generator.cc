#include "broker/engine/quorum/raft/snapshot_generator.h"

#include <fmt/core.h>

#include <optional>
#include <utility>

#include "common/foundation/base/planted.h"

namespace highwater::engine {

namespace {

constexpr Duration clean_interval = Duration::from_ms(60'000);  // as in Kafka
constexpr Duration replacement_interval = Duration::from_seconds(10);

}  // namespace

SnapshotGenerator::SnapshotGenerator(Deps deps, const metadata::SnapshotLimits& limits)
    : reactor_(deps.reactor),
      status_(deps.status),
      metadata_log_(deps.metadata_log),
      images_(deps.images),
      driver_(deps.driver),
      log_(std::move(deps.log)),
      limits_(limits),
      schedule_(limits_, reactor_.now()),
      work_(reactor_.ready()),
      timer_(reactor_.ready()) {}

void SnapshotGenerator::snapshot_if_due() {
  if (writing_snapshot_ || !status_.running()) return;
  const metadata::ImageHandle& image = images_.image();
  const auto newest = metadata_log_.snapshots().newest();
  if (image->offset() < 0 || (newest.has_value() && newest->end_offset > image->offset())) return;
  // After a fault of the disk the image may be ahead of the log, from which the voters are known.
  if (image->offset() >= metadata_log_.next_offset()) return;
  if (const auto why = schedule_.due(reactor_.now())) begin_snapshot(*why);
}

void SnapshotGenerator::replace_damaged(const std::string& why) {
  if (writing_snapshot_ || !status_.running() || images_.image()->offset() < 0) return;
  if (reactor_.now() < next_replacement_) return;
  next_replacement_ = reactor_.now() + replacement_interval;
  log_.error("{}; other nodes get a new snapshot instead of the damaged data. Check the disk", why);
  begin_snapshot("a file of the metadata log is damaged");
}

void SnapshotGenerator::begin_snapshot(std::string_view why) {
  const metadata::ImageHandle& image = images_.image();
  log_.info("Creating new KRaft snapshot file snapshot {:020}-{:010} because {}.", image->offset() + 1, image->epoch(),
            why);
  writing_snapshot_ = true;
  schedule_.begin(reactor_.now());
  work_.spawn(write_snapshot(image));
}

io::Task<void> SnapshotGenerator::write_snapshot(metadata::ImageHandle image) {
  const Offset end = HW_PLANTED("snapshot_claims_too_much") ? metadata_log_.next_offset() : image->offset() + 1;
  SnapshotFiles::Content content{{end, image->epoch()}, image, std::nullopt};
  if (image->kraft_version() > 0)
    content.voters = SnapshotVoters{image->kraft_version(), driver_.raft().voters_at(end)};
  auto written = co_await metadata_log_.snapshots().write(std::move(content));
  writing_snapshot_ = false;
  if (written.has_value()) {
    log_.info("Successfully wrote snapshot {:020}-{:010}, {} bytes", image->offset() + 1, image->epoch(), *written);
  } else {
    // The log still has all records, so this only slows down the next start.
    schedule_.postpone(reactor_.now());
    log_.error("The metadata snapshot was not created: {}", written.error().text);
  }
}

io::Task<void> SnapshotGenerator::run_cleaner() {
  while (status_.running()) {
    work_.spawn(clean());
    co_await reactor_.sleep_until(reactor_.now() + clean_interval);
  }
}

// Segments are deleted first. A crash in between leaves snapshots below the log start, which recovery removes.
io::Task<void> SnapshotGenerator::clean() {
  while (status_.running() && metadata_log_.store().ready()) {
    const auto why =
        metadata::why_delete_oldest(metadata_log_.snapshots().facts(), metadata_log_.store().segments().size_bytes(),
                                    limits_, reactor_.expiry_now());
    if (!why.has_value()) co_return;
    const SnapshotId oldest = metadata_log_.snapshots().all()[0].id;
    const SnapshotId next = metadata_log_.snapshots().all()[1].id;
    log_.info("Marking snapshot OffsetAndEpoch(offset={}, epoch={}) for deletion because {}", oldest.end_offset,
              oldest.epoch, *why);
    auto advanced = co_await metadata_log_.store().advance_start(next.end_offset);
    if (!advanced.has_value()) co_return;
    metadata_log_.set_preceding_epoch(next.epoch);
    co_await metadata_log_.snapshots().forget_before(next);
  }
}

}  // namespace highwater::engine
