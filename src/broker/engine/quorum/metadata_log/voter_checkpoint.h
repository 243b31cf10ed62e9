// `highwater-voter-checkpoint`: a second record of what a controller has told its peers, with a checksum. It lies
// beside
// `__cluster_metadata-0`, so that a start notices when that directory is missing, cut short or an older copy. Used on
// core 0. Format: docs/dev/formats/metadata-log.md.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/machines/raft/raft.h"
#include "common/io/reactor.h"
#include "common/io/task.h"

namespace highwater::engine {

struct VoterState {
  raft::ElectionState election;
  raft::LogEnd log_end;  // durable, and at least what was acknowledged
  bool has_peers = false;
  bool is_log_lost = false;  // `log_end` is that of the lost log, which has not been copied again yet

  bool operator==(const VoterState&) const = default;
};

class VoterCheckpoint {
 public:
  VoterCheckpoint(io::Reactor& reactor, const std::string& parent_directory);

  // The file counts only for the cluster and directory that it was written for. The error is `not_found` without a
  // file, and `other` if nothing in it is valid; state() is the default then.
  io::Task<io::IoStatus> load(std::string cluster_id, Uuid directory_id);
  // Writes state() unless the file has it. Durable on return if the voter has peers. Calls may overlap.
  io::Task<io::IoStatus> save();

  VoterState& state() { return state_; }
  const std::string& path() const { return path_; }

 private:
  io::Task<io::IoStatus> write(VoterState state);

  io::Reactor& reactor_;
  std::string path_;
  std::uint32_t crc_seed_ = 0;
  VoterState state_;
  std::optional<VoterState> saved_;  // by this process
  std::int64_t sequence_ = 0;
  // The slot that is never overwritten, so that a torn write leaves one. Empty: the file must be created.
  std::optional<std::size_t> stable_slot_;
  std::unique_ptr<io::File> file_;
  bool is_writing_ = false;
  std::vector<io::Promise<io::Done>> waiters_;
};

}  // namespace highwater::engine
