// Opens the files of one log: cleans up what a crash left, loads segments and checkpoints, recovers what was not
// flushed. Rules of Kafka's LogLoader, and one that is stricter: only a torn write is cut. A log that is damaged, or
// ends before an offset that it is known to have reached, is not opened, and the message says where.
//
// What recovery found valid is synced before the log opens, since after a killed process it may be in the page cache
// only. A segment with offsets that its index cannot hold is split, and then the log is loaded again.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "engine/log/storage/log_store.h"
#include "engine/log/storage/tiered_log.h"

namespace highwater::engine {

class LogLoader {
 public:
  LogLoader(LogStore& store, OpenPlan plan) : store_(store), plan_(plan) {}

  io::Task<Result<OpenReport, OpenFailure>> open();

 private:
  io::Task<Result<OpenReport>> load();
  io::Task<io::IoStatus> make_directory();
  io::Task<Result<void>> make_new();
  io::Task<Result<void>> clean_up(std::vector<io::DirectoryEntry> entries);
  io::Task<Result<void>> finish_swaps(std::vector<std::string> swaps, std::vector<std::string> others);
  io::Task<Result<void>> open_segments(std::vector<Offset> bases);
  io::Task<Result<void>> load_start();
  void choose_start(std::optional<Offset> by_epochs);
  io::Task<Result<void>> restore_first_segment(std::optional<Offset> by_epochs);
  io::Task<Result<Offset>> restart_above_end(Offset log_start, Offset end);
  io::Task<Result<void>> load_epochs();
  io::Task<Result<void>> read_epochs(std::size_t number);
  io::Task<void> fit_epochs(Offset start, Offset end);
  io::Task<Result<void>> load_aborted(std::size_t segments);
  io::Task<Result<void>> rebuild_aborted(std::size_t number);
  io::Task<Result<Offset>> load_cleanly();
  io::Task<Result<void>> remove(std::string path);
  io::Task<Result<bool>> indexes_fit(Segment& segment);
  io::Task<Result<std::optional<log::BatchFacts>>> first_batch(Segment& segment, std::uint64_t position, Offset offset);
  io::Task<Result<void>> read_to_end(Segment& segment, Offset& end);

  // log_recovery.cc
  io::Task<Result<Offset>> recover();
  // Why a batch cannot be what stands at `end` of this log; null when it can.
  static const char* damage_of(const records::RawBatch& batch, const Segment& segment, Offset end);
  // The same, but only for the batch itself, wherever it stands in the log.
  static const char* damage_of_bytes(const records::RawBatch& batch);
  static void note_aborted(Segment& segment, const log::Admission::Applied& applied);
  // Where the valid part of the segment ends; the log's end moves along.
  io::Task<Result<std::uint64_t>> recover_segment(Segment& segment);
  // Both fail unless the log may be cut, or go on, at its current end.
  io::Task<Result<void>> check_invalid_rest(Segment& segment, std::uint64_t position, const char* why, Offset end);
  Result<void> check_segment_end(const Segment& segment);
  bool has_gap_after(const Segment& segment) const;
  bool has_records_after(const Segment& segment) const;
  io::Task<Result<void>> write_again(Segment& segment);
  io::Task<Result<void>> cut_at(std::size_t segment, std::uint64_t position);
  io::Task<Result<Offset>> drop_empty_segments(Offset end);

  // log_loader_tiered.cc
  io::Task<Result<void>> load_local_start(std::vector<Offset>& bases);
  // Returns the log start offset, and leaves the local start in plan_.log_start.
  Offset separate_starts();
  io::Task<Result<void>> remove_uploaded();

  // segment_extents.cc
  io::Task<void> find_shortened();

  // log_split.cc
  struct Piece {
    Offset base = 0;
    std::uint64_t position = 0;  // where it begins in the file of the segment
  };
  bool is_overlong() const { return pieces_.size() > 1; }
  io::Task<Result<void>> find_overlong();
  io::Task<Result<Offset>> last_offset_of(Segment& segment);
  io::Task<Result<std::vector<Piece>>> plan_pieces(Segment& segment, Offset limit);
  io::Task<Result<void>> split();
  io::Task<Result<void>> write_pieces(Segment& segment, const std::vector<Piece>& pieces);
  io::Task<Result<void>> copy_piece(Segment& segment, std::uint64_t from, std::uint64_t end, std::string path);

  static constexpr std::size_t index_file_bytes_max = std::size_t{128} << 20;

  Failure broken(const std::string& path, io::IoError error);
  Failure damaged(std::string text);
  Failure damaged(const Segment& segment, Offset end, std::string text);
  bool finds_losses() const;
  // Whether a write is synced before its records count as committed, and before the next segment is begun.
  bool syncs_each_write() const { return store_.settings_.durability == configs::Durability::fsync; }
  // Everything below it was on the disk.
  Offset synced_offset() const;
  bool is_compacted() const { return plan_.was_compacted || store_.settings_.cleanup_compact; }
  // Whether records are missing when a log ends at `end`: everything below the recovery point was on the disk.
  bool lost_below_recovery_point(Offset end) const;
  bool lost_below_synced_offset(Offset end) const;
  // `segment` is null for a log without any.
  Failure ends_too_early(const Segment* segment, Offset end);

  LogStore& store_;
  OpenPlan plan_;
  OpenReport report_;
  std::optional<LocalStart> local_start_;  // from its file
  bool epochs_are_new_ = false;
  std::vector<Piece> pieces_;               // of a segment that must be split before the log can be loaded
  std::vector<std::string> first_orphans_;  // indexes below the first segment whose `.log` was not being deleted
  // The closed segments of a compacted log that a power cut may have shortened. Their gaps cannot show that.
  std::set<Offset> shortened_;
  // Of the last failure.
  OpenFailure::Cause cause_ = OpenFailure::Cause::doubt;
  std::optional<Offset> damaged_segment_;
  Offset known_end_ = 0;
};

}  // namespace highwater::engine
