// The file `highwater-replicas` of one log directory: the replicas that were created there, with their topic ids. It
// tells a folder that was lost from one that was never created, also before any checkpoint names the log. Rewritten at
// each start and appended to afterwards, also when a replica is removed. directory_manifest.h has its other lines.
// Format: docs/dev/formats/log-directory.md.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "broker/engine/log/dirs/resume_note.h"
#include "common/foundation/base/ids.h"
#include "common/foundation/base/uuid.h"
#include "common/io/file.h"
#include "common/io/task.h"

namespace highwater::engine {

inline constexpr std::string_view replica_list_name = "highwater-replicas";
// Nothing is appended beyond this size until the next start.
inline constexpr std::size_t replica_list_bytes_max = std::size_t{256} << 20;

// An empty file from before a broker registers until its start has written the list and the checkpoints in all log
// directories.
inline constexpr std::string_view starting_note_name = "highwater-starting";

// The CRC-32C of two checkpoints, as a clean stop has written them.
struct FinalCheckpoints {
  std::uint32_t recovery_points = 0;
  std::uint32_t high_watermarks = 0;
};

using ResumeNotes = std::map<TopicPartition, ResumeNote>;

struct ReplicaList {
  std::optional<BrokerEpoch> broker_epoch;  // of the process that wrote it
  // By topic name and partition. Of several lines for one name, the last counts. A zero id means removed.
  std::map<std::pair<std::string, std::int32_t>, Uuid> topic_ids;
  // Logs with journal entries but no folder here, and new replicas of other log directories.
  std::set<TopicPartition> journaled = {};
  std::optional<FinalCheckpoints> stop = {};  // replica_list_text() leaves it out
  ResumeNotes resume_notes = {};              // also of logs in the broker's other directories

  std::optional<Uuid> find(const std::string& topic, std::int32_t index) const;
  // Leaves the entry of a newer topic with that name.
  void remove(const std::string& topic, std::int32_t index, const Uuid& topic_id);
};

// True also if they differ in one character. Random ids never differ so little, so one of the two is damaged then.
bool is_same_topic(const Uuid& one, const Uuid& other);

std::string replica_list_text(const ReplicaList& list);
std::string replica_list_line(std::string_view topic, std::int32_t index, const Uuid& topic_id);
std::string removed_replica_line(std::string_view topic, std::int32_t index, const Uuid& topic_id);
std::string journaled_replica_line(const TopicPartition& partition);
// Without a value, these two void the earlier line.
std::string resume_line(const TopicPartition& partition, const std::optional<ResumeNote>& note);
std::string stop_line(const std::optional<FinalCheckpoints>& stop);
// Ends the lines of one write.
inline constexpr std::string_view block_checksum_prefix = "checksum ";
std::string block_checksum_line(std::string_view lines);
// Durably, and with a checksum. The file is created if it is missing.
io::Task<io::IoStatus> append_to_replica_list(io::FileSystem& files, std::string root, std::string lines);
// Skips the lines that cannot be read, and ignores the checksums: what is left of the list is still evidence.
ReplicaList parse_replica_list(std::string_view text);

}  // namespace highwater::engine
