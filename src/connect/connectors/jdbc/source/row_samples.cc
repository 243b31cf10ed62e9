#include "connect/connectors/jdbc/source/row_samples.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/foundation/base/whole_number.h"
#include "common/http/message.h"

namespace highwater::connect::jdbc_source {
namespace {

enum class Likeness : std::uint8_t { missing, same, updated, half_changed, replaced };

// Columns that were added, dropped or changed in their type do not count, unless no other is left.
Likeness compare(const RowSamples::Row& before, std::int64_t id, const RowSamples& now) {
  const auto row = now.rows.find(id);
  if (row == now.rows.end()) return Likeness::missing;
  std::size_t shared = 0;
  std::size_t changed = 0;
  for (const auto& [column, value] : before) {
    const auto found = row->second.find(column);
    if (found == row->second.end()) continue;
    ++shared;
    if (found->second != value) ++changed;
  }
  if (shared == 0 && before.size() > 1) return Likeness::replaced;
  if (changed > 0 && 2 * changed == shared) return Likeness::half_changed;
  return changed == 0 ? Likeness::same : 2 * changed > shared ? Likeness::replaced : Likeness::updated;
}

}  // namespace

RowSamples RowSamples::from_text(std::string_view text) {
  const auto parts = http::split_list(text, ';');
  const auto table_id = parts.empty() ? std::nullopt : whole_number<std::int64_t>(parts[0]);
  if (!table_id || parts.size() > 5) return {};
  RowSamples samples{.table_id = *table_id};
  for (std::size_t part = 1; part < parts.size(); ++part) {
    const auto numbers = http::split_list(parts[part]);
    const auto id = numbers.size() % 2 == 1 ? whole_number<std::int64_t>(numbers[0]) : std::nullopt;
    if (!id) return {};
    Row& row = samples.rows[*id];
    for (std::size_t i = 1; i < numbers.size(); i += 2) {
      const auto column = whole_number<std::uint32_t>(numbers[i]);
      const auto value = whole_number<std::uint32_t>(numbers[i + 1]);
      if (!column || !value) return {};
      row[*column] = *value;
    }
  }
  return samples;
}

std::string RowSamples::to_text() const {
  if (rows.empty()) return {};
  std::string text = std::to_string(table_id);
  for (const auto& [id, row] : rows) {
    text += fmt::format(";{}", id);
    for (const auto& [column, value] : row) text += fmt::format(",{},{}", column, value);
  }
  return text;
}

bool RowSamples::differs_from(const RowSamples& now) const {
  return std::ranges::any_of(rows,
                             [&](const auto& row) { return compare(row.second, row.first, now) != Likeness::same; });
}

std::optional<std::string> RowSamples::evidence_of_refill(const RowSamples& now, std::int64_t first_id) const {
  const bool knows_identity = table_id != 0 && now.table_id != 0;
  if (rows.empty() || now.rows.empty() || (knows_identity && table_id == now.table_id)) return std::nullopt;
  const auto& [lowest, first_row] = *rows.begin();
  const auto& [highest, last_row] = *rows.rbegin();
  const Likeness first = compare(first_row, lowest, now);
  const Likeness last = compare(last_row, highest, now);
  const bool is_any_same = first == Likeness::same || last == Likeness::same;
  if (!is_any_same && now.rows.begin()->first < lowest)
    return fmt::format("its ids restart at {}, below the lowest id seen before", now.rows.begin()->first);
  const bool are_both_new = !is_any_same && first != Likeness::missing;
  if (knows_identity) {
    if (!are_both_new && first != Likeness::replaced && last != Likeness::replaced) return std::nullopt;
    return "the table was recreated or reloaded, with different rows at the same ids";
  }
  // Updates of a table's only row, or of the few rows of a queue, are no evidence.
  if (!are_both_new || lowest > first_id || now.rows.rbegin()->first == lowest) return std::nullopt;
  return "its first and last rows have changed, as if the table had been reloaded (if they were only updated, grant "
         "the PROCESS privilege, which lets the connector distinguish updates from a recreated table)";
}

std::optional<std::string> RowSamples::evidence_of_restore(const RowSamples& now) const {
  if (rows.empty() || compare(rows.rbegin()->second, rows.rbegin()->first, now) < Likeness::half_changed)
    return std::nullopt;
  return fmt::format(
      "the server has restarted and the row with id {} has changed (it is the last row that the connector read, and "
      "its id seems to have been reused)",
      rows.rbegin()->first);
}

std::optional<std::string> RowSamples::evidence_of_low_ids(const RowSamples& now, std::int64_t offset) const {
  const auto after = now.rows.upper_bound(offset);
  if (rows.empty() || after == now.rows.begin()) return std::nullopt;
  if (const std::int64_t last = std::prev(after)->first; last > rows.rbegin()->first)
    return fmt::format("a new row has the id {}, which is not above that offset and would be skipped", last);
  // The newest rows may only have been deleted.
  if (now.rows.contains(rows.rbegin()->first)) return std::nullopt;
  if (now.rows.begin()->first < rows.begin()->first)
    return fmt::format("its ids restart at {}, below the lowest id seen before", now.rows.begin()->first);
  if (compare(rows.begin()->second, rows.begin()->first, now) != Likeness::replaced) return std::nullopt;
  return "its last row (by id) is gone and its first row was replaced, as if the table had been emptied and reloaded";
}

}  // namespace highwater::connect::jdbc_source
