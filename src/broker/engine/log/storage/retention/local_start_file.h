// The file that records the local start of a tiered log (docs/dev/formats/log.md). Without it, segments that local
// retention has removed could not be told from lost ones.
//
// The file's name ends in `.deleted`. Apache Kafka and older versions therefore remove it before they change the log.
#pragma once

#include <optional>
#include <string_view>

#include "broker/engine/log/storage/log_state.h"

namespace highwater::engine {

inline constexpr std::string_view local_start_name = "local-start.deleted";

struct LocalStart {
  Offset log_start = 0;  // the log's start is at least this
  Offset local_start = 0;
  log::EpochCache epochs = {};  // of the offsets between the two
};

Slice encode_local_start(const LocalStart& content);
// Nothing if the bytes are damaged.
std::optional<LocalStart> decode_local_start(ByteView file);

// The file for the log as it is now; the caller writes it.
io::NewFile local_start_file(LogState& state);
io::Task<io::IoStatus> save_local_start(LogState& state);
// The same if the log is ready, for a task that nobody waits for.
io::Task<void> record_local_start(LogState& state);
io::Task<io::IoStatus> remove_local_start_file(LogState& state);

}  // namespace highwater::engine
