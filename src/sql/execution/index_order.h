// How the store of a view keeps its indexes.
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "sql/catalog/index.h"
#include "sql/execution/key_order.h"
#include "sql/execution/stored_columns.h"
#include "sql/execution/topology.h"

namespace highwater::sql {

// Gives an entry of a view's store its key in an index. For one thread.
class IndexKeyReader {
 public:
  // `keys` are the key columns of with_key_of().
  IndexKeyReader(const Source& table, const Columns& keys, const TableView& view);

  // The event is raw if the view has `columns`. Returns null if the entry gives no row, and an empty row if it cannot
  // be decoded.
  const Row* read(const streams::Event& event);

 private:
  std::vector<std::size_t> places_;  // among the readable columns
  std::optional<StoredColumns> columns_;
  streams::Mapper read_all_;
  Row readable_;
  Row key_;
};

// Equal for two versions of a query only if they read the same rows from the same entries.
std::string stored_rows_version(const Plan& plan, const Source& target);
// That of the streams::IndexOrder. `order` is the name of the KeyOrder.
std::string stored_index_name(const TableView& view, const Columns& keys, const std::string& order);
// The view's stores then fill these, and delete any others. It does nothing for a table that can have none.
void set_indexes(const TableView& view, const SourcePtr& table, std::span<const IndexPtr> indexes);

}  // namespace highwater::sql
