// What the files of a partition's folder show about the last run of its broker. It matters for a folder that has been
// copied or restored, which the files of its log directory do not describe.
#pragma once

#include <string>
#include <string_view>

#include "broker/machines/recovery/evidence.h"
#include "common/foundation/base/uuid.h"
#include "common/io/file.h"
#include "common/io/reactor.h"
#include "common/io/task.h"

namespace highwater::engine {

class ScanMemory;

// Says that the folder no longer depends on the journal of the log directory with that id. Loading the log removes it.
io::NewFile replay_note(const std::string& folder, const Uuid& directory);
// What the folders of a backup have in that file.
inline constexpr std::string_view backup_note_text = "backup\n";

// The replay notes that count.
struct AcceptedNotes {
  Uuid former;   // the directory that had the journal; zero: any but `current`
  Uuid current;  // the folder's directory
  // A backup may be older than the log, so it counts only once the operator has been told of the loss.
  bool includes_backup = false;
};

// Fills in what FolderEvidence::needs_last_run() asks for, and reads the whole last segment for that. It fails only for
// want of file descriptors; otherwise what cannot be read shows nothing.
io::Task<io::IoStatus> read_last_run(io::Reactor& reactor, std::string folder, AcceptedNotes accepted,
                                     recovery::FolderEvidence& evidence, ScanMemory* scans = nullptr);

}  // namespace highwater::engine
