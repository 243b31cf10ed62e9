// The driver behind LogStore::open(): finishes what a crash interrupted, reads the start of the log and then its
// unflushed segments, and carries out the verdict of machines/recovery on each. Kafka: LogLoader.
//
// What recovery found valid is synced before the log opens, since after a killed process it may be in the page cache
// only. A segment with offsets that its index cannot hold is split, and then the log is loaded again.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "broker/engine/log/storage/commit/log_committer.h"
#include "broker/engine/log/storage/commit/log_roll.h"
#include "broker/engine/log/storage/compaction/log_replace.h"
#include "broker/engine/log/storage/files/epoch_checkpoint.h"
#include "broker/engine/log/storage/log_state.h"
#include "broker/engine/log/storage/log_truncate.h"
#include "broker/engine/log/storage/opening/open_log.h"
#include "broker/engine/log/storage/retention/tiered_log.h"
#include "broker/engine/log/storage/segments/segment_scanner.h"
#include "broker/machines/recovery/verdict.h"

namespace highwater::engine {

template <class T>
using Loaded = Result<T, OpenFailure>;

class LogLoader {
 public:
  struct Deps {
    LogState& state;
    LogCommitter& committer;
    LogRoller& roller;
    LogReader& reader;
    TimeLookup& times;
    LogTruncation& truncation;
    RetiredSegments& retired;
    SegmentReplacer& replacer;
    SegmentExtents& extents;
  };
  LogLoader(Deps deps, OpenPlan plan);

  io::Task<Loaded<OpenReport>> open();

 private:
  io::Task<Loaded<OpenReport>> load();
  io::Task<OpenFailure> refuse_bad_block(OpenFailure failure);
  io::Task<io::IoStatus> make_directory();
  io::Task<Loaded<void>> make_new();
  io::Task<Loaded<void>> open_segments(std::vector<Offset> bases);
  io::Task<Loaded<void>> load_start();
  io::Task<Loaded<void>> create_first_segment(Offset base);
  io::Task<Loaded<void>> remove_orphans();
  io::Task<Loaded<Offset>> restart_above_end(Offset log_start, Offset end);
  io::Task<Loaded<void>> load_epochs();
  io::Task<Loaded<void>> read_epochs(std::size_t number);
  io::Task<void> fit_epochs(Offset start, Offset end);
  io::Task<Loaded<void>> load_aborted(std::size_t segments);
  io::Task<Loaded<void>> rebuild_aborted(std::size_t number);
  io::Task<Loaded<void>> remove(std::string path);
  io::Task<Loaded<void>> sync_folder();
  // SegmentScanner::check() from `position` on.
  io::Task<Loaded<ValidPrefix>> check(Segment& segment, std::uint64_t position, BatchRules rules,
                                      SegmentScanner::Visitor visit);

  // log_loader_leftovers.cc
  io::Task<Loaded<void>> clean_up(const std::vector<io::DirectoryEntry>& entries);
  io::Task<Loaded<void>> finish_swaps(std::vector<std::string> swaps, std::vector<std::string> others);

  // log_loader_closed.cc
  io::Task<Loaded<Offset>> load_cleanly();
  io::Task<Loaded<void>> refuse_foreign(Segment& active);
  io::Task<Loaded<bool>> indexes_fit(Segment& segment);
  io::Task<Loaded<std::optional<log::BatchFacts>>> first_batch(Segment& segment, std::uint64_t position, Offset offset);
  io::Task<Loaded<void>> read_to_end(Segment& segment, recovery::SegmentEvidence& found);

  // log_verdict.cc. Carries out the actions in order, and fails if the log is refused. `segment` is the one in the
  // evidence, if any.
  io::Task<Loaded<void>> carry_out(const recovery::Verdict& verdict, Segment* segment);
  io::Task<Loaded<void>> perform(recovery::Action action, const recovery::Verdict& verdict, Segment* segment,
                                 std::string reason);

  io::Task<Loaded<void>> set_aside(Segment& segment, const recovery::Verdict& verdict);
  io::Task<Loaded<void>> set_aside_rest(Segment& segment);
  std::string set_aside_path(Offset from) const;

  // log_recovery.cc
  io::Task<Loaded<Offset>> recover();
  io::Task<Loaded<Offset>> load_bare();
  static void note_aborted(Segment& segment, const log::Admission::Applied& applied);
  // Changes no file. The indexes, the producers and the log's end move along.
  io::Task<Loaded<recovery::SegmentEvidence>> scan_segment(Segment& segment);
  io::Task<Loaded<bool>> may_be_torn(Segment& segment, recovery::SegmentEvidence found);
  io::Task<Loaded<void>> persist(Segment& segment);
  io::Task<Loaded<void>> write_again(Segment& segment);
  io::Task<Loaded<void>> make_writable(Segment& segment);
  io::Task<Loaded<void>> cut_at(Segment& segment, std::uint64_t position);
  io::Task<Loaded<Offset>> drop_empty_segments(Offset end);

  // log_loader_tiered.cc
  io::Task<Loaded<void>> load_local_start(std::vector<Offset>& bases);
  io::Task<Loaded<void>> remove_uploaded();

  // segment_extents.cc
  io::Task<void> find_shortened();

  // log_split.cc
  struct Piece {
    Offset base = 0;
    std::uint64_t position = 0;           // where it begins in the file of the segment
    std::vector<std::string> paths = {};  // of its files, once they are written
  };
  bool is_overlong() const { return pieces_.size() > 1; }
  io::Task<Loaded<void>> find_overlong();
  io::Task<Loaded<Offset>> last_offset_of(Segment& segment);
  io::Task<Loaded<std::vector<Piece>>> plan_pieces(Segment& segment, Offset limit);
  io::Task<Loaded<void>> split();
  io::Task<Loaded<void>> write_pieces(Segment& segment, std::vector<Piece>& pieces);

  static constexpr std::size_t index_file_bytes_max = std::size_t{128} << 20;

  static OpenFailure broken(const std::string& path, io::IoError error);
  static OpenFailure broken(const Segment& segment, io::IoError error);
  OpenFailure broken_in_any_segment(io::IoError error) const;
  const OpenPlan& plan() const { return evidence_.plan; }
  bool is_listed(std::string_view name) const;
  // Whether its closing files say what the log holds. Otherwise the segments are read.
  bool uses_closing_files() const;
  bool must_reload() const { return is_overlong() || cut_end_.has_value(); }

  LogState& state_;
  LogCommitter& committer_;
  LogRoller& roller_;
  LogReader& reader_;
  TimeLookup& times_;
  LogTruncation& truncation_;
  RetiredSegments& retired_;
  SegmentReplacer& replacer_;
  SegmentExtents& extents_;
  // Has `start` or `segment` only while that verdict is carried out. From load_start() on, the plan's log start is the
  // local start.
  recovery::LogEvidence evidence_;
  OpenReport report_;
  std::vector<io::DirectoryEntry> folder_;  // as clean_up() has left it
  bool is_folder_changed_ = false;          // since it was listed
  std::optional<LocalStart> local_start_;   // from its file
  std::string time_index_note_;             // likewise; empty without one
  bool epochs_are_new_ = false;
  std::set<Offset> deleted_logs_;           // the segments whose `.log` was being deleted
  std::optional<Offset> cut_end_;           // the store still holds a batch that was cut there
  std::vector<Piece> pieces_;               // of a segment that must be split before the log can be loaded
  std::vector<std::string> first_orphans_;  // indexes below the first segment whose `.log` was not being deleted
  // The closed segments of a compacted log that a power cut may have shortened. Their gaps cannot show that.
  std::set<Offset> shortened_;
  // Of the segment that is being recovered, unless it is the first. persist() writes it.
  std::optional<log::PackedProducers> start_snapshot_;
};

}  // namespace highwater::engine
