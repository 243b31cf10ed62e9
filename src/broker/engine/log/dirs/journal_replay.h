// Replays the journal of one log directory into its segments, and removes it. Runs before recovery, while no log of the
// directory is open, and may be interrupted and repeated. Rules: docs/dev/formats/journal.md.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "common/foundation/base/log.h"
#include "common/foundation/base/result.h"
#include "common/io/reactor.h"
#include "common/io/task.h"

namespace highwater::engine {

// What happens to a journal that has lost entries. While it is kept, Apache Kafka does not start.
enum class OnLoss : std::uint8_t { remove_journal, keep_journal };

struct JournalLoss {
  std::string folder;  // the path of the log
  std::string reason;
};

struct ReplayReport {
  bool had_journal = false;
  std::size_t logs = 0;
  std::uint64_t bytes = 0;
  // These logs may lack acknowledged records. Each is marked as suspect, or ends below its recovery point.
  std::vector<JournalLoss> losses;
};

// Logs an INFO line if there was a journal, and an ERROR line for each loss. An error names the file; the journal then
// stays. A log whose folder is missing is looked for in `all_roots`, in case somebody has moved it since the crash.
io::Task<Result<ReplayReport>> replay_journal(io::Reactor& reactor, Logger logger, std::string root, OnLoss on_loss,
                                              std::vector<std::string> all_roots = {});

io::Task<bool> has_clean_marker(io::FileSystem& files, std::string root);

enum class Spares : std::uint8_t { keep, remove };

// Durably removes the journal, if there is one. All segments of the directory must be synced. Its files stay as spare
// files (journal_spares.h), unless the volume is almost full.
io::Task<Result<void>> remove_journal(io::FileSystem& files, std::string root, Spares spares = Spares::keep);

}  // namespace highwater::engine
