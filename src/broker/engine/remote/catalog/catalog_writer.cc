#include "broker/engine/remote/catalog/catalog_writer.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "broker/engine/coordination/coordination_host.h"
#include "broker/engine/remote/storage/saved_versions.h"
#include "broker/engine/replication/partition/hosted_partitions.h"
#include "broker/engine/replication/partition/remote_copies.h"
#include "broker/engine/replication/partition/remote_guard.h"
#include "common/foundation/crypto/crc32c.h"
#include "common/machines/configs/restore_keys.h"
#include "common/machines/configs/values.h"
#include "common/protocol/api/internal_topics.h"

namespace highwater::engine {

namespace {

using Save = RemoteGuard::Save;

constexpr std::size_t partitions_per_slice = 100;  // between yields (rule L1)
constexpr std::size_t offsets_per_slice = 1000;
constexpr Duration pause_after_roll = Duration::from_ms(1);  // spreads the syncs
constexpr Duration catalog_warning_interval = Duration::from_seconds(60);
constexpr Duration rewrite_interval = Duration::from_seconds(86'400);  // renews next_producer_id
constexpr std::int64_t check_period = 120;                             // in task intervals, at most

bool has_remote_storage(const metadata::MetadataImage& image, const metadata::TopicImage& topic) {
  const metadata::ConfigValues& values = image.configs(metadata::ResourceType::topic, topic.name);
  const auto enabled = values.find("remote.storage.enable");
  return enabled != values.end() && configs::parse_boolean(enabled->second).value_or(false);
}

// LogStore::roll_at() would give way to appends, and a busy log always has some.
bool roll_for_upload(HostedPartition& hosted) {
  if (!hosted.is_online() || !hosted.partition->leads()) return false;
  LogStore& store = hosted.partition->store();
  if (!store.tiered().has_local_retention() || store.segments().holding(store.end()).size == 0) return false;
  store.begin_roll();
  return true;
}

// A cluster that was restored from an older state may look like one that has restarted. So before a new leader replaces
// an object, the following two keep what only that object has. A locked key has an earlier copy.
io::Task<io::ObjectResult<>> write_kept(io::ObjectStore& store, std::string key, std::string text) {
  auto written = co_await write_whole_object(store, std::move(key), std::move(text));
  if (!written && written.error().cause == io::ObjectError::Cause::locked) co_return io::ObjectResult<>();
  co_return written;
}

std::string replaced_settings_key(const Uuid& topic_id) {
  return fmt::format("{}{}/replaced", saved_topics_folder, topic_id.to_text());
}

io::Task<io::ObjectResult<>> keep_other_settings(io::ObjectStore& store, std::string prefix, TopicPartition id,
                                                 SavedPartition own) {
  auto object = co_await read_saved_object(store, prefix + saved_partition_key(id));
  if (!object) co_return std::unexpected(object.error());
  const auto found = parse_saved_partition(object->has_value() ? (*object)->text : "");
  if (!found || (found->settings == own.settings && found->partitions <= own.partitions))
    co_return io::ObjectResult<>();
  auto written = co_await write_kept(store, prefix + replaced_settings_key(id.topic_id), std::move((*object)->text));
  co_return written;
}

// Those of topics that the store has and this cluster does not know. Readers take every object of the groups' folder.
io::Task<io::ObjectResult<>> keep_other_offsets(io::ObjectStore& store, std::string prefix, TopicPartition offsets,
                                                metadata::ImageHandle image) {
  const auto object = co_await read_saved_object(store, prefix + saved_groups_key(offsets));
  if (!object) co_return std::unexpected(object.error());
  const auto found = parse_saved_groups(object->has_value() ? (*object)->text : "");
  if (!found) co_return io::ObjectResult<>();
  std::map<Uuid, std::string> by_topic;
  for (const SavedOffset& offset : found->offsets)
    if (image->find_topic(offset.partition.topic_id) == nullptr)
      append_saved_offset(by_topic[offset.partition.topic_id], offset);
  for (const auto& [topic_id, entries] : by_topic) {
    const TopicPartition first{topic_id, 0};
    const TopicPartition place{topic_id, offsets.index};
    const auto topic = co_await read_saved_object(store, prefix + saved_partition_key(first));
    if (!topic) co_return std::unexpected(topic.error());
    if (!topic->has_value()) continue;
    auto written =
        co_await write_kept(store, prefix + saved_groups_key(place), encode_saved_groups(entries, found->saved_ms));
    if (!written) co_return written;
  }
  co_return io::ObjectResult<>();
}

template <class T>
io::ObjectResult<> without_value(const io::ObjectResult<T>& result) {
  if (result.has_value()) return {};
  return std::unexpected(result.error());
}

// Returns the work done, in offsets.
std::size_t append_group(std::string& entries, const std::string& name, const group::Offsets& offsets,
                         const metadata::MetadataImage& image) {
  std::size_t count = 1;
  const auto* topics = offsets.committed(name);
  if (topics == nullptr) return count;
  for (const auto& entry : *topics) {
    ++count;
    const metadata::TopicImage* topic = image.find_topic(entry.first);
    if (topic == nullptr || !has_remote_storage(image, *topic)) continue;
    const group::OffsetTable& table = entry.second;
    count += table.size();
    table.each([&](const group::CommittedOffset& committed) {
      const Uuid& id = table.topic_id_of(committed);
      if (committed.offset < 0 || (!id.is_zero() && id != topic->id)) return;
      append_saved_offset(
          entries, {name, {topic->id, committed.partition}, committed.offset, std::string(committed.metadata())});
    });
  }
  return count;
}

}  // namespace

CatalogWriter::CatalogWriter(Deps deps, const configs::TieringSettings& settings, std::string cluster_id)
    : deps_(std::move(deps)),
      prefix_(settings.format.key_prefix),
      cluster_id_(std::move(cluster_id)),
      task_interval_(settings.task_interval),
      // A closed segment waits for up to one task interval.
      roll_interval_(settings.upload_interval.value_or(Duration{}) - settings.task_interval),
      saves_groups_(settings.upload_interval.has_value()),
      tasks_(deps_.reactor.ready()) {
  tasks_.spawn(keep_partitions());
  if (!saves_groups_) return;
  tasks_.spawn(keep_rolling());
  tasks_.spawn(keep_groups());
}

RemoteGuard& CatalogWriter::guard() const { return *deps_.partitions.remote_copies()->guard(); }

CatalogWriter::Written CatalogWriter::written_now(std::uint32_t checksum, std::string_view object) const {
  Written written{checksum, deps_.reactor.now() + rewrite_interval, crypto::crc32c(as_bytes(object)), {}};
  written.checked_until = next_check(written);
  return written;
}

// The checksum spreads the checks of many partitions over the rounds.
Instant CatalogWriter::next_check(const Written& written) const {
  return deps_.reactor.now() + task_interval_ * (check_period - written.object_checksum % (check_period / 2));
}

io::Task<io::ObjectResult<CatalogWriter::Written>> CatalogWriter::write_as(std::string key, const Content& content,
                                                                           std::int64_t saved_ms) {
  std::string text = content.encode(saved_ms);
  if (text.size() > saved_bytes_max)
    co_return std::unexpected(
        io::ObjectError{io::ObjectError::Kind::refused, deps_.store.name_of(key) + " would be 64 MiB or larger"});
  const Written written = written_now(content.checksum, text);
  const auto done = co_await write_whole_object(deps_.store, std::move(key), std::move(text));
  if (!done) co_return std::unexpected(done.error());
  co_return written;
}

// Other buckets get no versions, which take more requests and which release 1.0.0 does not read. Some stores do not
// tell a locked object from a missing permission.
io::Task<io::ObjectResult<CatalogWriter::Written>> CatalogWriter::write(TopicPartition id, const Content& content) {
  using Cause = io::ObjectError::Cause;
  Versions versions;
  if (const auto known = versions_.find(id); known != versions_.end()) {
    versions = known->second;
  } else {
    auto written = co_await write_as(content.key, content, deps_.reactor.wall_now().ms);
    if (written || (written.error().cause != Cause::locked && written.error().cause != Cause::denied))
      co_return written;
    const auto last = co_await read_saved_object(deps_.store, content.key);
    if (!last || !last->has_value()) co_return written;
    versions.newest_ms = (*last)->saved_ms;
  }
  // The time rises even if a former leader's clock was ahead.
  const std::int64_t previous_ms = versions.newest_ms;
  versions.newest_ms = std::max(deps_.reactor.wall_now().ms, previous_ms + 1);
  auto written = co_await write_as(saved_version_key(content.key, versions.newest_ms), content, versions.newest_ms);
  if (!written) {
    versions_.erase(id);
    co_return written;
  }
  if (deps_.reactor.now() >= versions.next_removal) {
    versions.next_removal = written->checked_until;
    // The previous one stays for a reader that has just listed it. The store refuses those that are too young.
    (void)co_await remove_saved_versions(deps_.store, content.key, previous_ms);
  }
  versions_[id] = versions;
  co_return written;
}

// An object may have been lost, or overwritten by the late request of a former leader. In doubt, the next round writes
// it.
io::Task<void> CatalogWriter::check_object(TopicPartition id, std::string key, std::optional<Written>& written) {
  if (const auto known = versions_.find(id); known != versions_.end())
    key = saved_version_key(key, known->second.newest_ms);
  const auto text = co_await read_whole_object(deps_.store, std::move(key));
  if (!written.has_value()) co_return;
  written->checked_until = next_check(*written);
  if (!text || !text->has_value() || crypto::crc32c(as_bytes(**text)) != written->object_checksum) written = Written();
}

bool CatalogWriter::is_current(const std::optional<Written>& written, std::uint32_t checksum) const {
  return written.has_value() && written->checksum == checksum && deps_.reactor.now() < written->until;
}

bool CatalogWriter::has_succeeded(const TopicPartition& id, const io::ObjectResult<>& done, std::string_view what) {
  guard().note_save(id, done.has_value() ? Save::succeeded : Save::failed);
  if (done.has_value() || deps_.reactor.now() < next_warning_) return done.has_value();
  next_warning_ = deps_.reactor.now() + catalog_warning_interval;
  deps_.logger.warn("Cannot save the {} to the remote store, so a restore would use an outdated version: {}", what,
                    done.error().text);
  return false;
}

// The table may change across a suspension, so iteration resumes by key.
io::Task<void> CatalogWriter::keep_partitions() {
  const HostedPartitions::Map& all = deps_.partitions.all();
  for (;;) {
    co_await deps_.reactor.sleep_until(deps_.reactor.now() + task_interval_);
    has_failed_ = false;
    std::size_t visited = 0;
    for (auto at = all.begin(); at != all.end();) {
      const TopicPartition id = at->first;
      if (at->second.settings.remote_storage) co_await save_partition(id);
      if (++visited % partitions_per_slice == 0) co_await deps_.reactor.sleep_until(deps_.reactor.now());
      at = all.upper_bound(id);
    }
    co_await remove_partitions();
  }
}

// Nothing until the leader knows what is uploaded, and for a topic that is still being restored: it must not be taken
// for an original.
std::optional<SavedPartition> CatalogWriter::describe(const HostedPartition& hosted) const {
  const metadata::TopicImage* topic = deps_.image->find_topic(hosted.assignment.partition.topic_id);
  const LogStore& store = hosted.partition->store();
  const std::optional<Offset> uploaded_end = store.tiered().uploaded_end();
  if (topic == nullptr || !uploaded_end.has_value()) return std::nullopt;
  // The store has more than this log, and its saved end must go on saying so.
  if (hosted.partition->end_check() == Partition::EndCheck::blocked) return std::nullopt;
  const Assignment& assignment = hosted.assignment;
  const std::size_t adding = assignment.adding.size() < assignment.replicas.size() ? assignment.adding.size() : 0;
  SavedPartition saved{.cluster_id = cluster_id_,
                       .topic = topic->name,
                       .partitions = static_cast<std::int32_t>(topic->partitions.size()),
                       .replication_factor = static_cast<std::int16_t>(assignment.replicas.size() - adding),
                       .settings = deps_.image->configs(metadata::ResourceType::topic, topic->name),
                       .log_start = store.start(),
                       .uploaded_end = *uploaded_end};
  if (saved.settings.contains(configs::restore_key)) return std::nullopt;
  if (const metadata::TopicImage* offsets = deps_.image->find_topic(api::group_offsets_topic);
      offsets && saves_groups_) {
    saved.offsets_topic = offsets->id;
    saved.offsets_partitions = static_cast<std::int32_t>(offsets->partitions.size());
  }
  // These name brokers of this cluster.
  saved.settings.erase("leader.replication.throttled.replicas");
  saved.settings.erase("follower.replication.throttled.replicas");
  const configs::TopicSettings& applied = hosted.settings;
  saved.settings.try_emplace("retention.ms", std::to_string(applied.cleanup_delete ? applied.retention_ms : -1));
  saved.settings.try_emplace("retention.bytes", std::to_string(applied.cleanup_delete ? applied.retention_bytes : -1));
  return saved;
}

io::Task<void> CatalogWriter::save_partition(TopicPartition id) {
  const HostedPartition* hosted = deps_.partitions.serving(id).value_or(nullptr);
  std::optional<Written>& written = partitions_[id];
  const bool leads = hosted != nullptr && hosted->is_online() && hosted->partition->leads();
  std::optional<SavedPartition> saved = leads ? describe(*hosted) : std::nullopt;
  if (!leads) {
    written.reset();
    versions_.erase(id);
  }
  if (!saved.has_value()) co_return guard().note_save(id, Save::succeeded);
  const auto epoch = static_cast<std::uint32_t>(hosted->assignment.leader_epoch);
  const std::uint32_t checksum = crypto::crc32c(as_bytes(encode_saved_partition(*saved)), epoch);
  std::string key = prefix_ + saved_partition_key(id);
  if (is_current(written, checksum) && !has_failed_ && deps_.reactor.now() >= written->checked_until) {
    co_await check_object(id, std::move(key), written);
    co_return;
  }
  if (!is_current(written, checksum)) {
    if (has_failed_) co_return guard().note_save(id, Save::failed);
    if (!guard().may_save()) co_return;
    saved->next_producer_id = std::max<ProducerId>(deps_.image->producer_ids().next, 0);
    if (!written.has_value() && id.index == 0) {
      const auto kept = co_await keep_other_settings(deps_.store, prefix_, id, *saved);
      has_failed_ = !kept && !has_succeeded(id, kept, "topic configurations");
      if (has_failed_) co_return;
    }
    const Content content{std::move(key), checksum, [&saved](std::int64_t saved_ms) {
                            saved->saved_ms = saved_ms;
                            return encode_saved_partition(*saved);
                          }};
    // A request that fails may take effect all the same.
    written = Written();
    const auto done = co_await write(id, content);
    has_failed_ = !has_succeeded(id, without_value(done), "topic configurations");
    if (has_failed_) co_return;
    written = *done;
  }
  guard().note_save(id, Save::succeeded);
  guard().note_saved_start(id, saved->log_start);
}

// Only the leader removes the object of a topic that still exists, because tiering may be enabled again.
io::Task<void> CatalogWriter::remove_partitions() {
  std::size_t visited = 0;
  bool is_locked = false;
  for (auto at = partitions_.begin(); at != partitions_.end();) {
    if (++visited % partitions_per_slice == 0) co_await deps_.reactor.sleep_until(deps_.reactor.now());
    const TopicPartition id = at->first;
    const metadata::TopicImage* topic = deps_.image->find_topic(id.topic_id);
    const bool is_tiered = topic != nullptr && has_remote_storage(*deps_.image, *topic);
    bool stays = is_tiered && deps_.partitions.find(id) != nullptr;
    if (topic == nullptr || (!is_tiered && at->second.has_value())) {
      stays = has_failed_ || deps_.reactor.now() < next_removal_ || !guard().may_save();
      if (!stays) {
        std::string key = prefix_ + saved_partition_key(id);
        auto done = co_await remove_saved_object(deps_.store, std::move(key));
        if (done && id.index == 0)
          done = co_await deps_.store.remove_finished(prefix_ + replaced_settings_key(id.topic_id));
        stays = !done.has_value();
        if (stays && done.error().cause == io::ObjectError::Cause::locked) {
          is_locked = true;
        } else {
          has_failed_ = !has_succeeded(id, done, "topics");
        }
      }
      if (at->second.has_value()) at->second = Written();
    }
    if (!stays) {
      guard().note_save(id, Save::succeeded);
      versions_.erase(id);
    }
    at = stays ? std::next(at) : partitions_.erase(at);
  }
  if (is_locked) next_removal_ = deps_.reactor.now() + task_interval_ * check_period;
}

io::Task<void> CatalogWriter::keep_rolling() {
  const HostedPartitions::Map& all = deps_.partitions.all();
  for (Instant next = deps_.reactor.now() + roll_interval_;;) {
    co_await deps_.reactor.sleep_until(next);
    next = deps_.reactor.now() + roll_interval_;
    std::size_t visited = 0;
    for (auto at = all.begin(); at != all.end();) {
      const TopicPartition id = at->first;
      HostedPartition* hosted = deps_.partitions.serving(id).value_or(nullptr);
      if (hosted != nullptr && roll_for_upload(*hosted))
        co_await deps_.reactor.sleep_until(deps_.reactor.now() + pause_after_roll);
      if (++visited % partitions_per_slice == 0) co_await deps_.reactor.sleep_until(deps_.reactor.now());
      at = all.upper_bound(id);
    }
  }
}

io::Task<void> CatalogWriter::keep_groups() {
  for (Instant next = deps_.reactor.now() + roll_interval_;;) {
    co_await deps_.reactor.sleep_until(next);
    next = deps_.reactor.now() + roll_interval_;
    std::map<TopicPartition, std::optional<Written>> led;
    for (const auto& entry : deps_.coordination.group_coordinators()) led[entry.first] = groups_[entry.first];
    for (const auto& entry : groups_) {
      if (led.contains(entry.first)) continue;
      guard().note_save(entry.first, Save::succeeded);
      versions_.erase(entry.first);
    }
    groups_ = std::move(led);
    for (const auto& entry : groups_) co_await save_groups(entry.first);
  }
}

// An offset whose record is not replicated yet counts too: its consumer has processed the records below it.
io::Task<void> CatalogWriter::save_groups(TopicPartition offsets) {
  std::optional<Written>& written = groups_.at(offsets);
  std::string entries;
  std::uint32_t checksum = 0;
  for (std::string next_group;;) {
    GroupCoordinator* coordinator = deps_.coordination.find_groups(offsets);
    const group::GroupMachine* machine = coordinator != nullptr ? coordinator->loaded_groups() : nullptr;
    if (machine == nullptr) {
      written.reset();
      co_return;
    }
    const std::size_t before = entries.size();
    auto at = machine->groups().lower_bound(next_group);
    for (std::size_t count = 0; at != machine->groups().end() && count < offsets_per_slice; ++at)
      count += append_group(entries, at->first, machine->offsets(), *deps_.image);
    checksum = crypto::crc32c(as_bytes(std::string_view(entries).substr(before)), checksum);
    if (at == machine->groups().end() || entries.size() > saved_bytes_max) break;
    next_group = at->first;
    co_await deps_.reactor.sleep_until(deps_.reactor.now());
  }
  std::string key = prefix_ + saved_groups_key(offsets);
  if (is_current(written, checksum) && deps_.reactor.now() >= written->checked_until) {
    co_await check_object(offsets, std::move(key), written);
    co_return;
  }
  if (is_current(written, checksum) || !guard().may_save()) co_return;
  if (!written.has_value()) {
    const auto kept = co_await keep_other_offsets(deps_.store, prefix_, offsets, deps_.image);
    if (!kept && !has_succeeded(offsets, kept, "group offsets")) co_return;
  }
  written.reset();
  const Content content{std::move(key), checksum,
                        [&entries](std::int64_t saved_ms) { return encode_saved_groups(entries, saved_ms); }};
  const auto done = co_await write(offsets, content);
  if (has_succeeded(offsets, without_value(done), "group offsets")) written = *done;
}

}  // namespace highwater::engine
