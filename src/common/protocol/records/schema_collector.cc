#include "common/protocol/records/schema_collector.h"

#include <fmt/core.h>

#include <algorithm>
#include <tuple>
#include <utility>

namespace highwater::records {

bool SchemaCollector::add_other(const SchemaUse& use) {
  if (use.id.kind == SchemaId::Kind::null_field) return true;
  if (use.id.kind == SchemaId::Kind::missing) {
    reason_ = fmt::format("its {} has no schema id", name_of(use.field));
    return false;
  }
  if (const auto refused = std::ranges::find(terms_.refused, use, &RefusedSchema::use);
      refused != terms_.refused.end()) {
    reason_ = refused->reason;
    return false;
  }
  const auto order = [](const SchemaUse& one) { return std::tuple(one.id.low, one.id.high, one.id.kind, one.field); };
  const auto place = std::ranges::lower_bound(uses_, order(use), {}, order);
  if (place == uses_.end() || *place != use) {
    if (uses_.size() == batch_schemas_max) {
      reason_ = fmt::format("its batch has more than {} different schema ids", batch_schemas_max);
      return false;
    }
    uses_.insert(place, use);
  }
  last_[static_cast<std::size_t>(use.field)] = use.id;
  return true;
}

std::vector<SchemaUse> SchemaCollector::take() { return std::move(uses_); }

}  // namespace highwater::records
