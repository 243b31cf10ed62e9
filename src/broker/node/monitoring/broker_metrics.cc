#include <algorithm>
#include <deque>
#include <functional>
#include <memory>

#include "broker/node/monitoring/node_metrics.h"
#include "common/io/address_text.h"

namespace highwater::node::monitoring {
namespace {

using metrics::Family;
using metrics::Labels;

Labels partition_labels(const metadata::TopicImage& topic, std::int32_t index) {
  return {{"topic", topic.name}, {"partition", std::to_string(index)}};
}

Labels directory_labels(const std::string& path, const Report& out) {
  return {{out.name("logDirectory", "logdirectory"), path}};
}

void write_traffic(const Snapshot& node, Report& out) {
  using server::TopicTraffic;
  const std::string prefix = "kafka_server_brokertopicmetrics_";
  const auto write = [&](const char* stem, const char* help, std::uint64_t TopicTraffic::* field) {
    out.stream_meter(prefix + stem, help, [&node, field](SampleStream& samples) {
      samples.add({}, node.all_topics.*field);
      for (const auto& [id, traffic] : node.topics)
        if (const metadata::TopicImage* topic = node.image->find_topic(id))
          samples.add({{"topic", topic->name}}, traffic.*field);
    });
  };
  write("messagesin", "Records received from producers.", &TopicTraffic::records_in);
  write("bytesin", "Batch bytes received from producers.", &TopicTraffic::bytes_in);
  write("bytesout", "Batch bytes sent to consumers.", &TopicTraffic::bytes_out);
  write("totalproducerequests", "Produce requests, counted per partition.", &TopicTraffic::produces);
  write("totalfetchrequests", "Fetch requests, counted per partition.", &TopicTraffic::fetches);
  write("failedproducerequests", "Failed writes.", &TopicTraffic::failed_produces);
  write("failedfetchrequests", "Failed reads.", &TopicTraffic::failed_fetches);
  out.meter(prefix + "replicationbytesin", "Batch bytes replicated from leaders.").add(node.replication_bytes_in);
  out.meter(prefix + "replicationbytesout", "Batch bytes replicated to followers.").add(node.replication_bytes_out);
}

// A partition that this broker reports.
struct ReportedPartition {
  Labels labels;
  const metadata::PartitionImage& state;
  const ReplicaSample* leader;  // null if it has none

  std::size_t factor() const { return state.replicas.size() - state.adding.size(); }
  std::size_t minimum() const { return std::min(static_cast<std::size_t>(leader->min_isr), state.replicas.size()); }
  bool is_under_replicated() const { return state.isr.size() < factor(); }
  bool is_at_minimum() const { return state.isr.size() == minimum(); }
  bool is_under_minimum() const { return state.isr.size() < minimum(); }
};
using ReportedPartitions = std::shared_ptr<const std::deque<ReportedPartition>>;

// What no leader can report comes from the active broker with the lowest id.
bool reports_cluster(const metadata::MetadataImage& image, NodeId self) {
  for (const auto& [id, broker] : image.brokers())
    if (broker.active()) return id == self;
  return false;
}

ReportedPartitions reported_partitions(const Snapshot& node, NodeId self) {
  auto all = std::make_shared<std::deque<ReportedPartition>>();
  for (const ReplicaSample& replica : node.replicas) {
    const metadata::PartitionImage* partition = node.image->find_partition(replica.id);
    if (!replica.leads || partition == nullptr || partition->leader != self) continue;
    all->push_back(
        {partition_labels(*node.image->find_topic(replica.id.topic_id), replica.id.index), *partition, &replica});
  }
  if (!reports_cluster(*node.image, self)) return all;
  for (const auto& [id, topic] : node.image->topics_by_id())
    for (const auto& [index, partition] : topic.partitions)
      if (partition.leader == no_node) all->push_back({partition_labels(topic, index), partition, nullptr});
  return all;
}

// kafka_exporter's view of a partition.
void write_placement(const ReportedPartitions& partitions, Report& out) {
  using State = const metadata::PartitionImage&;
  const auto write = [&](const char* name, const char* help, std::int64_t (*value)(State)) {
    out.stream_gauge(std::string("kafka_topic_partition_") + name, help, [partitions, value](SampleStream& samples) {
      for (const ReportedPartition& one : *partitions) samples.add(one.labels, value(one.state));
    });
  };
  write("leader", "Broker id of the partition's leader, or -1.", [](State one) -> std::int64_t { return one.leader; });
  write("leader_is_preferred", "1 if the preferred replica is the leader.",
        [](State one) -> std::int64_t { return has_preferred_leader(one); });
  write("replicas", "Replicas.", [](State one) -> std::int64_t { return std::ssize(one.replicas); });
  write("in_sync_replica", "In-sync replicas.", [](State one) -> std::int64_t { return std::ssize(one.isr); });
  write("under_replicated_partition", "1 if a replica is not in sync.",
        [](State one) -> std::int64_t { return one.isr.size() < one.replicas.size(); });
}

void write_led_partitions(const ReportedPartitions& partitions, Report& out) {
  using Led = const ReportedPartition&;
  const auto write = [&](const char* name, const char* help, auto value) {
    out.stream_gauge(name, help, [partitions, value](SampleStream& samples) {
      for (Led one : *partitions)
        if (one.leader != nullptr) samples.add(one.labels, std::invoke(value, one));
    });
  };
  write("kafka_topic_partition_current_offset", "The high watermark.",
        [](Led one) { return one.leader->high_watermark; });
  write("kafka_topic_partition_oldest_offset", "The leader's log start offset.",
        [](Led one) { return one.leader->start; });
  write("kafka_cluster_partition_replicascount", "Replicas.", &ReportedPartition::factor);
  write("kafka_cluster_partition_insyncreplicascount", "In-sync replicas.",
        [](Led one) { return one.state.isr.size(); });
  write("kafka_cluster_partition_underreplicated", "1 if the ISR is smaller than the replication factor.",
        &ReportedPartition::is_under_replicated);
  write("kafka_cluster_partition_atminisr", "1 if the ISR size equals min.insync.replicas.",
        &ReportedPartition::is_at_minimum);
  write("kafka_cluster_partition_underminisr", "1 if the ISR is too small for acks=all.",
        &ReportedPartition::is_under_minimum);
  write("kafka_cluster_partition_laststableoffsetlag", "The high watermark minus the last stable offset.",
        [](Led one) { return one.leader->high_watermark - one.leader->last_stable; });
}

void write_leaders(const Snapshot& node, NodeId self, Report& out) {
  const ReportedPartitions partitions = reported_partitions(node, self);
  write_placement(partitions, out);
  write_led_partitions(partitions, out);
  std::size_t leaders = 0, reassigning = 0, late = 0, under_replicated = 0, at_min = 0, under_min = 0;
  for (const ReportedPartition& one : *partitions) {
    if (one.leader == nullptr) continue;
    ++leaders;
    if (!one.state.adding.empty() || !one.state.removing.empty()) ++reassigning;
    const std::int64_t written = one.leader->open_transaction_timestamp.value_or(0);
    if (written > 0 && written < node.late_transaction_before) ++late;
    if (one.is_under_replicated()) ++under_replicated;
    if (one.is_at_minimum()) ++at_min;
    if (one.is_under_minimum()) ++under_min;
  }
  const std::string prefix = "kafka_server_replicamanager_";
  out.gauge(prefix + "leadercount", "Partitions that this broker leads.").add(leaders);
  out.gauge(prefix + "reassigningpartitions", "Partitions that this broker leads and that are being reassigned.")
      .add(reassigning);
  out.gauge(prefix + "underreplicatedpartitions", "Under-replicated partitions that this broker leads.")
      .add(under_replicated);
  out.gauge(prefix + "atminisrpartitioncount",
            "Partitions that this broker leads whose ISR size equals min.insync.replicas.")
      .add(at_min);
  out.gauge(prefix + "underminisrpartitioncount",
            "Partitions that this broker leads whose ISR is too small for acks=all.")
      .add(under_min);
  out.gauge(prefix + "partitionswithlatetransactionscount",
            "Partitions that this broker leads whose oldest open transaction has been idle for "
            "transaction.max.timeout.ms plus five minutes.")
      .add(late);
  out.meter(prefix + "isrshrinks", "ISR shrinks of partitions that this broker leads.").add(node.changes.isr_shrinks);
  out.meter(prefix + "isrexpands", "ISR expansions of partitions that this broker leads.")
      .add(node.changes.isr_expands);
}

void write_logs(const Snapshot& node, Report& out) {
  const auto write = [&](const char* name, const char* help, auto ReplicaSample::* field) {
    out.stream_gauge(name, help, [&node, field](SampleStream& samples) {
      for (const ReplicaSample& replica : node.replicas)
        if (const metadata::TopicImage* topic = node.image->find_topic(replica.id.topic_id))
          samples.add(partition_labels(*topic, replica.id.index), replica.*field);
    });
  };
  write("kafka_log_log_size", "Bytes of a replica's segments.", &ReplicaSample::bytes);
  write("kafka_log_log_numlogsegments", "Segments of a replica.", &ReplicaSample::segments);
  write("kafka_log_log_logstartoffset", "The log start offset of a replica.", &ReplicaSample::start);
  write("kafka_log_log_logendoffset", "The log end offset of a replica.", &ReplicaSample::end);
  std::size_t producer_ids = 0;
  for (const ReplicaSample& replica : node.replicas) producer_ids += replica.producer_ids;
  out.gauge("kafka_server_replicamanager_partitioncount", "Replicas on this broker.")
      .add(node.replicas.size() + node.offline_replicas + node.unchecked_replicas);
  out.gauge("kafka_server_replicamanager_produceridcount", "Producer ids, summed over the replicas.").add(producer_ids);
  out.gauge("highwater_logs_unchecked",
            "Logs that the broker has not opened since startup. They have no per-log metrics yet.")
      .add(node.unchecked_replicas);
  out.gauge("kafka_server_replicamanager_offlinereplicacount", "Replicas whose log has failed.")
      .add(node.offline_replicas);
  out.gauge("kafka_log_logmanager_offlinelogdirectorycount", "Log directories that have failed.")
      .add(node.offline_directories.size());
  Family& offline = out.gauge("kafka_log_logmanager_logdirectoryoffline", "1 if the log directory has failed.");
  for (const std::string& path : node.online_directories) offline.add(directory_labels(path, out), 0);
  for (const std::string& path : node.offline_directories) offline.add(directory_labels(path, out), 1);
  for (const auto& [path, is_unwritable] : node.is_unwritable) {
    const metrics::Labels labels = {{"path", path}};
    out.gauge("highwater_log_dir_unwritable", "1 while the log directory is full or its syncs hang.")
        .add(labels, is_unwritable ? 1 : 0);
  }
  out.counter("highwater_disk_handovers_total", "Replicas that left an ISR because their disk was unwritable.")
      .add(node.disk_handovers);
  out.counter("highwater_disk_group_syncs_total",
              "Segments that were synced together with others because their disk had a backlog of syncs.")
      .add(node.group_syncs);
  out.counter("highwater_journal_syncs_total",
              "Blocks written to the journals (the broker's write-ahead logs). Each block takes one sync.")
      .add(node.journal.blocks);
  out.counter("highwater_journal_entries_total",
              "Partition writes made durable by the journals (the broker's write-ahead logs).")
      .add(node.journal.entries);
  out.counter("highwater_journal_bytes_total", "Bytes written to the journals (the broker's write-ahead logs).")
      .add(node.journal.bytes);
  out.counter("highwater_journal_overflows_total",
              "Writes that synced their segment directly because the journal (the broker's write-ahead log) was full.")
      .add(node.journal.overflows);
  out.counter("highwater_log_set_asides_total",
              "Times that a follower saved committed records to a file because its leader lacked them.")
      .add(node.set_asides);
  out.counter("highwater_log_set_aside_failures_total",
              "Failed attempts to save committed records to a file before truncation.")
      .add(node.set_aside_failures);
  out.histogram("highwater_log_fsync_duration_seconds", "Time to sync a segment of a partition.")
      .add(node.sync_latency);
  out.add_quantiles("kafka_log_logflushstats_logflushrateandtimems", "Duration of log syncs.", {}, node.sync_latency);
}

void write_cleaner(const CleanerSample& cleaner, Report& out) {
  const std::string prefix = "kafka_log_logcleanermanager_";
  out.gauge(prefix + "max_dirty_percent", "Highest percentage of uncompacted bytes in any log.")
      .add(static_cast<int>(100 * cleaner.dirty_ratio_max));
  out.gauge(prefix + "time_since_last_run_ms", "Time since the cleaner last looked for a log to compact.")
      .add(cleaner.since_search_max.ms());
  Family& uncleanable = out.gauge(prefix + "uncleanable_partitions_count", "Logs that cannot be compacted.");
  for (const auto& [path, count] : cleaner.uncleanable) uncleanable.add(directory_labels(path, out), count);
  out.gauge("kafka_log_logcleaner_max_clean_time_secs", "Duration of the last compaction; the maximum over all cores.")
      .add(static_cast<double>(cleaner.pass_max.ms()) / 1000);
  out.counter("highwater_log_compactions_total", "Completed compactions.").add(cleaner.passes);
}

void write_cluster(const metadata::MetadataImage& image, NodeId self, Report& out) {
  if (!reports_cluster(image, self)) return;
  std::size_t active = 0;
  for (const auto& [id, broker] : image.brokers())
    if (broker.active()) ++active;
  out.gauge("kafka_brokers", "Active brokers.").add(active);
  out.stream_gauge("kafka_topic_partitions", "Partitions of a topic.", [&image](SampleStream& samples) {
    for (const auto& [id, topic] : image.topics_by_id()) samples.add({{"topic", topic.name}}, topic.partitions.size());
  });
}

}  // namespace

void write_broker_metrics(const Snapshot& node, NodeId self, Report& out) {
  write_traffic(node, out);
  write_leaders(node, self, out);
  write_logs(node, out);
  write_cleaner(node.cleaner, out);
  write_repair_metrics(node.repair, out);
  write_schema_metrics(node.schemas, out);
  write_tiering_metrics(node, out);
  write_cluster(*node.image, self, out);
  if (const metadata::BrokerImage* broker = node.image->find_broker(self);
      broker != nullptr && !broker->listeners.empty()) {
    const io::Address address{broker->listeners.front().host, broker->listeners.front().port};
    out.gauge("kafka_broker_info", "Information about this broker.")
        .add({{"id", std::to_string(self)}, {"address", io::address_text(address)}}, 1);
  }
  out.gauge("kafka_server_replicafetchermanager_maxlag",
            "Maximum lag of a follower behind its leader's high watermark, in records.")
      .add({{out.name("clientId", "clientid"), "Replica"}}, node.follower_lag_max);
  out.gauge("kafka_server_fetchsessioncache_numincrementalfetchsessions", "Cached fetch sessions.")
      .add(node.fetch_sessions);
  out.meter("kafka_server_fetchsessioncache_incrementalfetchsessionevictions", "Evicted fetch sessions.")
      .add(node.fetch_session_evictions);
}

}  // namespace highwater::node::monitoring
