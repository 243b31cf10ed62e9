// The admin client. <highwater/client.h> includes it and states what holds for the whole library.
//
//   auto admin = kafka::Admin::open({{"bootstrap.servers", "localhost:9092"}});
//   auto created = admin->create_topic({.name = "orders", .partitions = 6});
//   auto ends = admin->with({.retries = 0}).list_offsets({{"orders", 0}, {"orders", 1}}, kafka::latest);
#pragma once

#include <highwater/types.h>

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace highwater::kafka {

// A call about many items combines them in few requests and has a result for each. The error of a whole request
// appears under each of its items.
template <class Key, class Value = void>
using Results = std::map<Key, Result<Value>>;

struct NewTopic {
  std::string name = {};
  std::optional<std::int32_t> partitions = {};  // nothing: as many as the brokers are set to give
  std::optional<std::int16_t> replicas = {};    // the same
  Config settings = {};                         // retention.ms, min.insync.replicas and others of a topic
  // The brokers of each partition, instead of `partitions` and `replicas`.
  std::vector<std::vector<std::int32_t>> assignments = {};
};

struct PartitionFacts {
  std::int32_t leader = -1;  // a broker; -1 while there is none
  std::int32_t leader_epoch = -1;
  std::vector<std::int32_t> replicas = {};
  std::vector<std::int32_t> in_sync = {};
  std::vector<std::int32_t> offline = {};  // on brokers that are down, or in directories that have failed
  std::int32_t index = 0;
};
struct TopicFacts {
  std::string name = {};
  std::string id = {};
  bool is_internal = false;
  std::vector<PartitionFacts> partitions = {};  // by index
};

struct Broker {
  std::int32_t id = -1;
  std::string host = {};
  std::uint16_t port = 0;
  std::string rack = {};  // empty: none is known
  bool is_fenced = false;
};
struct ClusterFacts {
  std::string id = {};
  std::int32_t controller = -1;
  std::vector<Broker> brokers = {};
};
// Topics and the live brokers, from one response.
struct Metadata {
  std::vector<Broker> brokers = {};
  Results<std::string, TopicFacts> topics = {};
};

// Whose settings: the name is that of a topic, the number of a broker (empty: the default of all brokers), or the name
// of a subscription or a group. The numbers are Kafka's.
enum class Owner : std::int8_t { topic = 2, broker = 4, broker_logger = 8, client_metrics = 16, group = 32 };
// Where a value comes from. The numbers are Kafka's.
enum class SettingSource : std::int8_t {
  unknown = 0,
  topic = 1,
  this_broker = 2,
  all_brokers = 3,
  file = 4,
  by_default = 5,
  logger = 6,
  client_metrics = 7,
  group = 8,
};
struct SettingSynonym {
  std::string name = {};
  std::optional<std::string> value = {};
  SettingSource source = SettingSource::unknown;
};
struct Setting {
  std::optional<std::string> value = {};  // nothing: it has none, or brokers do not tell it
  bool is_default = false;
  bool is_read_only = false;
  bool is_sensitive = false;
  SettingSource source = SettingSource::unknown;
  std::vector<SettingSynonym> synonyms = {};  // all values that apply, in order of precedence
};
using Settings = std::map<std::string, Setting>;
struct SettingQuery {
  std::vector<std::string> keys = {};  // empty: all
  bool with_synonyms = false;
};
// What no value is given for goes back to its default.
using SettingChanges = std::map<std::string, std::optional<std::string>>;

struct GroupName {
  std::string id = {};
  std::string type = {};      // Classic, Consumer, ...
  std::string state = {};     // Stable, Empty, ...
  std::string protocol = {};  // consumer, connect, ...; empty for a group that only stores offsets
};
struct MemberFacts {
  std::string id = {};
  std::string instance_id = {};  // empty: no static member
  std::string client_id = {};
  std::string host = {};
  Partitions partitions = {};
  std::optional<bool> uses_consumer_protocol = {};  // known only in groups of the type Consumer
};
struct GroupFacts {
  std::string id = {};
  std::string type = {};
  std::string state = {};
  std::string assignor = {};
  std::vector<MemberFacts> members = {};
  std::string protocol = {};
  std::int32_t coordinator = -1;
};

struct ShareGroupFacts {
  std::string id = {};
  std::string state = {};
  std::string assignor = {};
  std::int32_t coordinator = -1;
  std::vector<MemberFacts> members = {};
};
// Empty until the group has fetched from the partition.
struct ShareOffset {
  std::optional<std::int64_t> start = {};  // all records below it are done
  std::optional<std::int64_t> lag = {};
};

struct StreamsGroupFacts {
  struct Subtopology {
    std::string id = {};
    std::vector<std::string> sources = {};
    std::vector<std::string> repartition_sources = {};
    std::vector<std::string> repartition_sinks = {};
    std::vector<std::string> changelogs = {};
  };
  using Tasks = std::map<std::string, std::vector<std::int32_t>>;  // partitions by subtopology
  struct Member {
    std::string id = {};
    std::string client_id = {};
    std::string host = {};
    std::string process_id = {};
    Tasks active = {};
    Tasks standby = {};
    Tasks warmup = {};
    Partitions partitions = {};                    // that the active tasks read
    std::string instance_id = {};                  // empty: no static member
    std::map<std::string, std::string> tags = {};  // client.tag.*
  };

  std::string id = {};
  std::string state = {};
  std::int32_t coordinator = -1;
  std::int32_t topology_epoch = 0;
  std::vector<Subtopology> subtopologies = {};
  std::vector<Member> members = {};
  std::string assignor = {};  // empty before Kafka 4.4
};

struct Reassignment {
  std::vector<std::int32_t> replicas = {};
  std::vector<std::int32_t> adding = {};
  std::vector<std::int32_t> removing = {};
};
// The new brokers of each partition, the preferred leader first. Nothing cancels its reassignment.
using ReplicaTargets = std::map<Partition, std::optional<std::vector<std::int32_t>>>;

struct StoredLog {
  Partition partition = {};
  std::int64_t bytes = 0;
  std::int64_t lag = 0;    // records that it is behind
  bool is_future = false;  // a copy on its way to this directory
};
struct LogDirectory {
  std::string path = {};
  std::optional<Error> error = {};  // the directory has failed
  std::int64_t total_bytes = -1;
  std::int64_t usable_bytes = -1;
  std::vector<StoredLog> logs = {};
};

struct QuorumMember {
  std::int32_t id = -1;
  std::int64_t log_end = 0;
};
struct QuorumFacts {
  std::int32_t leader = -1;
  std::int32_t epoch = 0;
  std::int64_t high_watermark = 0;
  std::vector<QuorumMember> voters = {};
  std::vector<QuorumMember> observers = {};
};

struct FeatureLevels {
  std::int16_t level = 0;  // 0: not in use
  std::int16_t lowest = 0;
  std::int16_t highest = 0;
};

// Whom a quota is for, as {"user", "anna"} and {"client-id", "report"}; without a name: the default of that kind.
using QuotaEntity = std::map<std::string, std::optional<std::string>>;
using Quotas = std::map<std::string, double>;  // producer_byte_rate, consumer_byte_rate, ...
struct QuotaFacts {
  QuotaEntity entity = {};
  Quotas quotas = {};
};

struct ScramFacts {
  std::string mechanism = {};  // SCRAM-SHA-256, SCRAM-SHA-512 or unknown
  std::int32_t iterations = 0;
};

// One entry of an access control list. The numbers are Kafka's.
struct Acl {
  enum class Resource : std::int8_t {
    topic = 2,
    group = 3,
    cluster = 4,  // its name is kafka-cluster
    transactional_id = 5,
    delegation_token = 6,
    user = 7,
  };
  enum class Pattern : std::int8_t { literal = 3, prefixed = 4 };
  enum class Operation : std::int8_t {
    all = 2,
    read = 3,
    write = 4,
    create = 5,
    remove = 6,  // DELETE
    alter = 7,
    describe = 8,
    cluster_action = 9,
    describe_configs = 10,
    alter_configs = 11,
    idempotent_write = 12,
    create_tokens = 13,
    describe_tokens = 14,
    two_phase_commit = 15,
  };
  enum class Permission : std::int8_t { deny = 2, allow = 3 };

  Resource resource = Resource::topic;
  std::string name = {};  // the literal * stands for all
  Pattern pattern = Pattern::literal;
  std::string principal = {};  // as User:anna
  std::string host = "*";      // an address, or from metadata.version 4.4-IV1 a network such as 10.0.0.0/8
  Operation operation = Operation::describe;
  Permission permission = Permission::allow;

  bool operator==(const Acl&) const = default;
};

// For Admin::with(). What is not set stays as it is.
struct CallOptions {
  std::optional<Milliseconds> timeout = {};              // instead of default.api.timeout.ms
  std::optional<Milliseconds> unreachable_timeout = {};  // a shorter limit while connections fail
  std::optional<std::int32_t> retries = {};
  std::optional<bool> waits_for_leaders = {};  // false: a partition without a leader fails at once
  std::optional<std::string> label = {};       // starts error texts, instead of words like "Creating topic 'orders'"
};

// A group's offset with the text that was committed beside it. Brokers accept offset.metadata.max.bytes (4096).
struct CommittedOffset {
  std::int64_t offset = -1;
  std::string metadata = {};

  bool operator==(const CommittedOffset&) const = default;
};
using CommittedOffsets = std::map<Partition, CommittedOffset>;

class AdminBody;

// Describes and changes a cluster. Each call waits for its answer, and is repeated over lost connections and brokers
// that have just changed roles, at most default.api.timeout.ms (60000).
class Admin {
 public:
  // Does not wait for a broker. A setting that is wrong is told here.
  static Result<Admin> open(const Config& config);
  static Result<Admin> open(const Config& config, const Runtime& runtime);
  Admin(Admin&&) noexcept;
  Admin& operator=(Admin&&) noexcept;
  ~Admin();

  // The same client with other options. It is cheap, shares the connections and may outlive this object.
  Admin with(const CallOptions& options) const;

  enum class Fenced : std::uint8_t { omit, include };
  Result<ClusterFacts> describe_cluster(Fenced brokers = Fenced::omit);

  // Topics.
  Result<std::vector<std::string>> list_topics();  // without Kafka's own
  Result<TopicFacts> describe_topic(const std::string& name);
  Result<Metadata> describe_topics(const std::set<std::string>& names);
  Result<Metadata> describe_all_topics();  // with Kafka's own
  Result<void> create_topic(const NewTopic& topic);
  // Tells whether create_topic() would succeed, and changes nothing.
  Result<void> validate_topic(const NewTopic& topic);
  Result<void> delete_topic(const std::string& name);
  Result<void> add_partitions(const std::string& topic, std::int32_t total);
  // Everything below these offsets goes. Gives where the partitions begin now.
  Result<Offsets> delete_records(const Offsets& below);
  // The first offset whose record is not older than the timestamp (or `latest`, `earliest`); -1 if there is none.
  Results<Partition, std::int64_t> list_offsets(const Partitions& partitions, std::int64_t timestamp);

  // Settings that change while brokers run.
  Result<Settings> describe_settings(Owner owner, const std::string& name, const SettingQuery& query = {});
  Results<std::string, Settings> describe_settings_of(Owner owner, const std::set<std::string>& names,
                                                      const SettingQuery& query = {});
  // The names of all owners of a kind. Of groups: those that have settings, whether they exist or not. Needs Kafka 4.1.
  Result<std::vector<std::string>> list_setting_owners(Owner owner);
  Result<void> change_settings(Owner owner, const std::string& name, const SettingChanges& changes);
  // Tells whether change_settings() would succeed, and changes nothing.
  Result<void> validate_settings(Owner owner, const std::string& name, const SettingChanges& changes);

  // Groups. Offsets of a group can be changed while it has no members.
  Result<std::vector<GroupName>> list_groups();
  // For the types Classic and Consumer. Any other group fails with GROUP_ID_NOT_FOUND.
  Result<GroupFacts> describe_group(const std::string& group);
  Results<std::string, GroupFacts> describe_groups(const std::set<std::string>& groups);
  Result<void> delete_group(const std::string& group);
  // Ends the session of a member that cannot leave by itself. Succeeds if there is no such member.
  Result<void> remove_group_member(const std::string& group, const std::string& member_id);
  // An offset is pending while the transaction that commits it is open. `ignore` gives the offset before it.
  enum class Pending : std::uint8_t { wait, ignore };
  Result<Offsets> group_offsets(const std::string& group, Pending pending = Pending::wait);
  Result<CommittedOffsets> group_offsets_with_metadata(const std::string& group, Pending pending = Pending::wait);
  Result<void> set_group_offsets(const std::string& group, const Offsets& offsets);
  Result<void> delete_group_offsets(const std::string& group, const Partitions& partitions);
  Result<ShareGroupFacts> describe_share_group(const std::string& group);
  Result<std::map<Partition, ShareOffset>> share_group_offsets(const std::string& group);
  Result<StreamsGroupFacts> describe_streams_group(const std::string& group);  // for offsets, see group_offsets()

  // Where partitions are. An election that is not needed is no error.
  enum class Election : std::int8_t { preferred = 0, unclean = 1 };
  Result<void> elect_leaders(Election election, const Partitions& partitions);
  // For all partitions that need it.
  Result<Results<Partition>> elect_all_leaders(Election election);
  Result<void> reassign(const Partition& partition, const std::vector<std::int32_t>& replicas);
  Result<void> cancel_reassignment(const Partition& partition);
  Results<Partition> change_reassignments(const ReplicaTargets& targets);
  Result<std::map<Partition, Reassignment>> list_reassignments();
  // The log end offsets of each broker's replicas of these partitions, followers too. Asks once, and omits the
  // replicas that are not reported.
  std::map<std::int32_t, Offsets> list_log_ends(const std::map<std::int32_t, Partitions>& replicas);
  // With the logs of `partitions`, or with all if that is empty.
  Result<std::vector<LogDirectory>> describe_log_directories(std::int32_t broker, const Partitions& partitions = {});
  Result<void> move_log(std::int32_t broker, const Partition& partition, const std::string& directory);

  // Users. Passwords leave this process only salted and hashed.
  Result<Quotas> describe_quotas(const QuotaEntity& entity);
  // Of all entities that consist of exactly these kinds, as {"user", "client-id"}.
  Result<std::vector<QuotaFacts>> list_quotas(const std::vector<std::string>& kinds);
  Result<void> change_quotas(const QuotaEntity& entity, const std::map<std::string, std::optional<double>>& changes);
  Result<std::map<std::string, std::vector<std::string>>> list_scram_users();  // with their mechanisms
  Result<std::map<std::string, std::vector<ScramFacts>>> describe_scram_users();
  // `mechanism` is SCRAM-SHA-256 or SCRAM-SHA-512.
  Result<void> set_scram_password(const std::string& user, const std::string& mechanism, const std::string& password,
                                  std::int32_t iterations = 4096);
  Result<void> delete_scram_password(const std::string& user, const std::string& mechanism);

  // Access control. Changes go resource by resource and end at the first error.
  Result<std::vector<Acl>> list_acls();
  // Those that apply to the resource, also by a prefix or by *.
  Result<std::vector<Acl>> describe_acls(Acl::Resource resource, const std::string& name);
  Result<void> create_acls(const std::vector<Acl>& acls);
  // Exactly these; one that does not exist is no error.
  Result<void> delete_acls(const std::vector<Acl>& acls);

  // The cluster itself. For its health and for balancing, see <highwater/maintenance.h>.
  Result<QuorumFacts> describe_quorum();
  Result<std::map<std::string, FeatureLevels>> describe_features();
  Result<void> upgrade_feature(const std::string& feature, std::int16_t level);
  Result<void> unregister_broker(std::int32_t broker);
  // For a controller that has left the quorum for good. Needs metadata.version 4.4-IV2.
  Result<void> unregister_controller(std::int32_t controller);

 private:
  friend class AdminBody;
  explicit Admin(std::unique_ptr<AdminBody> body);
  std::unique_ptr<AdminBody> body_;
};

}  // namespace highwater::kafka
