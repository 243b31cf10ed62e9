#include "cli/restore/original_topic.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <utility>

#include "broker/engine/log/storage/files/file_names.h"
#include "broker/engine/quorum/metadata_log/meta_properties.h"
#include "broker/engine/quorum/metadata_log/sound_prefix.h"
#include "broker/recovery/backup/folder_copy.h"
#include "broker/recovery/backup/node_directories.h"
#include "broker/recovery/bucket/stored_log.h"
#include "cli/tiered/found_segments.h"
#include "common/foundation/base/try.h"
#include "common/io/linux/linux_host.h"
#include "common/machines/configs/restore_keys.h"
#include "common/machines/configs/values.h"
#include "common/protocol/api/mirror.h"
#include "toolkit/command/target.h"

namespace highwater::tools::topic_restore {
namespace {

namespace backup = node::backup;

Result<Backup> open_backup(Session& session, const std::shared_ptr<io::Host>& host, const std::string& place) {
  HW_ASSIGN(backup::StoredBackup stored, backup::StoredBackup::open_manifest(*host, place));
  const std::string folder = stored.metadata_path();
  for (const backup::StoredFile& file : stored.manifest().files) {
    const std::string path = stored.path_of(file);
    if (!path.starts_with(folder)) continue;
    HW_ASSIGN(const auto facts, host->status(path));
    if (!facts.has_value() || facts->size < file.size)
      return failure(fmt::format("The backup is damaged: {} is missing or cut short. Use another backup", path));
  }
  const std::string properties_path = engine::join_path(backup::parent_path(folder), backup::meta_properties_name);
  HW_ASSIGN(const auto text, host->read_file(properties_path));
  const auto properties = engine::parse_meta_properties(text.value_or(""));
  if (!properties || !properties->cluster_id.has_value())
    return failure(fmt::format("The backup is damaged: {} names no cluster. Use another backup", properties_path));
  HW_ASSIGN(engine::SoundMetadata metadata, session.wait(engine::read_sound_prefix(session.reactor(), folder)));
  if (metadata.damage.has_value() && metadata.end.offset < metadata.former_end)
    return failure(fmt::format("The backup is damaged: {}. Use another backup", *metadata.damage));
  return Backup{place, host, std::make_shared<backup::StoredBackup>(std::move(stored)), *properties->cluster_id,
                std::move(metadata.image)};
}

// Only a lost end shows here. Other damage shows when it is read.
Result<backup::FolderCopy> describe_partition(const Backup& one, std::size_t directory, const std::string& folder,
                                              Findings& findings) {
  HW_ASSIGN(backup::FolderCopy found, backup::describe_folder(*one.stored, directory, folder));
  const restore::Copy& copy = found.copy;
  if (copy.extents.empty() || copy.known_end <= copy.extents.back().end) return found;
  std::string note = found.segment_paths.back() + " is missing, cut short or damaged";
  if (copy.known_end > found.noted_end)
    note += fmt::format(". The backup does not show where the log ended, so offsets from {} on may be lost too",
                        copy.known_end);
  findings.notes.push_back(std::move(note));
  return found;
}

std::string place_in_bucket(const Sources& sources) {
  const bool may_lack_slash = !sources.prefix.empty() && !sources.prefix.ends_with('/');
  return sources.bucket->store().name_of(sources.prefix) +
         (may_lack_slash ? " (the prefix may need a trailing slash)" : "");
}

std::unexpected<Failure> no_such_topic(const Sources& sources, const std::string& name, std::optional<Uuid> id) {
  std::vector<std::string> places;
  std::set<std::string> known;
  for (const Backup& one : sources.backups) {
    places.push_back(one.path);
    for (const auto& [topic, topic_id] : one.image->topic_names()) known.insert(topic);
  }
  if (sources.bucket != nullptr) places.push_back(place_in_bucket(sources));
  if (id.has_value())
    return failure(
        fmt::format("There is no topic '{}' with the id {} in {}", name, id->to_text(), fmt::join(places, " or ")));
  return failure(
      fmt::format("There is no topic '{}' in {}.{}", name, fmt::join(places, " or "), nearest_name(name, known)));
}

Result<Uuid> choose_id(const Sources& sources, const std::string& name,
                       const std::map<Uuid, tiered::SavedTopic>& in_bucket) {
  std::map<Uuid, std::string> places;
  for (const Backup& one : sources.backups)
    if (const metadata::TopicImage* topic = one.image->find_topic(name)) places.try_emplace(topic->id, one.path);
  const bool is_in_backup = !places.empty();
  for (const auto& [id, topic] : in_bucket)
    if (!is_in_backup && topic.name == name)
      places.try_emplace(id, fmt::format("{} segments in the bucket", topic.segments));
  if (places.empty()) return no_such_topic(sources, name, std::nullopt);
  if (places.size() == 1) return places.begin()->first;
  std::vector<std::string> texts;
  for (const auto& [id, place] : places) texts.push_back(fmt::format("{} ({})", id.to_text(), place));
  return failure(fmt::format("Several topics have had the name '{}': {}. Choose one with --topic-id", name,
                             fmt::join(texts, ", ")));
}

void describe_from_backup(const Backup& one, OriginalTopic& original) {
  const metadata::TopicImage& topic = *one.image->find_topic(original.id);
  const metadata::PartitionImage& first = *topic.find_partition(0);
  original.partitions = static_cast<std::int32_t>(topic.partitions.size());
  original.replication_factor =
      static_cast<std::int16_t>(std::max<std::ptrdiff_t>(std::ssize(first.replicas) - std::ssize(first.adding), 1));
  original.settings = one.image->configs(metadata::ResourceType::topic, topic.name);
}

Result<void> describe_from_bucket(const tiered::SavedTopic& topic, OriginalTopic& original) {
  original.partitions = std::max(original.partitions, topic.partitions);
  const Backup* newest = original.backups.empty() ? nullptr : original.backups.front();
  if (!topic.description.has_value()) {
    if (newest != nullptr) return {};
    original.settings = {{"remote.storage.enable", "true"}, {"retention.ms", "-1"}, {"retention.bytes", "-1"}};
    original.findings.losses.emplace_back(
        "the bucket has no settings for the topic, which may have been deleted. The restored topic gets no retention "
        "limit, and its last partition is the last one that has segments in the bucket");
    return {};
  }
  const engine::SavedPartition& saved = *topic.description;
  if (newest != nullptr && newest->cluster_id != saved.cluster_id)
    return failure(fmt::format("{} belongs to cluster {}, but the bucket has the topic from cluster {}", newest->path,
                               newest->cluster_id, saved.cluster_id));
  if (newest != nullptr && newest->stored->manifest().time.ms >= saved.saved_ms) return {};
  original.replication_factor = saved.replication_factor;
  original.settings = saved.settings;
  return {};
}

void remove_unfit_settings(OriginalTopic& original) {
  configs::ConfigMap& settings = original.settings;
  if (const auto mirror = settings.find(api::mirror_topic_key); mirror != settings.end()) {
    original.findings.notes.push_back(
        fmt::format("the original was read-only ({}={}); the restored topic is not", mirror->first, mirror->second));
    settings.erase(mirror);
  }
  // The throttles name the brokers that had its replicas.
  std::erase_if(settings, [](const auto& entry) {
    return entry.first.starts_with(configs::restore_key) || entry.first.ends_with(".replication.throttled.replicas");
  });
}

class BackupContent final : public SegmentContent {
 public:
  BackupContent(io::Host& host, std::string path, backup::StoredFile file)
      : host_(host), path_(std::move(path)), file_(std::move(file)) {}
  Result<ByteView> read(std::uint64_t position, MutableBytes into) const override {
    HW_ASSIGN(const auto file, host_.open_to_read(path_));
    return file != nullptr ? file->read(position, into) : ByteView();
  }
  Result<bool> may_have_wrong_offsets() const override { return backup::may_have_wrong_offsets(host_, path_, file_); }

 private:
  io::Host& host_;
  std::string path_;
  backup::StoredFile file_;
};

Result<engine::SavedPartition> read_saved_ends(const Sources& sources, const OriginalTopic& original,
                                               const TopicPartition& id, Findings& findings) {
  if (!original.in_bucket->description.has_value()) return engine::SavedPartition();
  auto saved = sources.session.wait(tiered::read_saved_partition(*sources.bucket, sources.prefix, id));
  if (saved && saved->has_value()) return std::move(**saved);
  if (!saved && !engine::is_lost(saved.error())) return failure(saved.error().text);
  findings.losses.push_back(
      "it is unknown which offsets were uploaded, because " +
      (saved ? "the bucket lacks the object that records the uploaded offset range" : saved.error().text));
  return engine::SavedPartition();
}

// Returns whether the bucket knows the partition.
Result<bool> add_bucket_copy(const Sources& sources, const OriginalTopic& original, const tiering::NamedPartition& name,
                             PartitionHistory& history, Findings& findings) {
  tiered::Bucket& bucket = *sources.bucket;
  HW_ASSIGN(const tiered::FoundSegments found, tiered::describe_partition(bucket, sources.prefix, name));
  HW_ASSIGN(const engine::SavedPartition saved, read_saved_ends(sources, original, name.id, findings));
  HW_ASSIGN(restore::Copy copy,
            sources.session.wait(engine::read_bucket_copy(bucket.storage(), name, found.usable, saved)));
  // A running original has uploaded more since the listing.
  Offset listed_end = copy.log_start;
  for (const restore::Extent& extent : copy.extents) listed_end = std::max(listed_end, extent.end);
  if (copy.known_end > listed_end) {
    HW_ASSIGN(const bool is_running,
              bucket.has_new_segment(sources.prefix + engine::partition_folder(name.topic, name.id)));
    if (is_running) copy.known_end = listed_end;
  }
  for (const tiered::FoundSegments::Unusable& one : found.unusable) {
    copy.known_end = std::max(copy.known_end, one.base_offset + 1);
    if (one.base_offset >= copy.log_start) findings.notes.push_back(one.cause);
  }
  std::vector<StoredSegment> segments;
  for (const tiering::RemoteSegment& segment : found.usable)
    segments.push_back({bucket.storage().object_name(tiered::key_of(name, segment), engine::SegmentObject::log),
                        segment.base_offset, segment.last_offset + 1, static_cast<std::uint64_t>(segment.size_bytes),
                        std::make_unique<tiered::BucketContent<Session>>(sources.session, bucket.storage(),
                                                                         tiered::key_of(name, segment))});
  history.add(std::move(copy), std::move(segments));
  return found.is_listed || !saved.topic.empty();
}

// A backup of another broker may have more.
void check_brokers(const OriginalTopic& original, std::int32_t index, std::span<const Backup* const> holders,
                   bool is_in_bucket, Findings& findings) {
  const metadata::PartitionImage* partition =
      original.backups.empty() ? nullptr
                               : original.backups.front()->image->find_topic(original.id)->find_partition(index);
  if (partition == nullptr) return;
  const auto was_in_sync = [partition](const Backup* one) {
    return std::ranges::count(partition->isr, one->stored->manifest().node_id) > 0;
  };
  if (holders.empty()) {
    (is_in_bucket ? findings.notes : findings.losses)
        .push_back(fmt::format("no backup has this partition, which was on the brokers {}",
                               fmt::join(partition->replicas, ", ")));
  } else if (!partition->isr.empty() && std::ranges::none_of(holders, was_in_sync)) {
    findings.notes.push_back(fmt::format("the backups of the brokers {}, which were in sync, may have more records",
                                         fmt::join(partition->isr, ", ")));
  }
}

}  // namespace

Result<std::vector<Backup>> open_backups(Session& session, std::span<const std::string> paths) {
  HW_ASSIGN(const std::shared_ptr<io::Host> host, io::make_linux_host());
  std::vector<Backup> backups;
  for (const std::string& path : paths) {
    HW_ASSIGN(Backup opened, open_backup(session, host, path));
    if (!backups.empty() && opened.cluster_id != backups.front().cluster_id)
      return failure(
          fmt::format("{} belongs to cluster {}, but {} to cluster {}. Specify the backups of only one cluster",
                      backups.front().path, backups.front().cluster_id, path, opened.cluster_id));
    backups.push_back(std::move(opened));
  }
  std::ranges::sort(backups, std::greater(), [](const Backup& one) {
    return std::pair(one.stored->manifest().time.ms, one.stored->manifest().node_id);
  });
  return backups;
}

Compaction OriginalTopic::compaction() const {
  const auto policy = settings.find("cleanup.policy");
  return policy != settings.end() && policy->second.contains("compact") ? Compaction::possible : Compaction::none;
}

Result<OriginalTopic> find_original(const Sources& sources, const std::string& name, std::optional<Uuid> id) {
  std::map<Uuid, tiered::SavedTopic> in_bucket;
  if (sources.bucket != nullptr) {
    HW_ASSIGN(in_bucket, tiered::find_saved_topics(*sources.bucket, sources.prefix, {&name, 1}));
  }
  if (!id.has_value()) {
    HW_ASSIGN(id, choose_id(sources, name, in_bucket));
  }
  OriginalTopic original{name, *id};
  for (const Backup& one : sources.backups) {
    const metadata::TopicImage* topic = one.image->find_topic(name);
    if (topic != nullptr && topic->id == original.id && topic->find_partition(0) != nullptr) {
      original.backups.push_back(&one);
    } else {
      original.findings.notes.push_back(fmt::format("{} is not used: it has {}", one.path,
                                                    topic != nullptr ? "another topic of that name" : "no such topic"));
    }
  }
  for (const auto& [other, topic] : in_bucket) {
    if (topic.name == name && other == original.id) original.in_bucket = topic;
    if (topic.name == name && other != original.id)
      original.findings.notes.push_back(
          fmt::format("the bucket has another topic of that name, {}, which is not used", other.to_text()));
  }
  if (original.backups.empty() && !original.in_bucket.has_value()) return no_such_topic(sources, name, id);
  if (!original.backups.empty()) describe_from_backup(*original.backups.front(), original);
  if (original.in_bucket.has_value()) HW_TRY(describe_from_bucket(*original.in_bucket, original));
  const auto tiered = original.settings.find("remote.storage.enable");
  if (!original.in_bucket.has_value() && tiered != original.settings.end() &&
      configs::parse_boolean(tiered->second) == true)
    original.findings.notes.push_back(
        sources.bucket == nullptr
            ? "the topic was tiered; add -c with a broker's properties file to restore its uploaded records too"
            : fmt::format("the topic was tiered, but {} has none of its objects", place_in_bucket(sources)));
  remove_unfit_settings(original);
  return original;
}

std::vector<const Backup*> add_backup_copies(std::span<const Backup* const> backups,
                                             const tiering::NamedPartition& partition, PartitionHistory& history,
                                             Findings& findings) {
  const std::string folder = fmt::format("{}-{}", partition.topic, partition.id.index);
  std::multimap<Offset, backup::FolderCopy, std::greater<>> by_end;
  std::vector<const Backup*> holders;
  for (const Backup* one : backups) {
    for (std::size_t directory = 0; directory < one->stored->manifest().layout.count(); ++directory) {
      if (!one->stored->folders().contains({directory, folder})) continue;
      auto described = describe_partition(*one, directory, folder, findings);
      if (!described) findings.losses.push_back(described.error().text);
      if (!described) continue;
      if (const Uuid& id = described->copy.topic_id; !id.is_zero() && id != partition.id.topic_id) continue;
      described->copy.name = "the backup " + one->path;
      const Offset end = described->copy.known_end;
      by_end.emplace(end, std::move(*described));
      holders.push_back(one);
    }
  }
  for (auto& [end, one] : by_end) {
    std::vector<StoredSegment> segments;
    for (std::size_t i = 0; i < one.copy.extents.size(); ++i) {
      segments.push_back(
          {one.segment_paths[i], one.copy.extents[i].begin, one.copy.extents[i].end, one.segments[i].size,
           std::make_unique<BackupContent>(holders.front()->stored->host(), one.segment_paths[i], one.segments[i])});
    }
    history.add(std::move(one.copy), std::move(segments));
  }
  return holders;
}

Result<PartitionHistory> find_history(const Sources& sources, const OriginalTopic& original, std::int32_t index,
                                      Findings& findings) {
  const tiering::NamedPartition name{original.name, {original.id, index}};
  PartitionHistory history(original.compaction());
  const std::vector<const Backup*> holders = add_backup_copies(original.backups, name, history, findings);
  bool is_in_bucket = false;
  if (original.in_bucket.has_value()) {
    HW_ASSIGN(is_in_bucket, add_bucket_copy(sources, original, name, history, findings));
  }
  check_brokers(original, index, holders, is_in_bucket, findings);
  HW_TRY(history.make_plan());
  return history;
}

}  // namespace highwater::tools::topic_restore
