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

#include "engine/integrity/segment_access.h"
#include "engine/repair/patch.h"
#include "engine/repair/peer_reader.h"
#include "engine/repair/segment_target.h"

namespace highwater::engine {

class SegmentRepair {
 public:
  SegmentRepair(io::Reactor& reactor, SegmentTargets& targets, PeerReader& peers, SegmentTarget target);

  enum class Outcome : std::uint8_t {
    replaced,      // at least one range was repaired
    no_good_copy,  // of any range
    postponed,     // the log changed or is busy, or the disk failed
  };
  io::Task<Outcome> run(std::vector<DamagedRange> damage);

  // Why the last range, or the attempt, failed.
  const std::string& problem() const { return problem_; }
  std::uint64_t copied_bytes() const;

 private:
  struct StoredPatch {
    Patch patch;
    std::uint64_t position = 0;  // in the patch file
  };

  io::Task<Outcome> attempt(std::vector<DamagedRange> damage);
  io::Task<void> fetch_range(DamagedRange range);
  io::Task<Result<void>> fetch_from(PeerReader::Peer peer, Patch& patch, std::uint64_t position);
  io::Task<bool> close_segment();
  io::Task<bool> write_new_file();
  io::Task<bool> copy(io::File& from, std::uint64_t begin, std::uint64_t end);
  io::Task<bool> check_new_file(Segment* indexed);
  io::Task<bool> install_in_open_log();
  io::Task<bool> install_in_refused_log();
  void update_log_state(Partition& partition) const;
  // Each returns false and sets problem_.
  bool disk_failed(io::IoError error);
  bool log_changed();

  io::Reactor& reactor_;
  SegmentTargets& targets_;
  PeerReader& peers_;
  SegmentTarget target_;
  std::string patch_path_;
  std::string new_path_;
  std::unique_ptr<io::File> patch_file_;
  std::unique_ptr<io::File> new_file_;
  std::uint64_t new_size_ = 0;
  std::vector<StoredPatch> patches_;
  std::size_t unrepaired_ = 0;
  bool has_disk_failed_ = false;
  std::string problem_;
};

}  // namespace highwater::engine
