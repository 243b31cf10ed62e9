#include "sql/server/scan_text.h"

#include <fmt/core.h>

#include <algorithm>

#include "sql/catalog/index.h"

namespace highwater::sql {
namespace {

std::string ranges_text(const KeyRanges& ranges, const std::string& order) {
  const std::size_t count = ranges.ranges.size();
  return fmt::format("{} range{} of {}{}", count, count == 1 ? "" : "s", order,
                     ranges.limit ? fmt::format(", until it has {} rows", ranges.limit->rows) : "");
}

std::string used_index(const PullPlan& scan, const OrderedKey& key, const Catalog& catalog) {
  for (const IndexPtr& index : catalog.indexes_of(scan.table->name)) {
    const Columns columns = with_key_of(*index, *scan.table).columns_of(RecordPart::key);
    if (std::ranges::equal(columns, key.columns, {}, &Column::name, &Column::name))
      return "the index " + quote_identifier(index->name);
  }
  return "an index";
}

std::string access_text(const PullPlan& scan, const Catalog& catalog) {
  if (scan.keys) return fmt::format("{} key{}", scan.keys->size(), scan.keys->size() == 1 ? "" : "s");
  if (scan.indexed) return ranges_text(scan.indexed->ranges, used_index(scan, *scan.indexed->key, catalog));
  return scan.ranges ? ranges_text(*scan.ranges, "its key") : "all rows";
}

}  // namespace

std::string scans_text(const PullPlans& plans, const Catalog& catalog) {
  std::string text;
  for (const PullPlan& scan : plans.tree.scans)
    text += fmt::format("Read {}: {}\n", quote_identifier(scan.table->name), access_text(scan, catalog));
  return text;
}

}  // namespace highwater::sql
