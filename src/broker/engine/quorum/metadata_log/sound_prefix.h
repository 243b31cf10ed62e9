// Reads a copy of the metadata log as far as it is sound, without changing it: the newest usable snapshot, and the
// batches that continue it. Behind them, it only notes what can still be read.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/engine/quorum/metadata_log/metadata_batches.h"
#include "common/foundation/base/result.h"
#include "common/io/reactor.h"
#include "common/io/task.h"
#include "common/machines/metadata/image.h"

namespace highwater::engine {

struct SoundMetadata {
  static constexpr std::size_t later_topics_max = 100;

  std::string directory;
  raft::LogEnd end;
  metadata::ImageHandle image;  // at `end`, without an open metadata transaction
  std::optional<SnapshotVoters> voters;
  std::optional<std::string> damage;  // the first that was found; it may lie below the snapshot
  // The highest that any file shows.
  Offset former_end = 0;
  Epoch former_epoch = 0;
  // Of the readable records behind `end`: their number by type, without NoOpRecord, and the topics that they create.
  std::map<std::string_view, std::size_t> later_records;
  std::vector<std::string> later_topics;
};

// A missing directory is an empty log. Fails, naming the file, at a record that is intact but cannot be applied.
io::Task<Result<SoundMetadata>> read_sound_prefix(io::Reactor& reactor, std::string directory);

}  // namespace highwater::engine
