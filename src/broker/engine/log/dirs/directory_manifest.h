// The manifest of a log directory: its list of replicas, and in the same file the lines that count only with a valid
// checksum. Earlier releases skip those. Pure. Format: docs/dev/formats/log-directory.md#highwater-replicas.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "broker/engine/log/dirs/closed_log.h"
#include "broker/engine/log/dirs/replica_list.h"
#include "broker/engine/log/storage/files/checkpoint_text.h"

namespace highwater::engine {

// Kafka's checkpoints have no checksum, so the manifest has a copy of those whose damage could delete records.
enum class OffsetCopy : std::uint8_t { log_starts, compacted };

struct OffsetCopies {
  std::optional<OffsetsByName> log_starts = {};
  std::optional<OffsetsByName> compacted = {};
};

using ClosedLogs = std::unordered_map<std::string, ClosedLog>;  // by the name of the folder

// The base offsets of the segments that are known to be damaged, by topic and partition.
using DamagedSegments = std::map<OffsetsByName::key_type, std::vector<Offset>>;

struct DirectoryManifest {
  ReplicaList replicas = {};
  OffsetCopies copies = {};
  ClosedLogs closed = {};
  std::set<std::string> unopened = {};  // the folders that a stop without a marker has not closed
  DamagedSegments damaged = {};
};

// If a checksum is wrong, only `replicas` is filled. A last block without a checksum is an interrupted write, and
// likewise counts only for `replicas`.
DirectoryManifest parse_directory_manifest(std::string_view text);
// One block with its checksum, as a running broker has it: without the lines of a clean stop.
std::string directory_manifest_text(const ReplicaList& replicas, const OffsetCopies& copies,
                                    std::string_view clock = {}, const DamagedSegments& damaged = {});
// The text of the last clock line whose block has a valid checksum, or none. It reads no other line.
std::string clock_of_manifest(std::string_view text);
std::string clock_line(std::string_view clock);

// The lines that replace a copy, and those that turn `before` into `after`.
std::string copy_lines(OffsetCopy copy, const OffsetsByName& offsets);
std::string change_lines(OffsetCopy copy, const OffsetsByName& before, const OffsetsByName& after);
void add_closed_line(std::string& lines, std::string_view topic, std::int32_t index, const ClosedLog& log);
// Replaces the earlier line of that log.
std::string damaged_line(std::string_view topic, std::int32_t index, const std::vector<Offset>& segments);
std::string unopened_line(std::string_view topic, std::int32_t index);

}  // namespace highwater::engine
