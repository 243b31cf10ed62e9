#include "broker/engine/quorum/metadata_log/metadata_loss.h"

#include <fmt/core.h>

#include <algorithm>
#include <memory>
#include <utility>
#include <variant>
#include <vector>

#include "broker/engine/quorum/metadata_log/metadata_log.h"
#include "common/machines/metadata/loader.h"

namespace highwater::engine {

namespace {

// The gap is a multiple of this, and exceeds the known loss by at least half of it: other nodes may have had more.
// Controllers that keep different parts of the log thus make snapshots with different names.
constexpr Offset gap_unit = 1'000'000;
constexpr std::int64_t producer_ids_per_record = 1'000;
constexpr Offset epoch_max = INT32_MAX - gap_unit;

// Brokers and clients remember numbers that the lost records gave out. Each is raised by the most that `gap` records
// could have raised it: a leader epoch that fell would corrupt logs, and a producer id that was given twice would make
// new records look like duplicates.
Result<void> skip_lost_numbers(metadata::Records& records, const metadata::MetadataImage& image, Offset gap) {
  std::erase_if(records, [](const metadata::MetadataRecord& record) {
    return std::holds_alternative<messages::ProducerIdsRecord>(record.value);
  });
  for (metadata::MetadataRecord& record : records) {
    // The ISRs may be outdated. No start is clean after this epoch, so the controller compares the replicas' logs.
    if (auto* broker = std::get_if<messages::RegisterBrokerRecord>(&record.value)) broker->broker_epoch = 0;
    auto* partition = std::get_if<messages::PartitionRecord>(&record.value);
    if (partition == nullptr) continue;
    if (std::max(partition->leader_epoch, partition->partition_epoch) > epoch_max - gap)
      return failure(fmt::format("the leader and partition epochs in the metadata cannot be raised by {}", gap));
    partition->leader_epoch += static_cast<Epoch>(gap);
    partition->partition_epoch += static_cast<std::int32_t>(gap);
  }
  messages::ProducerIdsRecord ids;
  ids.broker_id = no_node;
  ids.broker_epoch = -1;
  ids.next_producer_id = std::max<std::int64_t>(image.producer_ids().next, 0) + gap * producer_ids_per_record;
  records.push_back({std::move(ids), 0});
  return {};
}

std::unexpected<Failure> broken(const std::string& path, io::IoError error) {
  return failure(fmt::format("{}: {}", path, io::io_error_text(error)));
}

}  // namespace

MetadataLoss::MetadataLoss(io::Reactor& reactor, Options options)
    : reactor_(reactor),
      options_(std::move(options)),
      directory_(join_path(options_.parent_directory, partition_directory_name(metadata_topic_name, 0))),
      checkpoint_(reactor, options_.parent_directory) {}

void MetadataLoss::consider(SoundMetadata copy) {
  former_ = {std::max(former_.offset, copy.former_end), std::max(former_.epoch, copy.former_epoch)};
  if (best_.image == nullptr || !best_.end.covers(copy.end)) best_ = std::move(copy);
}

io::Task<Result<MetadataLoss::Finding>> MetadataLoss::examine() {
  const auto loaded = co_await checkpoint_.load(options_.cluster_id, options_.directory_id);
  const io::IoError error = loaded.has_value() ? io::IoError::not_found : loaded.error();
  if (error != io::IoError::not_found && error != io::IoError::other && error != io::IoError::media)
    co_return broken(checkpoint_.path(), error);
  auto own = co_await read_sound_prefix(reactor_, directory_);
  if (!own.has_value()) co_return std::unexpected(own.error());
  VoterState& voter = checkpoint_.state();
  if (!loaded.has_value())
    voter.has_peers = own->voters.has_value() ? own->voters->voters.size() > 1 : options_.has_static_peers;
  former_.epoch = voter.election.epoch;
  if (voter.log_end != raft::unknown_log_end) former_.offset = voter.log_end.offset;
  consider(std::move(*own));
  const bool is_damaged =
      best_.damage.has_value() || best_.end.offset < former_.offset || !best_.end.covers(voter.log_end);
  if (!is_damaged && !voter.is_log_lost) co_return Finding::sound;
  // Its snapshot would replace the sound logs of a working quorum.
  if (voter.has_peers && !voter.is_log_lost) co_return Finding::repairable;
  const auto read = co_await read_other_copies();
  if (!read.has_value()) co_return std::unexpected(read.error());
  co_return Finding::lost;
}

io::Task<Result<void>> MetadataLoss::read_other_copies() {
  const auto entries = co_await reactor_.files().list(options_.parent_directory);
  if (!entries.has_value()) co_return broken(options_.parent_directory, entries.error());
  const std::string own_name = partition_directory_name(metadata_topic_name, 0);
  std::vector<std::string> paths;
  for (const io::DirectoryEntry& entry : *entries)
    if (entry.is_directory && set_aside_name(entry.name) == own_name && !is_deleted_directory(entry.name))
      paths.push_back(join_path(options_.parent_directory, entry.name));
  if (options_.other_copy.has_value()) paths.push_back(*options_.other_copy);
  for (const std::string& path : paths) {
    auto copy = co_await read_sound_prefix(reactor_, path);
    if (!copy.has_value()) co_return std::unexpected(copy.error());
    if (path == options_.other_copy && copy->end.offset == 0)
      co_return failure(fmt::format("{} has no intact part of a metadata log", path));
    consider(std::move(*copy));
  }
  co_return Result<void>{};
}

std::string MetadataLoss::retired_path(Retired as) {
  const Uuid unique = Uuid::from_halves(reactor_.random().next(), reactor_.random().next());
  return join_path(options_.parent_directory, retired_directory_name(metadata_topic_name, 0, unique, as));
}

io::Task<Result<void>> MetadataLoss::write_directory(std::string path, SnapshotId id, Offset gap) {
  metadata::Records records = metadata::image_records(*best_.image);
  metadata::MetadataLoader loader(std::make_shared<const metadata::MetadataImage>());
  auto done = skip_lost_numbers(records, *best_.image, gap);
  if (done.has_value()) done = loader.on_batch(records, {id.end_offset - 1, id.epoch, best_.image->timestamp_ms()});
  if (!done.has_value())
    co_return failure(fmt::format("{} cannot be continued: {}", best_.directory, done.error().text));
  const auto made = co_await reactor_.files().make_directories(path);
  if (!made.has_value()) co_return broken(path, made.error());
  SnapshotFiles snapshots(reactor_, path, Logger(silent_log_sink(), "accept-loss"));
  SnapshotFiles::Content content{id, std::make_shared<const metadata::MetadataImage>(loader.tail()), best_.voters};
  const auto written = co_await snapshots.write(std::move(content));
  if (written.has_value()) co_return Result<void>{};
  (void)co_await reactor_.files().remove(path);
  co_return std::unexpected(written.error());
}

io::Task<Result<MetadataLoss::Accepted>> MetadataLoss::accept() {
  if (best_.image->metadata_version() == 0)
    co_return failure(fmt::format(
        "No metadata is left in {}; nothing was changed. Specify a backup or another node's copy with --from",
        directory_));
  const Offset lost = former_.offset - best_.end.offset;
  if (lost > epoch_max || former_.epoch > epoch_max)
    co_return failure(
        fmt::format("The metadata log in {} cannot accept new records after offset {} and epoch {}, because the epoch "
                    "or the number of lost offsets exceeds the supported maximum; nothing was changed",
                    best_.directory, former_.offset, former_.epoch));
  const Offset gap = ((lost + gap_unit / 2) / gap_unit + 1) * gap_unit;
  auto accepted = co_await replace_directory(best_.end.offset + gap, gap);
  co_return accepted;
}

io::Task<Result<MetadataLoss::Accepted>> MetadataLoss::accept_older_copy() {
  return replace_directory(best_.end.offset, gap_unit);
}

io::Task<Result<MetadataLoss::Accepted>> MetadataLoss::replace_directory(Offset end_offset, Offset gap) {
  const std::string fresh = retired_path(Retired::deleted);
  const SnapshotId id{end_offset, former_.epoch};
  const auto written = co_await write_directory(fresh, id, gap);
  if (!written.has_value()) co_return std::unexpected(written.error());

  // Before the renames, so that a start between them finds the log damaged and not new. It has voted in no later epoch.
  const raft::LogEnd end{end_offset, former_.epoch};
  VoterState& voter = checkpoint_.state();
  voter = {{former_.epoch + 1, no_node, std::nullopt}, end, voter.has_peers, false};
  io::IoStatus done = co_await checkpoint_.save();
  if (!done.has_value()) co_return broken(checkpoint_.path(), done.error());
  io::FileSystem& files = reactor_.files();
  const std::string stray = retired_path(Retired::stray);
  done = co_await files.rename(directory_, stray);
  if (done.has_value() || done.error() == io::IoError::not_found) done = co_await files.rename(fresh, directory_);
  if (done.has_value()) done = co_await files.sync_directory(options_.parent_directory);
  if (!done.has_value()) co_return broken(directory_, done.error());
  co_return Accepted{end.offset, best_.directory == directory_ ? stray : best_.directory};
}

}  // namespace highwater::engine
