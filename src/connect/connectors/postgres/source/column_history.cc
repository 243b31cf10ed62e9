#include "connect/connectors/postgres/source/column_history.h"

#include <algorithm>
#include <vector>

namespace highwater::connect::postgres_source {
namespace {

// A number that a column of the table has or had.
struct ColumnPlace {
  const Attribute* attribute = nullptr;  // null if it was dropped
  std::string id = {};                   // empty if it was dropped before it was known
};

std::vector<ColumnPlace> places_of(const Relation& relation, const Attributes& attributes, const cdc::ColumnIds& ids) {
  std::vector<ColumnPlace> places;
  const auto place = [&](std::int64_t number) -> ColumnPlace& {
    places.resize(std::max(places.size(), static_cast<std::size_t>(number)));
    return places[static_cast<std::size_t>(number - 1)];
  };
  for (const cdc::ColumnIds::Column& column : ids.columns())
    if (column.number > 0 && column.number <= INT16_MAX) place(column.number).id = column.id;
  for (const Attribute& attribute : attributes) place(attribute.number).attribute = &attribute;
  std::erase_if(places, [&](const ColumnPlace& one) {
    return one.attribute != nullptr && one.attribute->is_generated &&
           std::ranges::count(relation.columns, one.attribute->column.name, &RelationColumn::name) == 0;
  });
  return places;
}

// Any place is better than none, so that two columns which have swapped their names keep their places.
int likeness(const RelationColumn& column, const ColumnPlace& place) {
  constexpr int any_place = 8, same_name = 3, same_type = 3, first_name = 2;
  const bool had_name = cdc::first_name_of(place.id) == column.name;
  if (place.attribute == nullptr) return any_place + 1 + (had_name ? same_name : 0);
  const RelationColumn& today = place.attribute->column;
  const int by_name = today.name == column.name ? same_name : had_name ? first_name : 0;
  return any_place + by_name + (today.type == column.type ? same_type : 0);
}

// The stream gives no numbers, but has the columns in their order. This chooses the likeliest places in that order.
// Where two are possible, a column was dropped, after which a copy gets the table's rows again.
std::vector<const ColumnPlace*> align(const std::vector<RelationColumn>& columns,
                                      const std::vector<ColumnPlace>& places) {
  std::vector<std::vector<int>> best(columns.size() + 1, std::vector<int>(places.size() + 1));
  const auto if_matched = [&](std::size_t cell, std::size_t at) {
    return likeness(columns[cell], places[at]) + best[cell + 1][at + 1];
  };
  for (std::size_t cell = columns.size(); cell-- > 0;)
    for (std::size_t at = places.size(); at-- > 0;)
      best[cell][at] = std::max({if_matched(cell, at), best[cell][at + 1], best[cell + 1][at]});
  std::vector<const ColumnPlace*> found(columns.size());
  for (std::size_t cell = 0, at = 0; cell < columns.size() && at < places.size();) {
    if (best[cell][at] == if_matched(cell, at)) {
      found[cell++] = &places[at++];
    } else if (best[cell][at] == best[cell][at + 1]) {
      ++at;
    } else {
      ++cell;
    }
  }
  return found;
}

}  // namespace

cdc::OtherIds ColumnHistory::follow(const Relation& table, const Attributes& attributes) {
  if (attributes.empty()) return {};  // it was dropped meanwhile
  Entry& entry = entries_[full_name(table)];
  const bool is_same = std::exchange(entry.table, table.id) == table.id;
  cdc::ColumnIds next = entry.ids;
  if (!is_same) next.forget_numbers();
  std::map<std::int64_t, std::string> names;
  for (const cdc::ColumnIds::Column& column : next.columns()) names[column.number] = column.name;
  next.follow(map_items(attributes, [&](const Attribute& attribute) {
    const std::string& name = attribute.column.name;
    return cdc::ColumnIds::Successor{name, is_same ? names[attribute.number] : name, attribute.number};
  }));
  has_changed_ = has_changed_ || !is_same || next != entry.ids;
  entry.ids = std::move(next);
  return entry.ids.other_ids(map_items(attributes, [](const Attribute& attribute) { return attribute.column.name; }));
}

cdc::OtherIds ColumnHistory::follow_streamed(const Relation& relation, const Attributes& attributes) {
  const Entry* known = find_value(entries_, full_name(relation));
  if (attributes.empty() || (known != nullptr && known->table != relation.id))
    return known == nullptr ? cdc::OtherIds()
                            : known->ids.other_ids(map_items(relation.columns, &RelationColumn::name));
  cdc::OtherIds ids = follow(relation, attributes);  // for the generated columns that the stream lacks
  const std::vector<ColumnPlace> places = places_of(relation, attributes, entries_[full_name(relation)].ids);
  const std::vector<const ColumnPlace*> found = align(relation.columns, places);
  for (std::size_t cell = 0; cell < found.size(); ++cell) {
    const std::string& name = relation.columns[cell].name;
    ids[name] = found[cell] != nullptr && !found[cell]->id.empty() ? found[cell]->id : cdc::unknown_column_id(name);
    if (ids[name] == name) ids.erase(name);
  }
  return ids;
}

void ColumnHistory::forget_numbers() {
  for (auto& [name, entry] : entries_) entry.table = 0;
}

void ColumnHistory::forget(const std::function<bool(const std::string&)>& is_unknown) {
  std::erase_if(entries_, [&](const auto& entry) { return is_unknown(entry.first); });
}

void ColumnHistory::load(const std::string& table, const Json& stored) {
  if (stored.is_array())
    entries_[table] = {static_cast<std::uint32_t>(stored.at(0).as_int().value_or(0)), cdc::ColumnIds(stored.at(1))};
}

Json ColumnHistory::to_json(const std::string& table) const {
  const Entry* entry = find_value(entries_, table);
  return entry == nullptr ? Json() : Json::array({entry->table, entry->ids.to_json()});
}

}  // namespace highwater::connect::postgres_source
