// Finds the entries to replay in the two files of one core, and tells damage from a torn write. No I/O.
#pragma once

#include <array>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "broker/engine/log/journal/journal_format.h"
#include "common/foundation/base/result.h"
#include "common/foundation/base/slice.h"

namespace highwater::engine {

struct JournalFile {
  std::string path;
  Slice content;  // empty if the file is missing
};

struct LiveEntry {
  JournalEntry entry;
  Slice batches;  // empty if they are damaged
};

struct JournalScan {
  // The entries of a log are for one segment, in rising positions that do not overlap. No list is empty.
  std::map<TopicPartition, std::vector<LiveEntry>> logs;
  // Set if entries are lost and nothing tells whose they were.
  std::optional<std::string> unknown_loss;
  bool keeps_end_file = false;  // by its headers; an earlier release does not
};

// `end` is from the core's end file. Fails only for a later version of the format.
Result<JournalScan> scan_journal(const std::array<JournalFile, 2>& files, std::optional<JournalEnd> end = std::nullopt);

}  // namespace highwater::engine
