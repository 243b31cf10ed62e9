#include "broker/node/core_rooms.h"

#include <fmt/format.h>

#include <algorithm>

#include "broker/engine/quorum/quorum.h"
#include "broker/node/access_control.h"
#include "broker/node/follower_settings.h"
#include "broker/node/hidden_settings.h"
#include "broker/node/listening.h"
#include "broker/node/liveness_settings.h"
#include "broker/node/memory_budget.h"
#include "broker/node/memory_relief.h"
#include "broker/node/registry_client.h"
#include "common/machines/configs/values.h"
#include "common/protocol/api/internal_topics.h"

namespace highwater::node {
namespace {

// A call to a paused broker must last until it returns or is replaced. Otherwise producers get an error for a mere
// pause.
Duration transaction_call_timeout(const configs::BrokerSettings& settings) {
  const Duration shortest = engine::TxnPeers::Options{}.answer_timeout;
  if (liveness_options(settings).replaces_brokers) return shortest;
  return std::clamp(settings.lifecycle.session_timeout, shortest, Duration::from_seconds(30));
}

engine::ReplicaManagerOptions host_options(const CoreDeps& deps) {
  const configs::BrokerSettings& settings = deps.settings;
  engine::ReplicaManagerOptions options;
  options.node_id = settings.node_id;
  options.directories = deps.directories.all();
  options.open_files = deps.log_files;
  options.producer_check_interval = settings.log.producer_id_expiration_check_interval;
  options.initial_task_delay = settings.log.initial_task_delay;
  options.retention_check_interval = settings.log.retention_check_interval;
  options.producer_expiration_ms = settings.log.producer_id_expiration.ms();
  options.max_decompressed_batch_bytes = static_cast<std::uint64_t>(settings.own.max_decompressed_batch_bytes);
  const MemoryBudget budget = core_memory_budget(settings, deps.cores.count());
  options.tail_bytes = budget.tails;
  options.index_bytes = budget.indexes;
  options.scan_bytes = budget.scans;
  options.fetch_bytes = budget.responses;
  options.memory = deps.memory;
  const configs::ConfigReader config(configs::Scope::broker, settings.text);
  options.large_write_bytes = static_cast<std::uint64_t>(config.integer("highwater.large.write.bytes"));
  options.journal_bytes = static_cast<std::uint64_t>(config.integer("highwater.journal.bytes"));
  options.journal_groups = &deps.journal_groups;
  options.journal_age_max = settings.log.flush_offset_checkpoint_interval;
  options.set_aside_retention = Duration::from_ms(config.integer("highwater.set.aside.retention.ms"));
  options.lag_max = settings.fetch.replica_lag_max;
  options.follower_silence_max = settings.own.follower_silence_max;
  if (deps.make_validation_thread != nullptr) options.validation_thread = deps.make_validation_thread();
  return options;
}

std::string broker_context(const configs::BrokerSettings& settings, std::string_view room) {
  return fmt::format("[{} id={}] ", room, settings.node_id);
}

Logger remote_storage_logger(const CoreDeps& deps) {
  return deps.log.named("org.apache.kafka.server.log.remote.storage.RemoteLogManager",
                        broker_context(deps.settings, "RemoteLogManager"));
}

std::optional<tiering::DirectoryIdentity> first_directory(const CoreDeps& deps) {
  const auto& times = deps.remote_storage.directories_created_ns;
  for (const engine::LogDirs::Directory& directory : deps.directories.all())
    if (const auto created = times.find(directory.path); created != times.end())
      return tiering::DirectoryIdentity{directory.id, created->second};
  return std::nullopt;
}

}  // namespace

std::uint64_t CoreComponents::messages_received() const { return cores->messages_to(self); }

CoreRooms::CoreRooms(CoreDeps deps)
    : deps_(std::move(deps)),
      reactor_(deps_.cores.reactor(deps_.self)),
      host_({deps_.cores, deps_.self,
             deps_.log.named("kafka.log.LogManager", broker_context(deps_.settings, "LogManager")), deps_.directories,
             deps_.cleaner_slots},
            host_options(deps_)),
      coordination_({deps_.cores, deps_.self, host_, publisher_,
                     deps_.log.named("org.apache.kafka.coordinator.group.GroupCoordinatorService",
                                     broker_context(deps_.settings, "GroupCoordinator")),
                     deps_.log.named("kafka.coordinator.transaction.TransactionCoordinator",
                                     broker_context(deps_.settings, "TransactionCoordinator")),
                     deps_.log.named("org.apache.kafka.coordinator.share.ShareCoordinatorService",
                                     broker_context(deps_.settings, "ShareCoordinator")),
                     deps_.settings.node_id},
                    coordination_settings(deps_.settings.text)) {}

void CoreRooms::open_doors(engine::Quorum& quorum, const Hosts& hosts, std::string cluster_id) {
  if (RegistryClient* registry = deps_.security.registry())
    host_.schemas().connect(*registry, checker_options(deps_.settings.text));
  partitions_.emplace(deps_.cores, deps_.self, hosts.partitions, publisher_.image());
  groups_.emplace(deps_.cores, deps_.self, hosts.coordination, publisher_.image());
  controller_.emplace(deps_.cores, deps_.self, quorum.router());
  producer_ids_.emplace(reactor_, *controller_);
  open_doors_of_transactions(hosts);
  connect_share_state(hosts);
  connect_remote_storage(hosts);
  in_sync_changes_.emplace(engine::InSyncChanges::Deps{
      reactor_, *controller_, host_,
      deps_.log.named("kafka.server.AlterPartitionManager", broker_context(deps_.settings, "AlterPartitionManager"))});
  engine::FetcherOptions fetching = fetcher_options(deps_.settings);
  fetching.security = deps_.security.inter_broker();
  fetcher_.emplace(engine::Fetcher::Deps{deps_.cores, deps_.self, host_, publisher_.image(), deps_.log,
                                         &quorum.compaction_changes()},
                   std::move(fetching));
  engine::RepairOptions repairing = repair_options(deps_.settings, deps_.cores.owner_count());
  repairing.security = deps_.security.inter_broker();
  repairer_.emplace(
      engine::Repairer::Deps{reactor_, host_, *controller_, publisher_.image(),
                             deps_.log.named("kafka.log.LogRepair", broker_context(deps_.settings, "LogRepair"))},
      repairing);
  disk_monitor_.emplace(
      engine::DiskMonitor::Deps{
          reactor_, host_, *controller_, publisher_.image(), deps_.settings.node_id, deps_.self,
          deps_.log.named("highwater.DiskMonitor", broker_context(deps_.settings, "DiskMonitor"))},
      disk_stall_max(deps_.settings));
  server::FetchSessionOptions sessions;
  sessions.memory = deps_.memory;
  sessions.core = deps_.self;
  sessions.cores = deps_.cores.count();
  sessions.slots = (static_cast<std::size_t>(deps_.settings.fetch.session_slots) + sessions.cores - 1) / sessions.cores;
  fetch_sessions_.emplace(sessions, reactor_.random().split(deps_.self));
  topic_creation_.emplace(
      server::TopicCreation::Deps{reactor_, deps_.settings, *controller_, *partitions_, deps_.status,
                                  deps_.log.named("kafka.server.DefaultAutoTopicCreationManager",
                                                  broker_context(deps_.settings, "AutoTopicCreationManager"))});
  feed_.emplace(PartitionFeed::Deps{deps_.cores, deps_.self, publisher_, host_, deps_.settings,
                                    deps_.log.named("kafka.server.metadata.BrokerMetadataPublisher",
                                                    broker_context(deps_.settings, "BrokerMetadataPublisher")),
                                    hosts.throttles});
  doors_.reactor = &reactor_;
  doors_.settings = &deps_.settings;
  doors_.config_validator = &deps_.config_validator;
  doors_.cluster_id = std::move(cluster_id);
  doors_.metadata = &publisher_;
  doors_.partitions = &*partitions_;
  doors_.fetch_memory = &host_.fetch_memory();
  doors_.groups = &*groups_;
  doors_.controller = &*controller_;
  doors_.producer_ids = &*producer_ids_;
  doors_.fetch_sessions = &*fetch_sessions_;
  doors_.belongings = &*fetch_sessions_;
  doors_.topic_creation = &*topic_creation_;
  doors_.status = &deps_.status;
  doors_.memory = deps_.memory;
  doors_.log_levels = &deps_.log_levels;
  doors_.group_sources = deps_.security.group_sources();
  authorizer_ = make_authorizer(deps_.settings, doors_.group_sources, publisher_.image(), deps_.log, deps_.log_levels);
  if (authorizer_) authorizer_->set_loaded();
  doors_.authorizer = authorizer_.get();
  doors_.quotas = &deps_.quotas;
  doors_.activity =
      &activity_.emplace(deps_.diagnostics, deps_.self, server::ListenerKind::broker, publisher_.image(), deps_.log);
}

void CoreRooms::open_doors_of_transactions(const Hosts& hosts) {
  const NodeId self = deps_.settings.node_id;
  const metadata::ImageHandle& image = publisher_.image();
  txn_peers_.emplace(reactor_, image,
                     engine::TxnPeers::Options{.node_id = self,
                                               .listener = deps_.settings.inter_broker_listener_name,
                                               .answer_timeout = transaction_call_timeout(deps_.settings),
                                               .security = deps_.security.inter_broker()});
  markers_.emplace(
      engine::Markers::Deps{deps_.cores, deps_.self, self, *partitions_, hosts.coordination, image, *txn_peers_,
                            deps_.log.named("kafka.coordinator.transaction.TransactionMarkerChannelManager",
                                            broker_context(deps_.settings, "Transaction Marker Channel Manager"))});
  transactions_.emplace(engine::TxnDoor::Deps{deps_.cores, deps_.self, self, hosts.coordination, image, *txn_peers_});
  txn_writes_.emplace(engine::TxnWrites::Deps{reactor_, *partitions_, *transactions_, image},
                      txn_write_options(deps_.settings.text));
  coordination_.help_transactions({&*producer_ids_, &*markers_});
  doors_.markers = &*markers_;
  doors_.transactions = &*transactions_;
  doors_.txn_writes = &*txn_writes_;
}

void CoreRooms::connect_share_state(const Hosts& hosts) {
  share_state_.emplace(deps_.cores, deps_.self, hosts.coordination, publisher_.image());
  const auto create_topic = [this] { topic_creation_->ask_for_state_topic(api::share_group_state_topic); };
  share_persister_.emplace(
      engine::ShareStateClient::Deps{reactor_, *share_state_, publisher_.image(), create_topic, deps_.settings.node_id,
                                     deps_.settings.inter_broker_listener_name, deps_.security.inter_broker()});
  end_offsets_.emplace(reactor_, publisher_.image(), deps_.settings.node_id, deps_.settings.inter_broker_listener_name,
                       deps_.security.inter_broker());
  doors_.end_offsets = &*end_offsets_;
  coordination_.use_share_persister(*share_persister_);
  doors_.share_state = &*share_state_;
  doors_.share_persister = &*share_persister_;
  dead_letter_client_.emplace(engine::DeadLetterClient::Deps{
      reactor_, *controller_, publisher_.image(), deps_.settings.text, deps_.settings.node_id,
      deps_.settings.inter_broker_listener_name, deps_.security.inter_broker()});
  share_partitions_.emplace(engine::SharePartitions::Deps{
      deps_.cores, deps_.self, hosts.shares, publisher_.image(), host_, *partitions_, *share_persister_,
      *dead_letter_client_,
      deps_.log.named("kafka.server.share.SharePartition", broker_context(deps_.settings, "SharePartition"))});
  doors_.share_partitions = &*share_partitions_;
}

void CoreRooms::connect_remote_storage(const Hosts& hosts) {
  const configs::BrokerSettings& settings = deps_.settings;
  const auto tiering = configs::resolve_tiering_settings(settings.text);
  if (!tiering.has_value() || !tiering->is_enabled) return;
  remote_storage_.emplace(reactor_, deps_.remote_storage, tiering->format, deps_.cores.count());
  remote_log_manager_.emplace(
      engine::RemoteLogManager::Deps{deps_.cores, deps_.self, publisher_, host_, *controller_, *remote_storage_,
                                     remote_storage_logger(deps_), hosts.throttles.uploads},
      engine::RemoteLogManager::Options{settings.node_id, settings.text, settings.inter_broker_listener_name,
                                        deps_.security.inter_broker(), first_directory(deps_)});
  engine::IndexCatchUp catch_up = [this](const TopicPartition& id) { return remote_log_manager_->catch_up(id); };
  remote_reads_.emplace(
      publisher_, settings,
      engine::RemoteReads::Deps{reactor_, remote_storage_logger(deps_), host_.hosted(), *remote_log_manager_,
                                std::move(catch_up), *remote_storage_, deps_.remote_fetch_quota, deps_.cores.count()},
      *tiering);
  remote_segments_.emplace(reactor_, host_.hosted(), *remote_log_manager_, *remote_storage_, &*remote_log_manager_);
  remote_segments_->use_image(publisher_.image());
  epoch_restorer_.emplace(deps_.cores, deps_.self, remote_storage_logger(deps_), host_, *remote_segments_);
  snapshot_restorer_.emplace(reactor_, remote_storage_logger(deps_), host_.hosted(), *remote_segments_);
}

io::Task<void> CoreRooms::probe_remote_storage() {
  if (!remote_storage_) co_return;
  const auto probed = co_await remote_storage_->probe();
  if (!probed.has_value())
    remote_storage_logger(deps_).error("The remote store is not usable: {}", probed.error().text);
}

Result<void> CoreRooms::listen(const std::vector<configs::Endpoint>& endpoints) {
  server::ServerOptions options =
      server_options(deps_.settings, deps_.security, deps_.connections, endpoints, deps_.cores.count());
  options.core = deps_.self;
  options.metrics_clock = deps_.metrics_clock;
  if (deps_.cores.count() > 1) options.exchange = &deps_.exchange;
  const Logger log =
      deps_.log.named("kafka.network.SocketServer",
                      fmt::format("[SocketServer listenerType=BROKER, nodeId={}] ", deps_.settings.node_id));
  server_.emplace(deps_.handlers, doors_, std::move(options), log);
  return server_->listen();
}

io::Task<void> CoreRooms::load(std::vector<engine::FoundLog> found) {
  for (engine::FoundLog& log : found) host_.found(std::move(log));
  coordination_feed_.emplace(publisher_, coordination_, *txn_writes_, deps_.settings);
  feed_->start();
  if (deps_.self == 0) {
    watch_.emplace(publisher_, deps_.settings.node_id, deps_.security, deps_.log.named("kafka.server.KafkaConfig"));
    watch_->start();
    warn_of_hidden_settings(deps_.settings, *publisher_.image(), deps_.log.named("kafka.server.KafkaConfig"));
  }
  host_.retire_strays();
  co_await host_.settled();
}

void CoreRooms::serve(engine::ProducerIdOwner owner) {
  producer_ids_->set_owner(owner);
  in_sync_changes_->set_owner(owner.broker, owner.epoch);
  fetcher_->begin(owner.epoch);
  repairer_->begin(owner.epoch);
  disk_monitor_->begin(owner.epoch);
  if (remote_log_manager_) remote_log_manager_->begin(owner.epoch);
  if (remote_storage_)
    catalog_writer_.emplace(engine::CatalogWriter::Deps{reactor_, publisher_.image(), host_.hosted(), coordination_,
                                                        remote_storage_->store(), remote_storage_logger(deps_)},
                            *configs::resolve_tiering_settings(deps_.settings.text), doors_.cluster_id);
  server_->serve();
  relief_.emplace(reactor_.ready()).spawn(relieve_memory(doors_, host_, *server_));
}

io::Task<void> CoreRooms::stop_serving(Duration patience) {
  // Members that wait for the others of their group would keep their connections open to the last moment.
  coordination_.stop();
  if (remote_log_manager_) remote_log_manager_->stop();
  catalog_writer_.reset();
  relief_.reset();
  if (share_persister_) share_persister_->stop();
  if (server_) co_await server_->stop(patience);
}

io::Task<void> CoreRooms::stop_partitions() {
  if (fetcher_) fetcher_->stop();
  watch_.reset();
  feed_.reset();
  coordination_feed_.reset();
  co_await host_.stop();
}

}  // namespace highwater::node
