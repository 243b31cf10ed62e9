#include "broker/engine/log/storage/files/checkpoint_text.h"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "common/foundation/base/text.h"
#include "common/foundation/base/whole_number.h"
#include "common/foundation/crypto/crc32c.h"

namespace highwater::engine {

namespace {

std::string_view take_line(std::string_view& text) {
  const std::size_t end = text.find('\n');
  std::string_view line = text.substr(0, end);
  text.remove_prefix(end == std::string_view::npos ? text.size() : end + 1);
  if (line.ends_with('\r')) line.remove_suffix(1);
  return line;
}

std::string checksum_line(std::string_view text) { return fmt::format("{:08x}\n", crypto::crc32c(as_bytes(text))); }

}  // namespace

CheckpointText::CheckpointText(const OffsetsByName& offsets)
    : next_(offsets.begin()), end_(offsets.end()), text_(fmt::format("0\n{}\n", offsets.size())) {}

bool CheckpointText::add_lines(std::size_t count_max) {
  for (std::size_t count = 0; count < count_max && next_ != end_; ++count, ++next_) {
    const fmt::format_int index(next_->first.second);
    const fmt::format_int offset(next_->second);
    text_.append(next_->first.first).append(1, ' ').append(index.data(), index.size());
    text_.append(1, ' ').append(offset.data(), offset.size()).append(1, '\n');
  }
  return next_ != end_;
}

std::string offset_checkpoint_text(const OffsetsByName& offsets) {
  CheckpointText text(offsets);
  text.add_lines(offsets.size());
  return text.text();
}

Result<OffsetsByName> parse_offset_checkpoint(std::string_view text) {
  if (text.empty()) return OffsetsByName{};  // Apache creates its checkpoints as empty files
  const auto version = whole_number<std::int32_t>(take_line(text));
  if (version != 0) return failure("its first line is not version 0");
  const auto count = whole_number<std::int64_t>(take_line(text));
  if (!count.has_value() || *count < 0) return failure("its second line is not a number of entries");
  OffsetsByName offsets;
  std::int64_t lines = 0;
  while (!text.empty()) {
    const std::string_view line = take_line(text);
    const std::size_t last = line.rfind(' ');
    const std::size_t middle =
        last == std::string_view::npos || last == 0 ? std::string_view::npos : line.rfind(' ', last - 1);
    if (middle == std::string_view::npos || middle == 0) return failure(fmt::format("malformed line '{}'", line));
    const auto index = whole_number<std::int32_t>(line.substr(middle + 1, last - middle - 1));
    const auto offset = whole_number<Offset>(line.substr(last + 1));
    if (!index.has_value() || !offset.has_value()) return failure(fmt::format("malformed line '{}'", line));
    offsets.insert_or_assign(offsets.end(), {std::string(line.substr(0, middle)), *index}, *offset);
    ++lines;
  }
  if (lines != *count) return failure(fmt::format("its header declares {} entries, but it has {}", *count, lines));
  return offsets;
}

std::string protected_checkpoint_text(const OffsetsByName& offsets) {
  const std::string text = offset_checkpoint_text(offsets);
  return text + checksum_line(text);
}

Result<OffsetsByName> parse_protected_checkpoint(std::string_view text) {
  const std::string_view body = text.substr(0, text.size() - std::min(text.size(), checksum_line("").size()));
  if (body.empty() || text.substr(body.size()) != checksum_line(body)) return failure("its checksum is wrong");
  return parse_offset_checkpoint(body);
}

std::string partition_metadata_text(const Uuid& topic_id) {
  return fmt::format("version: 0\ntopic_id: {}", topic_id.to_text());
}

Result<Uuid> parse_partition_metadata(std::string_view text) {
  std::optional<Uuid> id;
  bool version_seen = false;
  while (!text.empty()) {
    const std::string_view line = trimmed(take_line(text));
    if (line.empty()) continue;
    const std::size_t colon = line.find(':');
    if (colon == std::string_view::npos) return failure(fmt::format("malformed line '{}'", line));
    const std::string_view key = trimmed(line.substr(0, colon));
    const std::string_view value = trimmed(line.substr(colon + 1));
    if (key == "version") {
      // Newer ones keep these two keys, as Kafka reads them.
      if (!whole_number<std::uint32_t>(value).has_value())
        return failure(fmt::format("'{}' is not a valid version", value));
      version_seen = true;
    } else if (key == "topic_id") {
      id = Uuid::from_text(value);
      if (!id.has_value() || id->is_zero()) return failure(fmt::format("'{}' is not a valid topic id", value));
    }
  }
  if (!version_seen || !id.has_value()) return failure("version or topic_id is missing");
  return *id;
}

std::string clean_shutdown_text(BrokerEpoch epoch, std::string_view note) {
  if (!note.empty()) return fmt::format(R"({{"version":0,"brokerEpoch":{},"highwater":"{}"}})", epoch, note);
  return fmt::format("{{\"version\":0,\"brokerEpoch\":{}}}", epoch);
}

std::optional<BrokerEpoch> parse_clean_shutdown(std::string_view text) {
  const nlohmann::json json = nlohmann::json::parse(text, nullptr, false);
  if (!json.is_object()) return std::nullopt;
  const auto epoch = json.find("brokerEpoch");
  if (epoch == json.end() || !epoch->is_number_integer()) return std::nullopt;
  return epoch->get<BrokerEpoch>();
}

}  // namespace highwater::engine
