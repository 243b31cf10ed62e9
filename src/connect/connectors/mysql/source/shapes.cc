#include "connect/connectors/mysql/source/shapes.h"

#include <utility>
#include <vector>

namespace highwater::connect::mysql_source {

void Shapes::update(Schemas& schemas, const Position& position) {
  if (shapes_ && history_head_ == schemas.history_head() && tables_made_ == schemas.tables_made()) return;
  std::map<std::string, std::shared_ptr<const Table>> tables;
  std::map<std::string, std::shared_ptr<const TableShape>> shapes;
  for (const TableId& id : schemas.captured_tables()) {
    // An error fails the task once the table has a change.
    const auto table = schemas.table(id, position);
    if (!table) continue;
    const std::string name = id.to_string();
    tables[name] = *table;
    if (tables_[name] == *table) {
      shapes[name] = shapes_->at(name);
      continue;
    }
    std::vector<Record> truncate;
    (*table)->append_truncate({}, truncate);
    shapes[name] = (*table)->events().shape(id.database, id.table, std::move(truncate.front()));
  }
  schemas.disconnect();
  history_head_ = schemas.history_head();
  tables_made_ = schemas.tables_made();
  tables_ = std::move(tables);
  if (!shapes_ || *shapes_ != shapes) shapes_ = std::make_shared<TableShapes::element_type>(std::move(shapes));
}

}  // namespace highwater::connect::mysql_source
