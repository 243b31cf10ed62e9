// The active controller: requests and the clock against the image, out come records and the answer. It never changes
// the image itself: the driver writes the records, feeds them through the metadata loader and tells the controller with
// on_image(); an answer may leave when its records are committed. One owner; only soft state (who is alive) of its own.
// Kafka: QuorumController with its control managers.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "broker/machines/controller/cluster_index.h"
#include "broker/machines/controller/delegation_tokens.h"
#include "broker/machines/controller/heartbeats.h"
#include "broker/machines/controller/partition_change.h"
#include "broker/machines/controller/refusals.h"
#include "broker/machines/controller/unclean_recovery.h"
#include "common/foundation/base/random.h"
#include "common/machines/configs/topic_settings.h"
#include "common/machines/metadata/image.h"
#include "common/machines/metadata/records.h"
#include "common/protocol/messages/fwd.h"

namespace highwater::liveness {
struct AcksOneTopics;
}

namespace highwater::controller {

struct ControllerSettings {
  NodeId node = no_node;
  std::string cluster_id;
  Duration session_timeout = Duration::from_ms(9000);       // broker.session.timeout.ms
  Duration lost_connection_grace = Duration::from_ms(250);  // highwater.lost.connection.grace.ms
  // leader.imbalance.check.interval.seconds; none: auto.leader.rebalance.enable=false
  std::optional<Duration> balance_interval = Duration::from_seconds(300);
  Duration rescue_interval = Duration::from_seconds(300);  // unclean.leader.election.interval.ms
  std::int32_t default_partitions = 1;                     // num.partitions
  std::int16_t default_replication_factor = 1;             // default.replication.factor
  bool topic_deletion = true;                              // delete.topic.enable
  configs::TopicSettings topic_defaults;                   // of this node's configuration
  configs::ConfigMap broker_configs;                       // this node's configuration as text, for what answers show
  // A driver calls recover_partitions(). Otherwise Kafka's rules elect the last known leader or the first live replica.
  bool compares_logs = false;
  std::vector<NodeId> static_voters;  // controller.quorum.voters
};

// An atomic decision is one batch of the log; of the others a prefix alone does no harm.
enum class Atomicity : std::uint8_t { atomic, divisible };

template <class Answer>
struct Decision {
  metadata::Records records;
  Answer answer;
  Atomicity atomicity = Atomicity::atomic;
  // What the quorum is to raise kraft.version to, after the records: no metadata record does.
  std::optional<std::int16_t> kraft_version = std::nullopt;
};

struct Moment {
  Instant now;
  Offset next_offset = 0;  // that the first record of the decision will get
};

class Controller {
 public:
  explicit Controller(ControllerSettings settings);

  // This node became the active controller with this image: everyone who is registered counts as alive from now.
  void activate(metadata::ImageHandle image, Instant now);
  // After the records of each decision (and after activate), in order.
  void on_image(metadata::ImageHandle image, const metadata::MetadataDelta& delta);

  Decision<messages::BrokerRegistrationResponse> register_broker(const messages::BrokerRegistrationRequest& request,
                                                                 const Moment& moment);
  Decision<messages::BrokerHeartbeatResponse> heartbeat(const messages::BrokerHeartbeatRequest& request,
                                                        const Moment& moment);
  // Some of the `voters` may be brokers that have not started yet (default_replication.h).
  Decision<messages::CreateTopicsResponse> create_topics(const messages::CreateTopicsRequest& request, Random& random,
                                                         std::span<const NodeId> voters = {});
  Decision<messages::DeleteTopicsResponse> delete_topics(const messages::DeleteTopicsRequest& request);
  // Every resource for itself; a resource whose change is refused keeps what it has.
  Decision<messages::IncrementalAlterConfigsResponse> alter_configs(
      const messages::IncrementalAlterConfigsRequest& request) const;
  Decision<messages::AlterConfigsResponse> alter_configs(const messages::AlterConfigsRequest& request) const;
  Decision<messages::AllocateProducerIdsResponse> allocate_producer_ids(
      const messages::AllocateProducerIdsRequest& request);
  Decision<messages::UnregisterBrokerResponse> unregister_broker(const messages::UnregisterBrokerRequest& request);
  Decision<messages::CreatePartitionsResponse> create_partitions(const messages::CreatePartitionsRequest& request,
                                                                 Random& random);
  Decision<messages::ElectLeadersResponse> elect_leaders(const messages::ElectLeadersRequest& request);
  // assign_directories.cc
  Decision<messages::AssignReplicasToDirsResponse> assign_replicas_to_dirs(
      const messages::AssignReplicasToDirsRequest& request);
  // alter_partition.cc
  Decision<messages::AlterPartitionResponse> alter_partition(const messages::AlterPartitionRequest& request) const;
  Decision<messages::AlterPartitionReassignmentsResponse> alter_reassignments(
      const messages::AlterPartitionReassignmentsRequest& request);
  Decision<messages::ListPartitionReassignmentsResponse> list_reassignments(
      const messages::ListPartitionReassignmentsRequest& request) const;
  // The registrations of `retired` controllers hold no level back.
  Decision<messages::UpdateFeaturesResponse> update_features(const messages::UpdateFeaturesRequest& request,
                                                             std::span<const NodeId> retired = {}) const;
  Decision<messages::AlterClientQuotasResponse> alter_client_quotas(
      const messages::AlterClientQuotasRequest& request) const;
  Decision<messages::AlterUserScramCredentialsResponse> alter_scram_credentials(
      const messages::AlterUserScramCredentialsRequest& request) const;

  // In upkeep.cc. The last connection of this life of the broker has closed: its process is most likely dead, and
  // tick() fences it unless something is heard of it within the grace time. May bring next_deadline() forward.
  // `setup_time` is how long the handshakes of its connections took.
  void on_connection_lost(NodeId broker, BrokerEpoch epoch, Instant now, Duration setup_time = {});
  // A sign of life that is no heartbeat, such as a fetch of the metadata log.
  void on_contact(NodeId broker);
  // All brokers that respond to other brokers. Closed connections do not end their sessions. May bring next_deadline()
  // forward.
  void set_reached(const std::map<NodeId, BrokerEpoch>& brokers, Instant now) { heartbeats_.set_reached(brokers, now); }
  const BrokerHeartbeats& heartbeats() const { return heartbeats_; }
  // Instead of fence_silent(), for a broker that leads a replicated partition of these topics, or is needed for
  // min.insync.replicas: takes it out of all other in-sync sets. Returns nothing for any other broker.
  std::optional<metadata::Records> demote_silent(NodeId broker, BrokerEpoch epoch,
                                                 const liveness::AcksOneTopics& kept) const;
  // Fences a broker that several nodes find silent, and ends its session. No records if it is fenced or has restarted.
  // Returns nothing if that would cause an unclean election, which waits for the end of the session.
  std::optional<metadata::Records> fence_silent(NodeId broker, BrokerEpoch epoch);
  bool fencing_is_long(NodeId broker) const;
  // In unreachable_brokers.cc. `brokers` replaces the list of those that run, but that no other broker can reach. Other
  // in-sync replicas take their leaderships, except in `kept_topics` (ascending), and preferred elections
  // pass them over. Call again while the list is not empty. The records are divisible.
  metadata::Records set_unreachable(std::vector<NodeId> brokers, Instant now,
                                    const std::vector<Uuid>& kept_topics = {});
  bool is_unreachable(NodeId broker) const;
  // Those without disk space for new partitions, which avoid them.
  void set_full_brokers(const std::vector<NodeId>& brokers) { full_brokers_ = brokers; }
  // What is due by itself: fences one broker, or elects leaders. Call again while records come. They are divisible.
  metadata::Records tick(Instant now);
  bool tick_is_long(Instant now) const;  // for a turn of the loop (rule L1)
  Instant next_deadline() const;
  // Two of the things that tick() does in their time.
  metadata::Records balance_leaders() const;
  metadata::Records rescue_partitions() const;
  // Elects the longest logs of partitions without a sound eligible replica. Call with the reports for the queries of
  // earlier steps, while recovery().is_due(), and at recovery().next_deadline().
  RecoveryStep recover_partitions(const std::vector<LogReport>& reports, Instant now);
  // `node` may have been sent the metadata log below `log_end`. Call for all nodes before each recover_partitions().
  void on_metadata_fetch(NodeId node, Offset log_end) { recovery_.on_metadata_fetch(node, log_end); }
  bool recovery_is_long() const;
  const UncleanRecovery& recovery() const { return recovery_; }

  const metadata::MetadataImage& image() const { return *image_; }
  const ControllerSettings& settings() const { return settings_; }
  DelegationTokens& tokens() { return tokens_; }
  const DelegationTokens& tokens() const { return tokens_; }

 private:
  struct ConfigChange;
  struct NewTopicDefaults;
  struct Wanted;  // a topic of one CreateTopics request on its way
  enum class Departure : std::uint8_t { fenced, leaving, unclean };
  enum class FactorChange : std::uint8_t { allowed, refused };

  // Partition changes, in controller_partitions.cc.
  PartitionRules rules_for(const metadata::TopicImage& topic, std::int32_t index,
                           const metadata::PartitionImage& partition) const;
  void shift_partitions(const PartitionSet& partitions, const Electorate& electorate, NodeId lost_uncleanly,
                        metadata::Records& records) const;
  void take_from(NodeId broker, Departure departure, metadata::Records& records) const;
  void doubt_last_in_sync(NodeId broker, const PartitionSet& partitions);
  void give_to(NodeId broker, metadata::Records& records) const;
  void fence(NodeId broker, metadata::Records& records) const;

  // In upkeep.cc.
  void schedule_upkeep(Instant now);
  metadata::Records fence_expired(Instant now);

  // Brokers, in controller_brokers.cc.
  bool is_successor(const messages::BrokerRegistrationRequest& request, const metadata::BrokerImage& existing) const;
  std::int16_t refuse_registration(const messages::BrokerRegistrationRequest& request, Instant now) const;
  std::int16_t check_epoch(NodeId broker, BrokerEpoch epoch) const;
  api::ErrorCode assign_directory(NodeId broker, const TopicPartition& where, const Uuid& directory,
                                  metadata::Records& records) const;
  void change_standing(const messages::BrokerHeartbeatRequest& request, BrokerStanding next,
                       metadata::Records& records) const;
  void note_directories(const messages::BrokerHeartbeatRequest& request, metadata::Records& records) const;

  // Topics, in create_topics.cc and create_topics_layout.cc.
  bool name_and_configs_fit(Wanted& wanted) const;
  bool lay_out(Wanted& wanted, const NewTopicDefaults& defaults, Random& random) const;
  bool lay_out_manually(Wanted& wanted) const;
  bool add_partition(Wanted& wanted, std::vector<NodeId> brokers) const;
  void write_topic(const Wanted& wanted, metadata::Records& records) const;
  void describe_topic(const Wanted& wanted, messages::create_topics_response_parts::CreatableTopicResult& result) const;

  // Who says that it leads a partition of which topic.
  struct Leadership {
    NodeId leader;
    const metadata::TopicImage& topic;
  };
  // In alter_partition.cc; the partition becomes what the records make of it.
  api::ErrorCode propose_isr(const Leadership& leadership,
                             const messages::alter_partition_request_parts::PartitionData& proposal,
                             metadata::PartitionImage& partition, metadata::Records& records) const;

  // One part of a request each: records, or why not. In create_partitions.cc, elect_leaders.cc, alter_reassignments.cc.
  std::optional<Refusal> add_partitions(const messages::create_partitions_request_parts::CreatePartitionsTopic& wish,
                                        Random& random, metadata::Records& records) const;
  std::optional<Refusal> elect_leader(const metadata::TopicImage& topic, std::int32_t index, ElectionRule rule,
                                      metadata::Records& records) const;
  void elect_everywhere(ElectionRule rule, Decision<messages::ElectLeadersResponse>& decision) const;
  // What one request has changed so far. When it names a partition twice, the second move starts from the result of the
  // first.
  struct Moves {
    metadata::Records& records;
    std::map<TopicPartition, metadata::PartitionImage> moved = {};
  };
  std::optional<Refusal> reassign(
      const metadata::TopicImage& topic,
      const messages::alter_partition_reassignments_request_parts::ReassignablePartition& target,
      FactorChange factor_change, Moves& moves) const;
  // Configurations, in configs_alter.cc and configs_rules.cc.
  ConfigChange config_change(std::int8_t type, std::string_view name) const;
  std::optional<Refusal> check_change(const ConfigChange& change) const;
  std::optional<Refusal> check_step(const ConfigChange& change, std::string_view key,
                                    const std::optional<std::string>& value) const;
  std::optional<Refusal> check_topic_configs(const ConfigChange& change) const;
  std::optional<Refusal> check_existence(const ConfigChange& change) const;
  void clear_elr_as_needed(metadata::Records& records) const;
  void take_broker_configs();

  bool elr_enabled() const;
  metadata::Records elr_safety_records() const;

  ControllerSettings settings_;
  metadata::ImageHandle image_;
  configs::ConfigMap broker_configs_;      // what holds for this node now
  configs::TopicSettings topic_defaults_;  // and so for topics without a configuration of their own
  ClusterIndex index_;
  UncleanRecovery recovery_;
  BrokerHeartbeats heartbeats_;
  DelegationTokens tokens_;
  Instant next_balance_ = Instant::never();
  Instant next_rescue_ = Instant::never();
  std::vector<NodeId> unreachable_;
  std::vector<NodeId> full_brokers_;
  std::map<NodeId, Offset> registration_offsets_;  // of the RegisterBrokerRecord, which may follow the broker epoch
};

}  // namespace highwater::controller
