#include "common/machines/configs/restore_keys.h"

#include <fmt/core.h>

#include <algorithm>
#include <cstddef>
#include <string>

#include "common/foundation/base/whole_number.h"
#include "common/machines/configs/values.h"

namespace highwater::configs {
namespace {

constexpr std::size_t restore_value_max = INT16_MAX;  // as for every setting

std::string restored_log_key(std::int32_t partition, std::size_t part) {
  return fmt::format("{}.{}.{}", restore_key, partition, part);
}

std::string_view take_word(std::string_view& text, char separator = ' ') {
  const std::string_view word = text.substr(0, text.find(separator));
  text.remove_prefix(std::min(word.size() + 1, text.size()));
  return word;
}

// -1 unless it is in [0, max].
std::int64_t take_number(std::string_view& text, std::int64_t max, char separator = ' ') {
  const std::int64_t number = whole_number<std::int64_t>(take_word(text, separator)).value_or(-1);
  return number < 0 || number > max ? -1 : number;
}

}  // namespace

void add_restored_topic(const RestoredTopic& topic, ConfigMap& settings) {
  settings[std::string(restore_key)] = fmt::format("{} {} {} {}", topic.original.to_text(), topic.plan_checksum,
                                                   topic.leader_epoch, topic.next_producer_id);
}

void add_restored_log(std::int32_t partition, const RestoredLog& log, ConfigMap& settings) {
  std::string text = fmt::format("{} {}", log.start, log.end);
  for (const auto& [epoch, offset] : log.epochs) text += fmt::format(" {} {}", epoch, offset);
  for (std::size_t part = 0; part * restore_value_max < text.size(); ++part)
    settings[restored_log_key(partition, part)] = text.substr(part * restore_value_max, restore_value_max);
}

std::optional<RestoredTopic> parse_restored_topic(std::string_view value) {
  const std::optional<Uuid> original = Uuid::from_text(take_word(value));
  const std::int64_t checksum = take_number(value, UINT32_MAX);
  const std::int64_t epoch = take_number(value, restored_epoch_max);
  const std::int64_t producer = take_number(value, restored_number_max);
  if (!original.has_value() || checksum < 0 || epoch < 0 || producer < 0 || !value.empty()) return std::nullopt;
  return RestoredTopic{*original, static_cast<std::uint32_t>(checksum), static_cast<Epoch>(epoch), producer};
}

std::optional<RestoredLog> find_restored_log(const ConfigMap& settings, std::int32_t partition) {
  const auto value = settings.find(restore_key);
  const auto topic = value != settings.end() ? parse_restored_topic(value->second) : std::nullopt;
  if (!topic.has_value()) return std::nullopt;
  std::string joined;
  for (std::size_t part = 0;; ++part) {
    const auto found = settings.find(restored_log_key(partition, part));
    if (found == settings.end()) break;
    joined += found->second;
  }
  std::string_view text = joined;
  RestoredLog log;
  log.start = take_number(text, restored_number_max);
  log.end = take_number(text, restored_number_max);
  if (log.start < 0 || log.end < log.start) return std::nullopt;
  for (std::pair<Epoch, Offset> last{no_epoch, no_offset}; !text.empty(); log.epochs.push_back(last)) {
    const auto epoch = static_cast<Epoch>(take_number(text, topic->leader_epoch - 1));
    const Offset offset = take_number(text, log.end - 1);
    if (epoch <= last.first || offset <= last.second) return std::nullopt;
    last = {epoch, offset};
  }
  if ((log.epochs.empty() ? log.end : log.epochs.front().second) != log.start) return std::nullopt;
  return log;
}

Result<ConfigMap> extract_restore_keys(ConfigMap& settings) {
  ConfigMap keys;
  if (!settings.contains(restore_key)) return keys;
  for (auto at = settings.find(restore_key); at != settings.end() && at->first.starts_with(restore_key);)
    keys.insert(settings.extract(at++));
  const auto remote = settings.find("remote.storage.enable");
  const bool is_tiered = remote != settings.end() && parse_boolean(remote->second).value_or(false);
  ConfigMap valid;
  if (const auto topic = parse_restored_topic(keys.begin()->second); topic.has_value() && is_tiered)
    add_restored_topic(*topic, valid);
  for (const auto& [key, value] : keys) {
    if (!key.ends_with(".0")) continue;
    std::string_view rest = std::string_view(key).substr(restore_key.size() + 1);
    const auto partition = static_cast<std::int32_t>(take_number(rest, INT32_MAX, '.'));
    if (partition < 0 || rest != "0" || valid.contains(restored_log_key(partition, 0))) continue;
    if (const auto log = find_restored_log(keys, partition)) add_restored_log(partition, *log, valid);
  }
  if (valid != keys) return failure(fmt::format("{} is set only by `highwater tiered restore`.", restore_key));
  return keys;
}

}  // namespace highwater::configs
