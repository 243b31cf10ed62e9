#include "broker/engine/log/dirs/folder_evidence.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/engine/log/storage/files/checkpoint_text.h"
#include "broker/engine/log/storage/files/file_names.h"
#include "broker/engine/log/storage/files/open_files.h"
#include "broker/engine/log/storage/opening/open_log.h"
#include "broker/engine/log/storage/segments/segment_scanner.h"
#include "broker/machines/log/batch_facts.h"
#include "broker/machines/log/epochs.h"

namespace highwater::engine {

namespace {

constexpr std::size_t note_bytes_max = 4096;

std::string replay_note_text(const Uuid& directory) { return directory.to_text() + "\n"; }

bool accepts(const AcceptedNotes& accepted, std::string_view note) {
  if (note == backup_note_text) return accepted.includes_backup;
  if (accepted.former.is_zero()) return note != replay_note_text(accepted.current);
  return note == replay_note_text(accepted.former);
}

struct ScannedSegment {
  std::optional<Epoch> first_epoch = {};  // of its first batch
  std::optional<Offset> end = {};         // if it consists of sound batches
};

enum class Extent : std::uint8_t { first_batch, whole };

class FolderReader {
 public:
  FolderReader(io::Reactor& reactor, std::string folder, ScanMemory* scans)
      : reactor_(reactor), folder_(std::move(folder)), scans_(scans) {}

  io::Task<io::IoStatus> run(AcceptedNotes accepted, recovery::FolderEvidence& evidence) {
    const auto listed = co_await reactor_.files().list(folder_);
    if (!is_read(listed)) co_return status_;
    const std::vector<Offset> bases = segment_bases(*listed);
    if (bases.empty()) co_return status_;
    co_await read_epochs(std::ranges::min(bases), evidence);
    if (!evidence.is_copied && evidence.ends == recovery::Ends::known) co_return status_;
    // The checkpoints that showed its loss are gone.
    if (std::ranges::find(*listed, refusal_note_name, &io::DirectoryEntry::name) != listed->end()) co_return status_;
    const auto note = co_await reactor_.files().read_file(join_path(folder_, replay_note_name), note_bytes_max);
    evidence.was_replayed = is_read(note) && accepts(accepted, as_text(note->view()));
    const Offset base = std::ranges::max(bases);
    const ScannedSegment last = co_await scan(base, Extent::whole);
    evidence.ends_as_closed = last.end.has_value() && has_closing_files(*listed, base, *last.end);
    co_return status_;
  }

 private:
  template <class T>
  bool is_read(const io::IoResult<T>& result) {
    if (!result.has_value() && result.error() == io::IoError::too_many_files) status_ = std::unexpected(result.error());
    return result.has_value();
  }

  // The first entry begins at the log start, unless the records before it have no epoch.
  io::Task<void> read_epochs(Offset first_base, recovery::FolderEvidence& evidence) {
    const auto text =
        co_await reactor_.files().read_file(join_path(folder_, epoch_checkpoint_name), checkpoint_bytes_max);
    if (!is_read(text)) co_return;
    const auto epochs = log::EpochCache::from_checkpoint_text(as_text(text->view()));
    if (!epochs.has_value() || epochs->entries().empty()) co_return;
    evidence.last_epoch = epochs->latest()->epoch;
    const log::EpochEntry earliest = *epochs->earliest();
    if (!evidence.is_moved || earliest.start_offset <= first_base) co_return;
    const ScannedSegment first = co_await scan(first_base, Extent::first_batch);
    if (first.first_epoch.has_value() && *first.first_epoch <= earliest.epoch)
      evidence.start_by_epochs = earliest.start_offset;
  }

  io::Task<ScannedSegment> scan(Offset base, Extent extent) {
    ScannedSegment found;
    OpenFiles files(reactor_, 1, scans_);
    PooledFile segment(files, join_path(folder_, offset_file_name(base, suffix::log)));
    const auto size = co_await size_of(segment, io::OpenMode::read);
    if (!is_read(size)) co_return found;
    SegmentScanner scanner(reactor_, segment, 0, *size);
    const auto visit = [&](const records::RawBatch& batch, const log::BatchFacts& facts) {
      if (scanner.batch_position() == 0 && batch.is_current() && facts.leader_epoch >= 0)
        found.first_epoch = facts.leader_epoch;
      return extent == Extent::whole;
    };
    const auto valid = co_await scanner.check(offsets_within(base, INT64_MAX - 1), visit);
    if (is_read(valid) && valid->bytes == *size) found.end = valid->end;
    co_return found;
  }

  io::Reactor& reactor_;
  std::string folder_;
  ScanMemory* scans_;
  io::IoStatus status_;
};

}  // namespace

io::NewFile replay_note(const std::string& folder, const Uuid& directory) {
  return {join_path(folder, replay_note_name), Slice::copy_of(as_bytes(replay_note_text(directory)))};
}

io::Task<io::IoStatus> read_last_run(io::Reactor& reactor, std::string folder, AcceptedNotes accepted,
                                     recovery::FolderEvidence& evidence, ScanMemory* scans) {
  FolderReader reader(reactor, std::move(folder), scans);
  auto read = co_await reader.run(accepted, evidence);
  co_return read;
}

}  // namespace highwater::engine
