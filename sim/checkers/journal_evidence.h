// Damage to a journal before its newest blocks must not pass for a torn write. The other checkers cannot see that,
// because the other replicas have the records.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "broker/engine/log/storage/files/checkpoint_text.h"
#include "common/io/sim/disk.h"

namespace highwater::sim {

class JournalEvidence {
 public:
  // Before the damage, while the node is down.
  JournalEvidence(io::sim::Disk& disk, std::string root);

  // After the damage: whether the newest block of each core is as it was.
  bool is_detectable() const;
  bool is_replayed() const;
  // Right after the replay: a log that is not marked, and whose recovery point does not cover its entries.
  std::optional<std::string> silent_loss() const;

 private:
  struct Block {
    std::string path;
    std::size_t position = 0;
    std::string bytes;
  };
  void read_core(std::size_t core);

  io::sim::Disk* disk_;
  std::string root_;
  std::vector<Block> newest_;
  engine::OffsetsByName ends_;  // of the live entries
};

}  // namespace highwater::sim
