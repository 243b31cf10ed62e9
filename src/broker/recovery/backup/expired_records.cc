#include "broker/recovery/backup/expired_records.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "broker/engine/log/storage/files/file_names.h"
#include "broker/engine/quorum/metadata_log/sound_prefix.h"
#include "broker/machines/log/batch_facts.h"
#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"

namespace highwater::node::backup {

namespace {

constexpr std::size_t named_topics_max = 20;

// Retention removes whole segments, oldest first, by the newest timestamp in each.
bool is_first_segment_older(const StoredBackup& stored, const StoredFolder& folder, Offset log_start,
                            std::int64_t limit_ms) {
  auto first = folder.segments.upper_bound(log_start);
  if (first != folder.segments.begin()) --first;
  if (first == folder.segments.end()) return false;
  const auto file = stored.open_file(*first->second);
  if (!file.has_value()) return false;
  std::int64_t newest_ms = -1;
  for (engine::SegmentScanner scanner(**file, 0, first->second->size); newest_ms < limit_ms;) {
    const auto batch = scanner.read_next();
    if (!batch.has_value() || !batch->has_value()) break;
    const log::BatchFacts facts = log::facts_of(**batch);
    if (facts.last_offset >= log_start) newest_ms = std::max(newest_ms, facts.max_timestamp);
  }
  return newest_ms >= 0 && newest_ms < limit_ms;
}

}  // namespace

TopicRetention::TopicRetention(metadata::ImageHandle image, const configs::BrokerSettings& settings)
    : image_(std::move(image)) {
  configs::ConfigMap values = settings.text;
  for (const std::string& name : {std::string(), std::to_string(settings.node_id)})
    for (const auto& [key, value] : image_->configs(metadata::ResourceType::broker, name)) values[key] = value;
  defaults_ = configs::topic_defaults(values).value_or(settings.topic_defaults);
}

io::Task<Result<TopicRetention>> TopicRetention::read(io::Reactor& reactor, std::string metadata_path,
                                                      const configs::BrokerSettings& settings) {
  auto found = co_await engine::read_sound_prefix(reactor, std::move(metadata_path));
  if (!found.has_value()) co_return std::unexpected(found.error());
  co_return TopicRetention(std::move(found->image), settings);
}

bool TopicRetention::has_expired(const std::string& topic, const StoredBackup& stored, const StoredFolder& folder,
                                 Offset offset) const {
  const auto own = configs::resolve_topic_settings(defaults_, image_->configs(metadata::ResourceType::topic, topic));
  if (image_->find_topic(topic) == nullptr || !own.has_value() || !own->cleanup_delete || own->retention_ms < 0)
    return false;
  return is_first_segment_older(stored, folder, offset, stored.host().wall_now().ms - own->retention_ms);
}

Result<void> check_expiry(const StoredBackup& stored, const configs::BrokerSettings& settings, RestoredLogs logs) {
  io::Host& host = stored.host();
  const auto retention = host.wait(TopicRetention::read(host.reactor(), stored.metadata_path(), settings));
  if (!retention.has_value()) return {};
  const metadata::MetadataImage& image = retention->image();
  std::map<std::size_t, engine::OffsetsByName> starts;  // by directory
  std::set<std::string> expired;
  for (const auto& [place, folder] : stored.folders()) {
    const auto name = engine::parse_partition_directory(place.second);
    const metadata::TopicImage* topic = name.has_value() ? image.find_topic(name->topic) : nullptr;
    if (topic == nullptr || expired.contains(name->topic)) continue;
    const metadata::PartitionImage* partition = image.find_partition({topic->id, name->index});
    if (partition == nullptr || (logs == RestoredLogs::unreplicated && partition->replicas.size() > 1)) continue;
    if (!starts.contains(folder.directory)) {
      HW_ASSIGN(starts[folder.directory], stored.checkpoints(folder.directory, {engine::log_start_checkpoint_name}));
    }
    const Offset start = starts[folder.directory][{name->topic, name->index}];
    if (retention->has_expired(name->topic, stored, folder, start)) expired.insert(name->topic);
  }
  if (expired.empty()) return {};
  const std::size_t others = expired.size() - std::min(expired.size(), named_topics_max);
  expired.erase(std::prev(expired.end(), static_cast<std::ptrdiff_t>(others)), expired.end());
  return failure(fmt::format(
      "Retention would delete restored records at the node's start, because they are older than the retention of "
      "these topics: {}{}. To keep them, raise log.retention.ms in the node's configuration, or for a topic with its "
      "own retention.ms, copy them from the backup afterwards with `highwater topic restore --to`. To let them expire "
      "on the node, add --accept-expiry",
      printable(fmt::format("{}", fmt::join(expired, ", "))), others > 0 ? fmt::format(" and {} more", others) : ""));
}

}  // namespace highwater::node::backup
