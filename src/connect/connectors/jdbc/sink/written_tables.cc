#include "connect/connectors/jdbc/sink/written_tables.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <utility>

#include "common/foundation/base/try.h"
#include "common/foundation/crypto/crc32c.h"
#include "common/http/message.h"

namespace highwater::connect::jdbc_sink {
namespace {

constexpr std::string_view tables_mark = "tables=";

std::string digest_of_table(const std::string& table) { return fmt::format("{:08x}", crypto::crc32c(as_bytes(table))); }

}  // namespace

TaskResult<WrittenTables::Digests> WrittenTables::stored(const kafka::Partition& partition) {
  HW_ASSIGN(const SinkMark found, context_.stored_mark(partition));
  Digests digests;
  if (!found.text.starts_with(tables_mark)) return digests;
  for (const std::string_view digest : http::split_list(std::string_view(found.text).substr(tables_mark.size())))
    digests.emplace(digest);
  return digests;
}

TaskResult<> WrittenTables::add(const Record& record, const std::string& table) {
  const kafka::Partition partition{std::string(record.origin->topic), record.origin->partition};
  auto own = digests_.find(partition);
  if (own == digests_.end()) {
    HW_ASSIGN(Digests earlier, stored(partition));
    own = digests_.emplace(partition, std::move(earlier)).first;
  }
  const std::string& digest = *written_.insert(digest_of_table(table)).first;
  if (own->second.size() < max_tables) own->second.insert(digest);
  return {};
}

TaskResult<bool> WrittenTables::contains(const Record& record, const std::string& table) {
  const std::string digest = digest_of_table(table);
  if (written_.contains(digest)) return true;
  const std::string topic(record.origin->topic);
  HW_ASSIGN(const std::int32_t count, context_.partition_count(topic));
  for (std::int32_t index = 0; index < count; ++index) {
    HW_ASSIGN(const Digests digests, stored({topic, index}));
    if (digests.contains(digest)) return true;
  }
  return false;
}

std::string WrittenTables::mark(const kafka::Partition& partition) const {
  const auto own = digests_.find(partition);
  return own == digests_.end() ? "" : fmt::format("{}{}", tables_mark, fmt::join(own->second, ","));
}

}  // namespace highwater::connect::jdbc_sink
