#include "checkers/sound_copy.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/protocol/records/batch_scan.h"

namespace highwater::sim {

std::optional<std::string> flaw_of_copy(std::string_view log, const CopyRules& rules) {
  Offset next = rules.start;
  records::BatchScanner scanner(as_bytes(log));
  while (const auto batch = scanner.next()) {
    if (!batch->has_header()) return fmt::format("the batch after offset {} has no header", next);
    const records::BatchView view = batch->view();
    if (next == rules.start && view.last_offset() < rules.start) continue;
    if (!view.crc_ok()) return fmt::format("the batch at offset {} has a wrong checksum", view.base_offset());
    const Offset first = std::max(view.base_offset(), rules.start);
    if (first < next || (first > next && !rules.is_compacted))
      return fmt::format("offset {} follows where {} should", first, next);
    next = view.last_offset() + 1;
  }
  if (scanner.end() != records::ScanEnd::clean) return fmt::format("the batch at offset {} is broken", next);
  if (next < rules.end) return fmt::format("it ends at offset {}, before {}", next, rules.end);
  return std::nullopt;
}

}  // namespace highwater::sim
