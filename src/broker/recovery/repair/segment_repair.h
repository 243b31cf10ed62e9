// One attempt to repair one segment:
//
//   fetch each range into a patch file -> copy sound bytes and patches into a new file -> check it -> rename it
//
// The damaged file is untouched until the rename. Ranges without a good copy are carried over unchanged. Both temporary
// files end in `.deleted`, so after a crash Highwater and Apache Kafka remove them.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "broker/recovery/repair/patch.h"
#include "broker/recovery/repair/peer_reader.h"
#include "broker/recovery/repair/segment_target.h"

namespace highwater::engine {

struct RepairResult {
  enum class Outcome : std::uint8_t {
    replaced,               // at least one range was repaired
    segment_added,          // an empty one, for missing batches that do not fit into this one
    compacted_differently,  // `sources` have the offsets, but other batches (compacted_repair.h)
    no_good_copy,           // of any range
    postponed,              // the log changed or is busy, or the disk failed or is too full
  };
  Outcome outcome = Outcome::no_good_copy;
  std::string problem;  // why the last range, or the attempt, failed
  std::uint64_t copied_bytes = 0;
  bool has_found_copy = false;   // a peer has sent batches for the damage
  bool has_used_remote = false;  // some are from remote storage
  bool leaves_gap = false;       // offsets that no replica has
  std::vector<PeerReader::Peer> sources;
};

class SegmentRepair {
 public:
  SegmentRepair(io::Reactor& reactor, SegmentTargets& targets, PeerReader& peers, SegmentTarget target);

  io::Task<RepairResult> run(std::vector<DamagedRange> damage);

  // The steps for replacing several segments. The first writes the new file, with whatever `source` has for the range.
  io::Task<bool> prepare_copy(DamagedRange range, PeerReader::Peer source);
  // `version` is that of an open log after its previous segment was installed; it is updated.
  io::Task<bool> install(std::optional<std::uint64_t>& version);
  io::Task<void> remove_files();
  const RepairResult& result() const { return result_; }

 private:
  struct StoredPatch {
    Patch patch;
    std::uint64_t position = 0;  // in the patch file
  };
  // What the peers had for one range, each asked alone.
  struct Survey {
    std::vector<PeerReader::Peer> differing;  // they have other batches; the one with most bytes first
    std::size_t without_copy = 0;             // they report the same damage
    bool has_parts = false;                   // some had the beginning
    std::string problems;
  };

  io::Task<bool> open_patch_file();
  io::Task<void> attempt(std::vector<DamagedRange> damage);
  Patch new_patch(const DamagedRange& range) const;
  io::Task<void> fetch_range(DamagedRange range);
  io::Task<bool> fetch_from_one(DamagedRange range, std::vector<PeerReader::Peer> peers, Survey& survey);
  io::Task<bool> fetch_from_several(DamagedRange range, std::vector<PeerReader::Peer> peers);
  io::Task<Result<void, PeerReader::Problem>> fetch_from(PeerReader::Peer peer, Patch& patch);
  io::Task<bool> fetch_from_remote(DamagedRange range, Survey& survey);
  io::Task<Result<PeerReader::Fetched, PeerReader::Problem>> read_from(PeerReader::Query query);
  void keep(Patch patch);
  io::Task<bool> has_space(std::uint64_t bytes);
  io::Task<void> add_segment(Offset base);
  io::Task<bool> prepare();
  io::Task<bool> write_new_file();
  io::Task<bool> copy(io::File& from, io::File& to, std::uint64_t begin, std::uint64_t end);
  io::Task<bool> check_new_file();
  io::Task<bool> install_in_open_log(std::optional<std::uint64_t>& version);
  io::Task<bool> install_in_refused_log();
  void update_log_state(Partition& partition) const;
  // Each returns false.
  bool postpone(std::string problem);
  bool disk_failed(io::IoError error) { return postpone(io::io_error_text(error)); }
  bool log_changed() { return postpone("the log has changed or is busy"); }
  bool is_postponed() const { return result_.outcome == RepairResult::Outcome::postponed; }

  io::Reactor& reactor_;
  SegmentTargets& targets_;
  PeerReader& peers_;
  SegmentTarget target_;
  std::string patch_path_;
  std::string new_path_;
  std::unique_ptr<io::File> patch_file_;
  bool has_new_file_ = false;
  std::uint64_t new_size_ = 0;
  std::unique_ptr<Segment> new_segment_;  // for an open log
  std::vector<StoredPatch> patches_;
  std::size_t unrepaired_ = 0;
  bool is_copy_ = false;
  RepairResult result_;
};

}  // namespace highwater::engine
