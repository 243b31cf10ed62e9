#include "broker/engine/remote/tiering/remote_log_manager.h"

#include <algorithm>
#include <map>
#include <set>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/engine/quorum/metadata_log/metadata_publisher.h"
#include "broker/engine/remote/tiering/log_resumer.h"
#include "broker/engine/remote/tiering/metadata_compactor.h"
#include "broker/engine/remote/tiering/removed_logs.h"
#include "broker/engine/remote/tiering/tierable.h"
#include "broker/engine/remote/tiering/tiered_partition.h"
#include "broker/engine/replication/replica_manager/partition_owner.h"
#include "common/machines/configs/dynamic_broker.h"
#include "common/machines/configs/restore_keys.h"

namespace highwater::engine {

namespace {

constexpr std::size_t polls_per_slice = 200;         // between yields (rule L1)
constexpr std::size_t collected_at_once_max = 1000;  // partitions of deleted topics, each with its index

// Keeps a partition tracked while its index is loaded, and answers also if the load is abandoned.
class IndexLoad {
 public:
  IndexLoad(RemoteMetadataTopic& metadata, const TopicPartition& partition, io::Promise<bool> promise)
      : metadata_(metadata), partition_(partition), promise_(std::move(promise)) {
    metadata_.track(partition_);
  }
  IndexLoad(const IndexLoad&) = delete;
  IndexLoad& operator=(const IndexLoad&) = delete;
  ~IndexLoad() {
    metadata_.untrack(partition_);
    promise_.complete(is_loaded_);
  }

  static io::Task<void> run(std::unique_ptr<IndexLoad> load) {
    const Result<void> loaded = co_await load->metadata_.load(load->partition_);
    load->is_loaded_ = loaded.has_value();
    load.reset();
  }

 private:
  RemoteMetadataTopic& metadata_;
  TopicPartition partition_;
  io::Promise<bool> promise_;
  bool is_loaded_ = false;
};

}  // namespace

class RemoteLogManager::Driver final : private MetadataListener {
 public:
  Driver(RemoteLogManager& owner, BrokerEpoch epoch, const configs::TieringSettings& settings);
  ~Driver() override { deps_.publisher.unsubscribe(*this); }

  const RemoteMetadataTopic& metadata() const { return metadata_; }
  io::Future<bool> catch_up(const TopicPartition& id) {
    auto [promise, future] = reactor_.make_future<bool>();
    tasks_.spawn(IndexLoad::run(std::make_unique<IndexLoad>(metadata_, id, std::move(promise))));
    return std::move(future);
  }
  StoreClaims& claims() { return claims_; }
  LogResumer& resumer() { return resumer_; }
  RemovedLogs& removed_logs() { return removed_logs_; }
  TieredPartition* find(const TopicPartition& id) {
    const auto at = partitions_.find(id);
    return at == partitions_.end() ? nullptr : &at->second;
  }

 private:
  void on_image(const metadata::ImageHandle& image, const metadata::MetadataDelta& delta) override;
  void take_settings();
  void take_metadata_topic();
  void take_topic(std::string_view name);
  void take_partition(const metadata::TopicImage& topic, std::int32_t index);
  void drop_finishing(std::string_view name);
  std::optional<TieringRole> collector_role(const TopicPartition& id);
  void drop_topic(const Uuid& id);
  io::Task<void> run();
  io::Task<void> poll_all();
  io::Task<void> collect();
  io::Task<void> find_collectable(std::int32_t index, std::vector<tiering::NamedPartition>& found);

  const Deps& deps_;
  const Options& options_;
  const metadata::ImageHandle& image_;
  io::Reactor& reactor_;
  RemoteMetadataTopic metadata_;
  StoreClaims claims_;
  TieringShared shared_;
  RemovedLogs removed_logs_{shared_};
  LogResumer resumer_{shared_};
  MetadataCompactor compactor_{shared_};
  std::map<TopicPartition, TieredPartition> partitions_;
  // By partition of the metadata topic: its seen_changes() when it was last found to have nothing to collect.
  std::map<std::int32_t, std::uint64_t> searched_;
  bool is_poll_pending_ = false;
  io::TaskGroup tasks_;
};

RemoteLogManager::Driver::Driver(RemoteLogManager& owner, BrokerEpoch epoch, const configs::TieringSettings& settings)
    : deps_(owner.deps_),
      options_(owner.options_),
      image_(deps_.publisher.image()),
      reactor_(deps_.cores.reactor(deps_.self)),
      metadata_({reactor_, image_, deps_.controller, owner.counters_, deps_.logger,
                 [this] {
                   if (!std::exchange(is_poll_pending_, true)) tasks_.spawn(poll_all());
                 },
                 [this](const TopicPartition& id) {
                   if (const auto at = partitions_.find(id); at != partitions_.end()) at->second.lower_uploaded_end();
                 }},
                settings.metadata_topic, {options_.node_id, options_.listener, options_.security}),
      claims_({reactor_, deps_.storage.store(), metadata_, owner.counters_, deps_.logger, options_.node_id, deps_.self,
               deps_.cores.count(), options_.directory},
              settings),
      shared_{reactor_,
              deps_.cores,
              deps_.self,
              deps_.replicas,
              deps_.storage,
              metadata_,
              claims_,
              owner.counters_,
              deps_.logger,
              settings,
              {reactor_, deps_.controller, image_, options_.node_id, epoch}},
      tasks_(reactor_.ready()) {
  shared_.upload_quota.set_account(deps_.uploaded);
  shared_.upload_quota.set_window({settings.copy_quota.windows, settings.copy_quota.window});
  take_settings();
  take_metadata_topic();
  for (const auto& [resource, values] : image_->all_configs())
    if (resource.type == metadata::ResourceType::topic) take_topic(resource.name);
  deps_.publisher.subscribe(*this);
  if (deps_.self == 0) claims_.start();
  tasks_.spawn(run());
  tasks_.spawn(collect());
}

void RemoteLogManager::Driver::on_image(const metadata::ImageHandle& image, const metadata::MetadataDelta& delta) {
  const auto is_metadata_topic = [](const auto& entry) { return entry.second.name == tiering::metadata_topic; };
  if (std::ranges::any_of(delta.topics(), is_metadata_topic)) take_metadata_topic();
  for (const auto& [id, change] : delta.topics()) {
    const metadata::TopicImage* topic = image->find_topic(id);
    if (topic == nullptr) {
      drop_topic(id);
    } else {
      for (const std::int32_t index : change.partitions) take_partition(*topic, index);
    }
  }
  for (const metadata::ConfigResource& resource : delta.configs()) {
    if (resource.type == metadata::ResourceType::broker) take_settings();
    if (resource.type != metadata::ResourceType::topic) continue;
    drop_finishing(resource.name);
    take_topic(resource.name);
  }
}

// Each core gets its share of the node's threads, and at least one slot.
void RemoteLogManager::Driver::take_settings() {
  const auto settings = configs::resolve_tiering_settings(configs::effective_broker_configs(
      {options_.broker_configs, image_->configs(metadata::ResourceType::broker, ""),
       image_->configs(metadata::ResourceType::broker, std::to_string(options_.node_id))}));
  if (!settings.has_value())
    return deps_.logger.error("The tiered storage quotas are unchanged: {}", settings.error().text);
  const std::size_t cores = deps_.cores.count();
  const auto share_of = [cores](std::int32_t threads) {
    return std::max<std::size_t>(static_cast<std::size_t>(threads) / cores, 1);
  };
  shared_.uploads.set_count(share_of(settings->copier_threads));
  shared_.deletions.set_count(share_of(settings->expiration_threads));
  shared_.checks.set_count(share_of(settings->expiration_threads));
  shared_.upload_quota.set_rate(static_cast<double>(settings->copy_quota.bytes_per_second));
}

void RemoteLogManager::Driver::take_metadata_topic() {
  metadata_.on_topic_change();
  std::set<std::int32_t> led;
  if (const metadata::TopicImage* topic = metadata_.usable_topic())
    for (const auto& [index, partition] : topic->partitions)
      if (partition.leader == options_.node_id && owner_of(deps_.cores, *topic, index) == deps_.self) led.insert(index);
  metadata_.watch(std::move(led));
}

void RemoteLogManager::Driver::take_topic(std::string_view name) {
  if (const metadata::TopicImage* topic = image_->find_topic(name))
    for (const auto& [index, partition] : topic->partitions) take_partition(*topic, index);
}

void RemoteLogManager::Driver::take_partition(const metadata::TopicImage& topic, std::int32_t index) {
  using Kind = TieringRole::Kind;
  const metadata::PartitionImage* partition = topic.find_partition(index);
  if (partition == nullptr || !is_tierable(topic.name) || owner_of(deps_.cores, topic, index) != deps_.self) return;
  const TopicPartition id{topic.id, index};
  const metadata::ConfigValues& values = image_->configs(metadata::ResourceType::topic, topic.name);
  // Until a restore has recorded all segments, a leader would take the missing ones for lost.
  const bool leads = partition->leader == options_.node_id && !values.contains(configs::restore_key);
  std::optional<TieringRole> role;
  if (is_set(values, "remote.storage.enable") && std::ranges::count(partition->replicas, options_.node_id) > 0) {
    role = leads ? TieringRole{Kind::leader, partition->leader_epoch} : TieringRole{Kind::follower};
  } else if (leads && is_set(values, "remote.log.delete.on.disable")) {
    role = {Kind::disabling, partition->leader_epoch};
  }
  if (role.has_value()) {
    resumer_.poll(id);
    partitions_.try_emplace(id, shared_, tiering::NamedPartition{topic.name, id}).first->second.assume(*role);
  } else if (partitions_.erase(id) > 0) {
    searched_.clear();
  }
}

// collect() takes the role again if it still applies.
void RemoteLogManager::Driver::drop_finishing(std::string_view name) {
  const metadata::TopicImage* topic = image_->find_topic(name);
  if (topic == nullptr) return;
  searched_.clear();
  for (auto at = partitions_.lower_bound({topic->id, 0}); at != partitions_.end() && at->first.topic_id == topic->id;)
    at = at->second.role().kind == TieringRole::Kind::finishing ? partitions_.erase(at) : std::next(at);
}

// The role in which the leader of its metadata partition has to delete segments, if any.
std::optional<TieringRole> RemoteLogManager::Driver::collector_role(const TopicPartition& id) {
  const auto& seen = metadata_.state_of(id).seen();
  const auto known = seen.find(id);
  if (known == seen.end() || known->second.is_collected) return std::nullopt;
  const metadata::TopicImage* topic = image_->find_topic(id.topic_id);
  if (topic == nullptr) return TieringRole{TieringRole::Kind::deleted};
  if (!known->second.is_disabling) return std::nullopt;
  const metadata::ConfigValues& values = image_->configs(metadata::ResourceType::topic, topic->name);
  if (is_set(values, "remote.storage.enable") || is_set(values, "remote.log.delete.on.disable")) return std::nullopt;
  return TieringRole{TieringRole::Kind::finishing};
}

void RemoteLogManager::Driver::drop_topic(const Uuid& id) {
  searched_.clear();
  for (auto at = partitions_.lower_bound({id, 0}); at != partitions_.end() && at->first.topic_id == id;) {
    if (at->second.role().kind == TieringRole::Kind::follower) {
      at = partitions_.erase(at);
    } else {
      at++->second.assume({TieringRole::Kind::deleted});
    }
  }
}

io::Task<void> RemoteLogManager::Driver::run() {
  for (;;) {
    co_await reactor_.sleep_until(reactor_.now() + shared_.settings.task_interval);
    co_await poll_all();
  }
}

// The table may change across a suspension, so iteration resumes by key.
io::Task<void> RemoteLogManager::Driver::poll_all() {
  co_await reactor_.sleep_until(reactor_.now());
  is_poll_pending_ = false;
  std::size_t polled = 0;
  for (auto at = partitions_.begin(); at != partitions_.end();) {
    const TopicPartition id = at->first;
    if (at->second.is_collected()) {
      partitions_.erase(at);
    } else {
      resumer_.poll(id);
      at->second.poll();
    }
    if (++polled % polls_per_slice == 0) co_await reactor_.sleep_until(reactor_.now());
    at = partitions_.upper_bound(id);
  }
}

// A topic existed before its segments were recorded. If the image lacks it even after the barrier, it was deleted.
io::Task<void> RemoteLogManager::Driver::collect() {
  for (;;) {
    co_await reactor_.sleep_until(reactor_.now() + shared_.settings.task_interval);
    std::vector<tiering::NamedPartition> found;
    const std::set<std::int32_t> watched = metadata_.watched();
    for (const std::int32_t index : watched) co_await find_collectable(index, found);
    if (found.empty()) continue;
    const Result<void> is_current = co_await shared_.barrier.wait();
    if (!is_current.has_value()) continue;
    for (const tiering::NamedPartition& name : found)
      if (const std::optional<TieringRole> role = collector_role(name.id))
        partitions_.try_emplace(name.id, shared_, name).first->second.assume(*role);
  }
}

io::Task<void> RemoteLogManager::Driver::find_collectable(std::int32_t index,
                                                          std::vector<tiering::NamedPartition>& found) {
  const tiering::MetadataPartition& state = metadata_.state_at(index);
  if (std::exchange(searched_[index], state.seen_changes()) == state.seen_changes()) co_return;
  const auto is_deleted = [](const auto& entry) { return entry.second.role().kind == TieringRole::Kind::deleted; };
  std::size_t visited = 0;
  std::optional<std::size_t> collecting;
  for (auto at = state.seen().begin(); at != state.seen().end();) {
    const TopicPartition id = at->first;
    if (&metadata_.state_of(id) == &state && collector_role(id).has_value()) {
      searched_.erase(index);
      if (!collecting.has_value()) collecting = std::ranges::count_if(partitions_, is_deleted);
      if (*collecting + found.size() >= collected_at_once_max) break;
      if (!partitions_.contains(id)) found.push_back({at->second.topic, id});
    }
    if (++visited % (polls_per_slice * 10) == 0) co_await reactor_.sleep_until(reactor_.now());
    at = state.seen().upper_bound(id);
  }
}

RemoteLogManager::RemoteLogManager(Deps deps, Options options) : deps_(std::move(deps)), options_(std::move(options)) {}

RemoteLogManager::~RemoteLogManager() = default;

void RemoteLogManager::begin(BrokerEpoch epoch) {
  const auto settings = configs::resolve_tiering_settings(options_.broker_configs);
  HW_CHECK(settings.has_value());
  driver_ = std::make_unique<Driver>(*this, epoch, *settings);
}

void RemoteLogManager::stop() { driver_.reset(); }

const tiering::SegmentIndex* RemoteLogManager::find_index(const TopicPartition& partition) const {
  return driver_ != nullptr ? driver_->metadata().find_index(partition) : nullptr;
}

io::Future<bool> RemoteLogManager::catch_up(const TopicPartition& partition) {
  return driver_ != nullptr ? driver_->catch_up(partition) : io::Future<bool>::ready(false);
}

io::Future<Offset> RemoteLogManager::confirm_copies(const TopicPartition& partition, Offset end) {
  TieredPartition* tiered = driver_ != nullptr ? driver_->find(partition) : nullptr;
  return tiered != nullptr ? tiered->confirm_copies(end) : io::Future<Offset>::ready(no_offset);
}

void RemoteLogManager::check_end(const TopicPartition& partition) {
  if (driver_ != nullptr) driver_->resumer().start(partition);
}

api::ReplicaFault RemoteLogManager::fault_of(const TopicPartition& partition) const {
  if (driver_ != nullptr && driver_->resumer().is_behind(partition)) return api::ReplicaFault::remote_unreadable;
  const TieredPartition* tiered = driver_ != nullptr ? driver_->find(partition) : nullptr;
  const api::ReplicaFault fault = tiered != nullptr ? tiered->fault() : api::ReplicaFault::none;
  const auto save = failing_saves_.find(partition);
  if (fault != api::ReplicaFault::none || save == failing_saves_.end()) return fault;
  const bool has_lasted = deps_.cores.reactor(deps_.self).now() - save->second >= tiering_failure_tolerance;
  return has_lasted ? api::ReplicaFault::store_failing : fault;
}

bool RemoteLogManager::is_tiered(const Uuid& topic_id) const {
  return is_tiered_in(*deps_.publisher.image(), topic_id);
}

void RemoteLogManager::hold(RemovedLog log, std::function<void()> release) {
  if (driver_ != nullptr) return driver_->removed_logs().hold(std::move(log), std::move(release));
  deps_.logger.warn("{} is not deleted, because the remote copies of its records cannot be checked now", log.path);
}

std::vector<RemovedLog> RemoteLogManager::kept_logs() const {
  if (driver_ == nullptr) return {};
  return {driver_->removed_logs().kept().begin(), driver_->removed_logs().kept().end()};
}

void RemoteLogManager::note_save(const TopicPartition& partition, Save save) {
  if (save == Save::failed) {
    failing_saves_.try_emplace(partition, deps_.cores.reactor(deps_.self).now());
    note_saved_start(partition, INT64_MAX);
  } else {
    failing_saves_.erase(partition);
  }
  counters_.failing_saves = failing_saves_.size();
}

bool RemoteLogManager::may_save() const {
  if (driver_ == nullptr) return false;
  driver_->claims().start();
  return driver_->claims().is_sole_writer();
}

void RemoteLogManager::note_saved_start(const TopicPartition& partition, Offset start) {
  if (TieredPartition* tiered = driver_ != nullptr ? driver_->find(partition) : nullptr)
    tiered->note_saved_start(start);
}

std::optional<TieredPartitionStats> RemoteLogManager::stats(const TopicPartition& partition) const {
  const TieredPartition* tiered = driver_ != nullptr ? driver_->find(partition) : nullptr;
  return tiered != nullptr ? std::optional(tiered->stats()) : std::nullopt;
}

}  // namespace highwater::engine
