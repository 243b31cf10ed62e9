#include "broker/engine/quorum/metadata_log/sound_prefix.h"

#include <fmt/core.h>

#include <algorithm>
#include <memory>
#include <utility>
#include <variant>

#include "broker/engine/log/storage/files/checkpoint_text.h"
#include "broker/engine/log/storage/files/file_names.h"
#include "broker/engine/log/storage/segments/segment_scanner.h"
#include "broker/engine/quorum/metadata_log/damage_check.h"
#include "broker/engine/quorum/metadata_log/metadata_log.h"
#include "broker/engine/quorum/metadata_log/quorum_state_file.h"
#include "common/machines/metadata/loader.h"

namespace highwater::engine {

namespace {

constexpr std::size_t small_file_max = 1 << 20;
constexpr std::size_t open_files_max = 2;

class PrefixReader {
 public:
  PrefixReader(io::Reactor& reactor, std::string directory) : reactor_(reactor), files_(reactor, open_files_max) {
    prefix_.directory = std::move(directory);
  }

  io::Task<Result<SoundMetadata>> run() {
    auto listed = co_await files_.list(prefix_.directory);
    if (!listed.has_value() && listed.error() == io::IoError::not_found) listed.emplace();
    if (!listed.has_value())
      co_return failure(fmt::format("{}: {}", prefix_.directory, io::io_error_text(listed.error())));
    std::vector<SnapshotId> snapshots;  // both ascending, like the names
    const std::vector<Offset> bases = segment_bases(*listed);
    for (const io::DirectoryEntry& entry : *listed)
      if (const auto id = parse_snapshot_file_name(entry.name)) snapshots.push_back(*id);
    Result<void> done = co_await load_newest(std::move(snapshots));
    for (std::size_t i = 0; i < bases.size() && done.has_value(); ++i) done = co_await read_segment(bases[i]);
    if (!done.has_value()) co_return std::unexpected(done.error());
    co_await read_small_files();
    if (!prefix_.damage.has_value())
      prefix_.damage = co_await find_unreadable_file(reactor_.files(), prefix_.directory);
    note_reached(prefix_.end);
    metadata::MetadataDelta settled(std::make_shared<const metadata::MetadataImage>(loader_.settled()));
    prefix_.image = settled.finish(loader_.tail_end());  // which gives it the time of the last batch
    co_return std::move(prefix_);
  }

 private:
  // The offset that the next batch of a segment has, unless damaged batches came before it.
  struct Cursor {
    std::string path;
    Offset next = 0;
    bool is_exact = true;
  };

  std::string path_of(std::string_view name) const { return join_path(prefix_.directory, name); }

  void note_reached(raft::LogEnd end) {
    prefix_.former_end = std::max(prefix_.former_end, end.offset);
    prefix_.former_epoch = std::max(prefix_.former_epoch, end.epoch);
  }

  void note_damage(const std::string& path, std::uint64_t position) {
    if (!prefix_.damage.has_value()) prefix_.damage = fmt::format("{} is damaged at byte {}", path, position);
  }

  io::Task<Result<void>> load_newest(std::vector<SnapshotId> snapshots) {
    for (; !snapshots.empty(); snapshots.pop_back()) {
      const SnapshotId id = snapshots.back();
      note_reached({id.end_offset, id.epoch});
      const std::string path = path_of(snapshot_file_name(id));
      const auto content = co_await files_.read_file(path, snapshot_bytes_max);
      if (!content.has_value() && content.error() != io::IoError::media)
        co_return failure(fmt::format("{}: {}", path, io::io_error_text(content.error())));
      if (!content.has_value()) continue;
      auto snapshot = parse_snapshot(content->view());
      if (!snapshot.has_value()) continue;
      prefix_.voters = std::move(snapshot->voters);
      if (id == bootstrap_snapshot) break;
      prefix_.end = {id.end_offset, id.epoch};
      const auto applied =
          loader_.on_batch(snapshot->records, {id.end_offset - 1, id.epoch, snapshot->last_contained_ms});
      if (applied.has_value()) break;
      co_return failure(fmt::format("{} cannot be applied: {}", path, applied.error().text));
    }
    co_return Result<void>{};
  }

  io::Task<Result<void>> read_segment(Offset base) {
    Cursor cursor{path_of(offset_file_name(base, suffix::log)), base};
    note_reached({base, 0});
    PooledFile file(files_, cursor.path);
    HW_CO_ASSIGN(const std::uint64_t size, io::with_path(cursor.path, co_await size_of(file)));
    SegmentScanner scanner(reactor_, file, 0, size, SegmentScanner::window_bytes, SegmentScanner::Reader::checker);
    Result<void> taken;
    const auto visit = [&](const records::RawBatch& batch) {
      taken = take(batch, scanner.batch_position(), cursor);
      return taken.has_value();
    };
    HW_CO_TRY(io::with_path(cursor.path, co_await scanner.for_each(visit)));
    if (!taken.has_value()) co_return failure(fmt::format("{} cannot be applied: {}", cursor.path, taken.error().text));
    if (scanner.position() < size) note_damage(cursor.path, scanner.position());
    co_return Result<void>{};
  }

  // Offsets are counted, because the checksum does not cover them.
  Result<void> take(const records::RawBatch& raw, std::uint64_t position, Cursor& cursor) {
    if (!raw.is_current() || !has_valid_checksum(raw)) {
      note_damage(cursor.path, position);
      cursor.is_exact = false;
      return {};
    }
    const records::BatchView view = raw.view();
    const bool is_displaced = cursor.is_exact && view.base_offset() != cursor.next;
    const Offset first = cursor.is_exact ? cursor.next : view.base_offset();
    cursor.next += view.last_offset_delta() + 1;
    note_reached({cursor.next, view.is_control() ? view.leader_epoch() : 0});
    if (is_displaced) note_damage(cursor.path, position);
    if (first < prefix_.end.offset) return {};
    auto batch = decode_metadata_batch(view);
    if (is_displaced || !check_batches(raw.bytes, prefix_.end).has_value()) {
      note_damage(cursor.path, position);
      if (batch.has_value()) note_later(batch->records);
      return {};
    }
    if (!batch.has_value()) return std::unexpected(batch.error());
    if (batch->kraft_version.has_value() && !prefix_.voters.has_value()) prefix_.voters.emplace();
    if (batch->kraft_version.has_value()) prefix_.voters->kraft_version = *batch->kraft_version;
    if (batch->voters.has_value() && prefix_.voters.has_value()) prefix_.voters->voters = std::move(*batch->voters);
    return loader_.on_batch(batch->records, batch->end);
  }

  void note_later(const metadata::Records& records) {
    for (const metadata::MetadataRecord& record : records) {
      if (std::holds_alternative<messages::NoOpRecord>(record.value)) continue;
      ++prefix_.later_records[metadata::record_name(record)];
      const auto* topic = std::get_if<messages::TopicRecord>(&record.value);
      if (topic != nullptr && prefix_.later_topics.size() < SoundMetadata::later_topics_max)
        prefix_.later_topics.push_back(topic->name.str());
    }
  }

  io::Task<std::string> text_of(std::string_view name) {
    const auto content = co_await files_.read_file(path_of(name), small_file_max);
    co_return content.has_value() ? std::string(as_text(content->view())) : std::string();
  }

  // A start does without those that cannot be parsed.
  io::Task<void> read_small_files() {
    std::string text = co_await text_of("quorum-state");
    if (const auto election = parse_quorum_state(text)) note_reached({0, election->epoch});
    text = co_await text_of(recovery_point_checkpoint_name);
    for (const auto& [name, offset] : parse_offset_checkpoint(text).value_or(OffsetsByName{}))
      if (name.first == metadata_topic_name) note_reached({offset, 0});
    text = co_await text_of(partition_metadata_name);
    if (parse_partition_metadata(text).value_or(metadata_topic_id) != metadata_topic_id && !prefix_.damage.has_value())
      prefix_.damage = path_of(partition_metadata_name) + " belongs to another topic";
  }

  io::Reactor& reactor_;
  OpenFiles files_;
  metadata::MetadataLoader loader_{std::make_shared<const metadata::MetadataImage>()};
  SoundMetadata prefix_;
};

}  // namespace

io::Task<Result<SoundMetadata>> read_sound_prefix(io::Reactor& reactor, std::string directory) {
  PrefixReader reader(reactor, std::move(directory));
  auto prefix = co_await reader.run();
  co_return prefix;
}

}  // namespace highwater::engine
