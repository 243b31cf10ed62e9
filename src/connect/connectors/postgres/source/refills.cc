#include "connect/connectors/postgres/source/refills.h"

#include <algorithm>
#include <utility>

namespace highwater::connect::postgres_source {
namespace {

constexpr Milliseconds longest_refill_wait{60'000};
// Each offset has the keys that wait, so they are handed over long before the maximum.
constexpr std::size_t handed_over_bytes = 8 << 10;

std::vector<std::string> texts_of_array(const Json& array) { return map_items(array.items(), &Json::text); }

// Null if neither row has the value.
const Cell* sent_cell(const Change& change, std::size_t cell) {
  if ((*change.after)[cell].kind != Cell::Kind::unchanged) return &(*change.after)[cell];
  const bool is_in_old_row = change.before != nullptr && (*change.before)[cell].kind == Cell::Kind::text;
  return is_in_old_row ? &(*change.before)[cell] : nullptr;
}

}  // namespace

Refills::Refills(const Json& offset) {
  const Json stored = Json::parse(offset["refills"].text()).value_or(Json());
  for (const Json& item : stored.items()) {
    if (item.at(1).items().empty()) add(item.at(0).text(), {}, {});
    for (const Json& key : item.at(2).items()) add(item.at(0).text(), texts_of_array(item.at(1)), texts_of_array(key));
  }
}

void Refills::add_to(Json& offset) const {
  if (tables_.empty()) return;
  Json stored = Json::array();
  for (const auto& [table, rows] : tables_) {
    Json keys = json_array(rows.keys, [](const std::vector<std::string>& key) { return json_array(key); });
    stored.push(Json::array({table, json_array(rows.columns), std::move(keys)}));
  }
  offset.add("refills", stored.dump());
}

void Refills::on_update(const Table& table, const Change& change, Time now) {
  const capture::Table& events = table.events();
  const auto is_missing = [&](const capture::Column& column) {
    return column.mask.is_null() && sent_cell(change, column.cell) == nullptr;
  };
  if (!lag_ || events.key_columns().empty() || std::ranges::none_of(events.value_columns(), is_missing)) return;
  const std::optional<Milliseconds> lag = lag_(events.topic());
  if (!lag) return;
  due_ = std::min(tables_.empty() ? Time::max() : due_, now + std::min(longest_refill_wait, *lag / 2));
  std::vector<std::string> columns, key;
  for (const capture::Column& column : events.key_columns()) {
    const Cell* const cell = sent_cell(change, column.cell);
    if (cell == nullptr || cell->kind != Cell::Kind::text) return add(table.full_name(), {}, {});
    columns.push_back(column.name);
    key.emplace_back(cell->text);
  }
  add(table.full_name(), columns, std::move(key));
}

void Refills::add(const std::string& table, const std::vector<std::string>& columns, std::vector<std::string> key) {
  Rows& rows = tables_.try_emplace(table, Rows{columns}).first->second;
  if (rows.columns != columns || bytes_ > max_bytes) rows = {};
  if (rows.columns.empty()) return;
  std::size_t bytes = 0;
  for (const std::string& text : key) bytes += text.size() + 4;
  if (rows.keys.insert(std::move(key)).second) bytes_ += bytes;
}

void Refills::hand_over(capture::SnapshotMachine& machine, Time now) {
  if (tables_.empty() || (now < due_ && bytes_ < handed_over_bytes) || !machine.queue().has_room()) return;
  for (auto& [table, rows] : std::exchange(tables_, {})) {
    do {
      capture::KeyList keys{rows.columns};
      while (!rows.keys.empty() && keys.values.size() < capture::KeyList::max_keys)
        keys.values.push_back(std::move(rows.keys.extract(rows.keys.begin()).value()));
      machine.refill(table, std::move(keys));
    } while (!rows.keys.empty());
  }
  bytes_ = 0;
}

}  // namespace highwater::connect::postgres_source
