// The small text files of a log directory, as text; reading and writing files is elsewhere.
//   offset checkpoints   "0\n<count>\n<topic> <partition> <offset>\n..."   OffsetCheckpointFile
//   partition.metadata   "version: 0\ntopic_id: <22 characters>"          PartitionMetadataFile
//   .kafka_cleanshutdown {"version":0,"brokerEpoch":N}                    CleanShutdownFileHandler
//   protected checkpoint an offset checkpoint and a last line with its CRC-32C
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "common/foundation/base/ids.h"
#include "common/foundation/base/result.h"
#include "common/foundation/base/uuid.h"

namespace highwater::engine {

inline constexpr std::string_view recovery_point_checkpoint_name = "recovery-point-offset-checkpoint";
inline constexpr std::string_view high_watermark_checkpoint_name = "replication-offset-checkpoint";
inline constexpr std::string_view log_start_checkpoint_name = "log-start-offset-checkpoint";
inline constexpr std::string_view protected_starts_name = "highwater-log-starts";
inline constexpr std::string_view compacted_checkpoint_name = "cleaner-offset-checkpoint";
inline constexpr std::string_view protected_compacted_name = "highwater-cleaner-offsets";
inline constexpr std::string_view clean_shutdown_name = ".kafka_cleanshutdown";
inline constexpr std::size_t checkpoint_bytes_max = std::size_t{256} << 20;

// By topic name and partition; names, because that is what the file holds.
using OffsetsByName = std::map<std::pair<std::string, std::int32_t>, Offset>;

// Makes the text of an offset checkpoint in steps. `offsets` must not change meanwhile.
class CheckpointText {
 public:
  explicit CheckpointText(const OffsetsByName& offsets);
  // Returns whether entries are left.
  bool add_lines(std::size_t count_max);
  const std::string& text() const { return text_; }

 private:
  OffsetsByName::const_iterator next_;
  OffsetsByName::const_iterator end_;
  std::string text_;
};

std::string offset_checkpoint_text(const OffsetsByName& offsets);
Result<OffsetsByName> parse_offset_checkpoint(std::string_view text);
std::string protected_checkpoint_text(const OffsetsByName& offsets);
Result<OffsetsByName> parse_protected_checkpoint(std::string_view text);

std::string partition_metadata_text(const Uuid& topic_id);
Result<Uuid> parse_partition_metadata(std::string_view text);

// Apache Kafka ignores the `note`, which needs no escaping.
std::string clean_shutdown_text(BrokerEpoch epoch, std::string_view note = {});
// Nothing when the text is not what we or Kafka write: the stop was clean all the same, only the epoch is unknown.
std::optional<BrokerEpoch> parse_clean_shutdown(std::string_view text);

}  // namespace highwater::engine
