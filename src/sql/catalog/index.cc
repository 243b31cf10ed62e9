#include "sql/catalog/index.h"

#include <fmt/core.h>

#include "sql/syntax/index_clause.h"

namespace highwater::sql {

std::string Index::statement(const std::string& schema) const {
  std::string list;
  for (const std::string& column : columns) list += (list.empty() ? "" : ", ") + quote_identifier(column);
  const std::string relation = schema.empty()
                                   ? quote_identifier(view)
                                   : quote_identifier(schema) + '.' + quote_identifier(view.substr(schema.size() + 1));
  return fmt::format("CREATE {}INDEX {} ON {} {}({});", is_unique ? "UNIQUE " : "", quote_identifier(name), relation,
                     is_hash ? "USING HASH " : "", list);
}

std::string index_name_of(const Statement& create) {
  if (!create.index->name.empty()) return create.index->name;
  std::string name = create.name.substr(create.schema.empty() ? 0 : create.schema.size() + 1);
  for (const ColumnDefinition& column : create.columns) name += '_' + column.name;
  return name + "_IDX";
}

Source with_key_of(const Index& index, const Source& view) {
  Source keyed{.name = view.name, .kind = view.kind};
  const auto add = [&](const Column& column, ColumnRole role) {
    if (keyed.find(column.name) == nullptr) keyed.columns.emplace_back(column).role = role;
  };
  for (const std::string& name : index.columns)
    if (const Column* column = view.find(name)) add(*column, ColumnRole::key);
  for (const Column& column : view.columns_of(RecordPart::key)) add(column, ColumnRole::key);
  for (const Column& column : view.columns) add(column, ColumnRole::value);
  return keyed;
}

}  // namespace highwater::sql
