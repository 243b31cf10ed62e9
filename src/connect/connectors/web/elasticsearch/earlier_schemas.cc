#include "connect/connectors/web/elasticsearch/earlier_schemas.h"

#include <algorithm>
#include <string>
#include <utility>

#include "common/foundation/base/try.h"
#include "serde/cdc/event.h"

namespace highwater::connect::elasticsearch {
namespace {

constexpr std::int64_t sampled_offsets = 100;  // at each end

TaskResult<EarlierSchemas> sample_schemas(TableSinkContext& context, const Record& record) {
  const kafka::Partition partition{std::string(record.origin->topic), record.origin->partition};
  HW_ASSIGN(const auto reader, context.open_reader());
  HW_ASSIGN(const TopicReader::Extent extent, reader->extent(partition.topic));
  const auto index = static_cast<std::size_t>(partition.index);
  if (index >= extent.starts.size()) return EarlierSchemas();
  const std::int64_t start = extent.starts[index], end = std::min(record.origin->offset, extent.ends[index]);
  const std::int64_t middle = std::min(end, start + sampled_offsets);
  EarlierSchemas found{.schemas = {}, .is_expired = start > 0};
  for (auto [next, limit] : {std::pair(start, middle), std::pair(std::max(middle, end - sampled_offsets), end)}) {
    while (next < limit && !context.is_cancelled()) {
      HW_ASSIGN(const TopicReader::Slice slice, reader->read(partition, next, limit, {}));
      next = slice.next;
      for (const Record& old : slice.records) {
        // The sink may have taken the record's row from its event.
        const bool is_wrapped =
            cdc::is_envelope_name(old.value.schema.name()) && old.value.schema.name() != record.value.schema.name();
        const TypedValue row = is_wrapped ? cdc::member_named(old.value, "after") : old.value;
        if (!row.value.is_null() && std::ranges::count(found.schemas, row.schema) == 0)
          found.schemas.push_back(row.schema);
      }
    }
  }
  return found;
}

}  // namespace

TaskResult<EarlierSchemas> read_earlier_schemas(TableSinkContext& context, const Record& record) {
  auto found = sample_schemas(context, record);
  if (found || found.error().is_retriable()) return as_repeatable(std::move(found));
  context.report_warning("Cannot check whether a column has changed its type: " + found.error().text);
  return EarlierSchemas();
}

}  // namespace highwater::connect::elasticsearch
