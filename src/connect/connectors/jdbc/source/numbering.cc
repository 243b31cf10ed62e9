#include "connect/connectors/jdbc/source/numbering.h"

#include <fmt/core.h>

#include "common/foundation/base/whole_number.h"
#include "common/http/message.h"

namespace highwater::connect::jdbc_source {
namespace {

// VACUUM FULL replaces only the table's file, and ALTER SEQUENCE only the sequence's. A new type replaces both.
bool is_replaced(const IdStorage& before, const IdStorage& now) {
  return before.sequence_file != 0 && now.sequence_file != 0 && now.sequence_file != before.sequence_file &&
         now.table_file != before.table_file && now.type == before.type;
}

}  // namespace

IdStorage IdStorage::from_text(const std::string& text) {
  const auto parts = http::split_list(text);
  if (parts.size() != 3) return {};
  return {whole_number<std::int64_t>(parts[0]).value_or(0), whole_number<std::int64_t>(parts[1]).value_or(0),
          std::string(parts[2])};
}

std::string IdStorage::to_text() const { return fmt::format("{},{},{}", table_file, sequence_file, type); }

Result<void> Numbering::follow(const IdRange& ids, std::optional<std::int64_t> offset) {
  // A sequence that has always been behind is not in use: the writers choose the ids.
  if (offset && ids.issued && *ids.issued < *offset && (*ids.issued >= ids.highest || ids.issued < issued_))
    return failure(fmt::format("its sequence is at {}, below that offset", *ids.issued));
  if (offset && ids.lowest <= *offset && is_replaced(storage_, ids.storage))
    return failure(
        fmt::format("the table and its sequence are new (recreated or reset), with ids from {}", ids.lowest));
  storage_ = ids.storage;
  issued_ = ids.issued;
  return {};
}

}  // namespace highwater::connect::jdbc_source
