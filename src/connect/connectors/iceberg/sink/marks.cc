#include "connect/connectors/iceberg/sink/marks.h"

#include <algorithm>
#include <utility>

#include "common/foundation/json/json.h"
#include "connect/connectors/iceberg/sink/options.h"

namespace highwater::connect::iceberg {

Result<Marks> Marks::parse(std::string_view text) {
  const auto json = Json::parse(text);
  if (!json || !json->is_object()) return failure("it is not a JSON object");
  Marks marks;
  for (const auto& [table, mark] : json->members()) {
    const auto next = mark.at(2).as_int();
    if (!next || !check_table_name(table)) return failure("it has an invalid entry");
    marks.raise(table, {mark.at(0).text(), mark.at(1).text(), *next, mark.at(3).as_bool().value_or(false)});
  }
  return marks;
}

std::string Marks::text() const {
  Json json = Json::object();
  for (const auto& [table, mark] : tables) {
    json.add(table, mark.is_former ? Json::array({mark.uuid, mark.property, mark.next, true})
                                   : Json::array({mark.uuid, mark.property, mark.next}));
  }
  return json.dump();
}

void Marks::raise(const std::string& table, TableMark mark) {
  TableMark& known = tables[table];
  if (known.uuid != mark.uuid || known.property != mark.property || known.next < mark.next) known = std::move(mark);
  if (tables.size() > max_tables)
    tables.erase(std::ranges::min_element(tables, {}, [](const auto& entry) { return entry.second.next; }));
}

}  // namespace highwater::connect::iceberg
