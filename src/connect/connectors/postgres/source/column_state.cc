#include "connect/connectors/postgres/source/column_state.h"

#include <fmt/core.h>

#include <algorithm>
#include <set>
#include <string_view>
#include <utility>
#include <vector>

#include "common/foundation/base/try.h"
#include "common/foundation/crypto/crc32c.h"
#include "common/http/message.h"

namespace highwater::connect::postgres_source {
namespace {

constexpr std::string_view hex_digits = "0123456789abcdef";
constexpr std::string_view dropped_digits = "ghijklmnopqrstuv";
constexpr std::size_t form_width = 4;
constexpr std::string_view no_form = "----";

std::string form_hash(const std::string& form) {
  return fmt::format("{:04x}", crypto::crc32c(as_bytes(form)) & 0xffffU);
}

std::string with_first_digit(std::string name, std::string_view from, std::string_view to) {
  if (const std::size_t digit = from.find(name.front()); digit != std::string_view::npos) name.front() = to[digit];
  return name;
}

bool has_same_columns(const std::string& keys, const std::string& next_keys) {
  const auto number_of = [](std::string_view column) { return column.substr(0, column.find('=') + 1); };
  return std::ranges::equal(http::split_list(keys), http::split_list(next_keys), {}, number_of, number_of);
}

// A key that gets another integer type is taken to keep its values, as in the usual change to bigint.
bool has_converted_key(const std::string& keys, const std::string& next_keys) {
  const auto type_of = [](std::string_view column) { return column.substr(column.find(':') + 1); };
  const auto is_integer = [](std::string_view type) { return type == "20" || type == "21" || type == "23"; };
  const auto before = http::split_list(keys);
  const auto after = http::split_list(next_keys);
  for (std::size_t i = 0; i < before.size() && before.size() == after.size(); ++i) {
    const std::string_view from = type_of(before[i]);
    const std::string_view to = type_of(after[i]);
    if (before[i] != after[i] && (from == to || !is_integer(from) || !is_integer(to))) return true;
  }
  return false;
}

}  // namespace

// A change of type that keeps the file keeps the values; one with USING does not, even to the same type.
ColumnChange advance_columns(ColumnState& state, ColumnState next) {
  if (next.xmin_hash == 0) return ColumnChange::none;
  constexpr std::string_view dropped_name = ColumnState::dropped_name;
  constexpr std::size_t width = dropped_name.size();
  if (state.keys == unknown_keys) state.keys = next.keys;
  const bool has_other_key = !has_same_columns(state.keys, next.keys);
  if (state.xmin_hash == next.xmin_hash) {
    next.names = std::move(state.names);
    const std::string old_labels = std::exchange(state, std::move(next)).labels;
    if (has_other_key) return ColumnChange::key;
    return state.labels.starts_with(old_labels) ? ColumnChange::none : ColumnChange::values;
  }
  const bool is_rewritten = state.files != next.files;
  bool is_changed = is_rewritten || next.last_filled > state.names.size() / width;
  bool has_lost_column = false;
  bool has_unseen_column = false;  // its events may pass for those of a later one
  std::set<std::string> earlier;
  for (std::size_t at = 0; at < next.names.size(); at += width) {
    const std::string name = next.names.substr(at, width);
    if (at + width > state.names.size()) {
      is_changed = is_changed || (name != dropped_name && (has_unseen_column || earlier.contains(name)));
      has_unseen_column = has_unseen_column || name == dropped_name;
      continue;
    }
    const std::string& old =
        *earlier.insert(with_first_digit(state.names.substr(at, width), dropped_digits, hex_digits)).first;
    is_changed = is_changed || (name != dropped_name && name != old);
    if (name != dropped_name) continue;
    has_lost_column = has_lost_column || hex_digits.contains(state.names[at]);
    next.names.replace(at, width, with_first_digit(old, hex_digits, dropped_digits));
  }
  const ColumnState old = std::exchange(state, std::move(next));
  if (old.xmin_hash == 0) return ColumnChange::none;
  if (has_other_key || (is_rewritten && has_converted_key(old.keys, state.keys))) return ColumnChange::key;
  if (is_changed) return ColumnChange::values;
  return has_lost_column ? ColumnChange::dropped_column : ColumnChange::definition;
}

std::string read_forms(const capture::Table& events, const Attributes& attributes) {
  std::string forms = form_hash(capture::form_of_key(events.key_schema()));
  const std::span<const capture::Column> columns = events.value_columns();
  for (const Attribute& attribute : attributes) {
    const auto column = std::ranges::find(columns, attribute.column.name, &capture::Column::name);
    if (column == columns.end()) continue;
    forms.resize(static_cast<std::size_t>(attribute.number) * form_width, no_form.front());
    forms += form_hash(capture::form_of(column->field.schema));
  }
  return forms;
}

ColumnChange compare_forms(std::string_view earlier, std::string_view present) {
  for (std::size_t at = 0; at < std::min(earlier.size(), present.size()); at += form_width) {
    const std::string_view before = earlier.substr(at, form_width), after = present.substr(at, form_width);
    if (before != after && before != no_form && after != no_form)
      return at == 0 ? ColumnChange::key : ColumnChange::values;
  }
  return ColumnChange::none;
}

TaskResult<std::map<std::uint32_t, ColumnState>> read_column_states(postgres::Connection& connection,
                                                                    std::span<const CapturedTable> tables) {
  std::vector<std::uint32_t> ids;
  for (const CapturedTable& table : tables)
    for (const std::uint32_t id : table.ids()) ids.push_back(id);
  HW_ASSIGN(auto states, postgres_catalog::read_column_digests(connection, ids));
  for (const CapturedTable& table : tables)
    for (const std::uint32_t partition : table.partitions) states[table.relation.id].files += states[partition].files;
  return states;
}

}  // namespace highwater::connect::postgres_source
