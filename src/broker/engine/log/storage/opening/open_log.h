// The plan and the results of LogStore::open(), which recovers a log after a crash. machines/recovery decides what is
// sound.
#pragma once

#include <cstdint>
#include <optional>
#include <span>

#include "broker/machines/recovery/verdict.h"
#include "common/foundation/base/ids.h"
#include "common/foundation/base/result.h"
#include "common/io/file.h"
#include "common/io/task.h"

namespace highwater::engine {

using OpenPlan = recovery::OpenPlan;

// A clean stop may leave a log up to this size bare: without indexes, snapshot and epochs. Reading it whole costs less
// than reading those.
inline constexpr std::uint64_t bare_log_bytes_max = 64 << 10;

struct OpenReport {
  std::uint64_t truncated_bytes = 0;  // above the recovery point
  std::uint32_t recovered_segments = 0;
  bool has_suspect_marker = false;
  recovery::Cause marked_for = recovery::Cause::none;  // set if this opening has written the marker
};

// Doubt: the disk failed to do what it was asked, which other logs there may meet too. Damage: it gave what cannot be
// this log's, which concerns this log alone. Want of space or of descriptors says nothing about the log: another
// LogStore may open it later.
struct OpenFailure : Failure {
  enum class Cause : std::uint8_t { doubt, damage, no_room };
  Cause cause = Cause::doubt;
  // The base offset of the segment that is damaged, or on which an operation has failed.
  std::optional<Offset> segment = {};
  // For damage: an offset that the log has once reached, and the cause of the verdict.
  Offset known_end = 0;
  recovery::Cause refused_for = recovery::Cause::none;
  bool is_in_any_segment = false;  // the operation has read several of them
};

// Whether a folder has what a clean stop writes for a log that ends at `end`, in the segment `base`.
bool has_closing_files(std::span<const io::DirectoryEntry> folder, Offset base, Offset end);

}  // namespace highwater::engine
