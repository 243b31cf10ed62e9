#include "connect/connectors/iceberg/table/key_columns.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"
#include "connect/api/lists.h"

namespace highwater::connect::iceberg {
namespace {

Result<void> check_not_null(const Field& column, const Value& value) {
  if (value.is_null()) return failure(fmt::format("the id column {} is null or missing", printable(column.name)));
  for (std::size_t index = 0; index < column.children.size(); ++index)
    HW_TRY(check_not_null(column.children[index], value[index]));
  return {};
}

}  // namespace

Result<KeyColumns> KeyColumns::create(const Field& root, std::span<const std::string> names,
                                      const RowOptions& options) {
  KeyColumns key;
  for (const std::string& name : names) {
    const Field* column = find_field(root, name);
    if (column == nullptr && options.ignores_case) {
      const auto index = NameIndex(root, options).find(name);
      if (index) column = &root.children[*index];
    }
    if (column == nullptr) return failure("it lacks the id column " + printable(name));
    if (!column->is_primitive() || column->kind == Kind::float32 || column->kind == Kind::float64) {
      return failure(fmt::format("its id column {} has the type {}, which cannot identify a row in Iceberg",
                                 printable(name), column->type_name()));
    }
    if (std::ranges::count(key.ids_, column->id) == 0) key.ids_.push_back(column->id);
  }
  std::ranges::sort(key.ids_);
  key.select(root, key.root_, key.selections_);
  return key;
}

void KeyColumns::select(const Field& from, Field& to, std::vector<Selection>& selections) const {
  for (std::size_t index = 0; index < from.children.size(); ++index) {
    Field column = from.children[index];
    column.children.clear();
    column.write_default = {};
    Selection selection{.index = index};
    if (column.kind == Kind::structure) select(from.children[index], column, selection.children);
    if (selection.children.empty() && !std::ranges::binary_search(ids_, column.id)) continue;
    to.children.push_back(std::move(column));
    selections.push_back(std::move(selection));
  }
}

Value KeyColumns::project(const Value& row, const std::vector<Selection>& selections) {
  Value projected = Value::container(serde::Type::structure, selections.size());
  const std::span<Value> slots = projected.mutable_items();
  for (std::size_t index = 0; index < selections.size(); ++index) {
    const Selection& selection = selections[index];
    slots[index] = row[selection.index];
    if (!selection.children.empty() && !slots[index].is_null())
      slots[index] = project(row[selection.index], selection.children);
  }
  return projected;
}

Result<Value> KeyColumns::key_of(const Value& row) const {
  Value key = project(row, selections_);
  HW_TRY(check_key(key));
  return key;
}

Result<void> KeyColumns::check_key(const Value& key) const { return check_not_null(root_, key); }

std::vector<std::size_t> KeyColumns::top_level_columns() const { return map_items(selections_, &Selection::index); }

std::vector<std::string> identifier_names(const TableSchema& schema) {
  std::vector<std::string> names;
  for (const std::int32_t id : schema.identifier_ids) {
    std::string& name = names.emplace_back();
    const Field* column = &schema.root;
    for (const std::size_t index : path_to(schema.root, id)) {
      column = &column->children[index];
      name += (name.empty() ? "" : ".") + column->name;
    }
  }
  return names;
}

}  // namespace highwater::connect::iceberg
