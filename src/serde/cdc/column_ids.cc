#include "serde/cdc/column_ids.h"

#include <algorithm>
#include <iterator>
#include <set>
#include <utility>

namespace highwater::cdc {
namespace {

using UsedIds = std::set<std::string>;

UsedIds ids_in(const std::vector<ColumnIds::Column>& columns) {
  UsedIds ids;
  for (const ColumnIds::Column& column : columns) ids.insert(column.id);
  return ids;
}

std::string unused_id(const std::string& name, const UsedIds& used) {
  std::string id = name;
  for (int count = 2; used.contains(id); ++count) id = name + "#" + std::to_string(count);
  return id;
}

}  // namespace

ColumnIds::ColumnIds(const Json& stored) {
  for (const Json& item : stored.items())
    columns_.push_back({item.at(1).text(), item.at(item.size() > 2 ? 2 : 1).text(), item.at(0).as_int().value_or(0)});
}

ColumnIds ColumnIds::with(const OtherIds& ids) {
  ColumnIds known;
  for (const auto& [name, id] : ids) known.columns_.push_back({name, id});
  return known;
}

Json ColumnIds::to_json() const {
  Json stored = Json::array();
  for (const Column& column : columns_) {
    Json& item = stored.push(Json::array({column.number, column.name}));
    if (column.id != column.name) item.push(column.id);
  }
  return stored;
}

void ColumnIds::follow(std::span<const Successor> present) {
  UsedIds used = ids_in(columns_);
  std::map<std::string, std::string> unclaimed;
  for (const Column& column : columns_)
    if (!column.name.empty()) unclaimed.emplace(column.name, column.id);
  std::vector<Column> next;
  for (const Successor& column : present) {
    const auto former = unclaimed.extract(column.former_name);
    next.push_back({column.name, former ? former.mapped() : unused_id(column.name, used), column.number});
    used.insert(next.back().id);
  }
  std::erase_if(columns_, [&](const Column& old) { return !old.name.empty() && !unclaimed.contains(old.name); });
  for (Column& dropped : columns_) dropped.name.clear();
  if (columns_.size() > max_dropped) columns_.erase(columns_.begin(), columns_.end() - std::ptrdiff_t{max_dropped});
  std::ranges::move(next, std::back_inserter(columns_));
}

void ColumnIds::forget_numbers() {
  for (Column& column : columns_) column.number = 0;
}

std::string ColumnIds::id_of(const std::string& name) const {
  const auto found = std::ranges::find(columns_, name, &Column::name);
  return found != columns_.end() ? found->id : unused_id(name, ids_in(columns_));
}

OtherIds ColumnIds::other_ids(std::span<const std::string> names) const {
  OtherIds ids;
  for (const std::string& name : names)
    if (std::string id = id_of(name); id != name) ids.emplace(name, std::move(id));
  return ids;
}

std::string unknown_column_id(const std::string& name) { return name + "#0"; }

std::string_view first_name_of(std::string_view id) {
  const std::size_t mark = id.find_last_not_of("0123456789");
  return mark != std::string_view::npos && mark + 1 < id.size() && id[mark] == '#' ? id.substr(0, mark) : id;
}

}  // namespace highwater::cdc
