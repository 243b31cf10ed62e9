// A gap is a place in a topic at which changes of a table are missing. This file decides which readers it affects.
// Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "serde/cdc/headers.h"

namespace highwater::cdc {

// The causes that readers tell apart. Any other gap of a source has an empty cause.
inline constexpr char unsent_rows_cause[] = "snapshot";  // the source is sending the table's rows, which ends the gap
inline constexpr char skipped_operations_cause[] = "skipped.operations";

struct Gap {
  // A connector names a table, and readers get its topic instead. A final `*` stands for any text.
  std::string table;
  std::string reason = {};  // with the remedy, if there is one
  std::string column = {};  // set if the key and all other columns are right
  std::string cause = {};
  std::int64_t since_ms = 0;
  // No change is missing from these offsets on. Without them, the gap may still grow, so only its source can end it.
  std::optional<PartitionEnds> ends = {};
};
bool operator==(const Gap& first, const Gap& second);

// A reader's copy has no row from before these offsets, because it has applied a truncate event or a whole snapshot.
struct Replacement {
  PartitionEnds ends;
  std::int64_t time_ms = 0;  // only orders it against the gaps of another topic with the same name
};

struct Reader {
  std::string_view topic;
  const std::set<std::string>* columns = nullptr;  // that it uses, in any letter case; null for all
  const Replacement* replacement = nullptr;        // its latest one
};

bool has_gap(const Reader& reader, const Gap& gap);

// The value of a capture status record (docs/dev/formats/connect.md). It omits the reasons, which may quote rows.
std::string gaps_to_text(std::span<const Gap> gaps);
// Also reads the gaps in a `state` record of release 1.4.0. Returns nothing if the text has neither form.
std::optional<std::vector<Gap>> parse_gaps(std::string_view text);

}  // namespace highwater::cdc
