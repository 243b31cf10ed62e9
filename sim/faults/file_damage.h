// Damage to one file or folder of a node that is down: it is missing, empty, cut short or an older copy, or has a
// flipped bit.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "common/foundation/base/random.h"
#include "common/io/sim/disk.h"

namespace highwater::sim {

using FileCopies = std::map<std::string, std::string>;  // by path

// The files directly in `folder` whose names end so, as paths in order.
std::vector<std::string> files_in(io::sim::Disk& disk, const std::string& folder, std::string_view suffix = {});
// The files of a log's folder and those of the directory above it.
FileCopies copy_files(io::sim::Disk& disk, const std::string& folder);

// Damages the log's folder, a file in it, or a checkpoint or the clean-shutdown marker of its directory. `older` is
// what copy_files gave earlier. Returns what was done.
std::string damage_files(io::sim::Disk& disk, const std::string& folder, const FileCopies& older, Random& random);
// Damages a file of the journal in this log directory; a block of it may also be zeroed or unreadable. Returns what was
// done.
std::string damage_journal(io::sim::Disk& disk, const std::string& root, Random& random);
// Makes one block of a segment unreadable. Returns what was done.
std::string break_segment_block(io::sim::Disk& disk, const std::string& folder, Random& random);

}  // namespace highwater::sim
