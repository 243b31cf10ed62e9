#include "connect/runtime/storage/offset_store.h"

#include <algorithm>

namespace highwater::connect {

std::string partition_id(const Json& partition) {
  Json sorted = partition;
  std::ranges::sort(sorted.members(), {}, &Json::Member::key);
  return sorted.dump();
}

Result<void> OffsetStore::start() {
  return log_->start(
      [this](std::string_view key, std::optional<std::string_view> value, std::int64_t) { return apply(key, value); });
}

Result<void> OffsetStore::apply(std::string_view key, std::optional<std::string_view> value) {
  const Json parts = Json::parse(key).value_or(Json());
  if (!parts.is_array() || parts.size() != 2 || !parts.at(0).is_string())
    return failure("its key is not [CONNECTOR, PARTITION]");
  Json offset = Json::parse(value.value_or("null")).value_or(Json(false));
  if (!offset.is_null() && !offset.is_object()) return failure("its value is not a JSON object");
  const std::string id = partition_id(parts.at(1));
  const std::lock_guard lock(mutex_);
  auto& entries = connectors_[parts.at(0).text()];
  if (offset.is_null()) {
    entries.erase(id);
    if (entries.empty()) connectors_.erase(parts.at(0).text());
  } else {
    entries[id] = {std::string(key), {parts.at(1), std::move(offset)}};
  }
  return {};
}

Result<SourceOffsets> OffsetStore::read(const std::string& connector, std::string_view id_end) {
  auto offsets = fallback_ != nullptr ? fallback_->read(connector, id_end) : SourceOffsets();
  if (!offsets) return offsets;
  if (const auto current = log_->read_to_end(); !current) return std::unexpected(current.error());
  const std::lock_guard lock(mutex_);
  const auto known = connectors_.find(connector);
  if (known == connectors_.end()) return offsets;
  for (const auto& [id, entry] : known->second)
    if (id.ends_with(id_end)) (*offsets)[id] = entry.offset;
  return offsets;
}

Json OffsetStore::last_read(const std::string& connector, const Json& partition) const {
  const std::lock_guard lock(mutex_);
  const auto known = connectors_.find(connector);
  if (known == connectors_.end()) return {};
  const auto entry = known->second.find(partition_id(partition));
  return entry == known->second.end() ? Json() : entry->second.offset.offset;
}

std::size_t OffsetStore::bytes_of(const std::string& connector) const {
  constexpr std::size_t entry_bytes = 512;
  const std::lock_guard lock(mutex_);
  const auto known = connectors_.find(connector);
  if (known == connectors_.end()) return 0;
  std::size_t bytes = 0;
  for (const auto& [id, entry] : known->second)
    bytes += entry_bytes + 2 * id.size() + entry.offset.offset.dump().size();
  return bytes;
}

std::vector<LogRecord> OffsetStore::records(const std::string& connector, std::span<const SourceOffset> offsets) const {
  const std::lock_guard lock(mutex_);
  const auto known = connectors_.find(connector);
  std::vector<LogRecord> records;
  for (const auto& [partition, offset] : offsets) {
    const std::string id = partition_id(partition);
    const bool is_known = known != connectors_.end() && known->second.contains(id);
    records.push_back({is_known ? known->second.at(id).key : Json::array({connector, partition}).dump(),
                       offset.is_null() ? std::nullopt : std::optional(offset.dump())});
  }
  return records;
}

Result<void> OffsetStore::write(const std::string& connector, std::span<const SourceOffset> offsets) {
  if (offsets.empty()) return {};
  // The fallback comes first: a removed offset must not reappear from there.
  if (fallback_ != nullptr)
    if (auto written = fallback_->write(connector, offsets); !written) return written;
  return log_->write(records(connector, offsets));
}

void OffsetStore::copy_to_fallback(const std::string& connector, std::span<const SourceOffset> offsets) {
  if (fallback_ == nullptr) return;
  for (const LogRecord& record : fallback_->records(connector, offsets)) fallback_->log_->send(record);
}

}  // namespace highwater::connect
