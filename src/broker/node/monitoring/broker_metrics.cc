#include <algorithm>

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
  const std::pair<Family&, std::uint64_t TopicTraffic::*> meters[] = {
      {out.meter(prefix + "messagesin", "Records received from producers."), &TopicTraffic::records_in},
      {out.meter(prefix + "bytesin", "Batch bytes received from producers."), &TopicTraffic::bytes_in},
      {out.meter(prefix + "bytesout", "Batch bytes sent to consumers."), &TopicTraffic::bytes_out},
      {out.meter(prefix + "totalproducerequests", "Produce requests, counted per partition."), &TopicTraffic::produces},
      {out.meter(prefix + "totalfetchrequests", "Fetch requests, counted per partition."), &TopicTraffic::fetches},
      {out.meter(prefix + "failedproducerequests", "Failed writes."), &TopicTraffic::failed_produces},
      {out.meter(prefix + "failedfetchrequests", "Failed reads."), &TopicTraffic::failed_fetches}};
  const auto write = [&](const Labels& labels, const TopicTraffic& traffic) {
    for (const auto& [family, field] : meters) family.add(labels, traffic.*field);
  };
  write({}, node.all_topics);
  for (const auto& [id, traffic] : node.topics)
    if (const metadata::TopicImage* topic = node.image->find_topic(id)) write({{"topic", topic->name}}, traffic);
  out.meter(prefix + "replicationbytesin", "Batch bytes replicated from leaders.").add(node.replication_bytes_in);
  out.meter(prefix + "replicationbytesout", "Batch bytes replicated to followers.").add(node.replication_bytes_out);
}

// kafka_exporter's view of a partition.
struct PlacementFamilies {
  Report& out;
  Family& leader = out.gauge("kafka_topic_partition_leader", "Broker id of the partition's leader, or -1.");
  Family& preferred =
      out.gauge("kafka_topic_partition_leader_is_preferred", "1 if the preferred replica is the leader.");
  Family& replicas = out.gauge("kafka_topic_partition_replicas", "Replicas.");
  Family& in_sync = out.gauge("kafka_topic_partition_in_sync_replica", "In-sync replicas.");
  Family& under_replicated =
      out.gauge("kafka_topic_partition_under_replicated_partition", "1 if a replica is not in sync.");

  void add(const Labels& labels, const metadata::PartitionImage& partition) const {
    leader.add(labels, partition.leader);
    preferred.add(labels, has_preferred_leader(partition));
    replicas.add(labels, partition.replicas.size());
    in_sync.add(labels, partition.isr.size());
    under_replicated.add(labels, partition.isr.size() < partition.replicas.size());
  }
};

// A condition that is reported for each partition, and as a count for the broker.
struct PartitionFlag {
  Family& family;
  std::size_t count = 0;

  void add(const Labels& labels, bool holds) {
    family.add(labels, holds);
    if (holds) ++count;
  }
};

void write_leaders(const Snapshot& node, NodeId self, Report& out) {
  const PlacementFamilies placement{out};
  Family& newest = out.gauge("kafka_topic_partition_current_offset", "The high watermark.");
  Family& oldest = out.gauge("kafka_topic_partition_oldest_offset", "The leader's log start offset.");
  Family& replicas = out.gauge("kafka_cluster_partition_replicascount", "Replicas.");
  Family& in_sync = out.gauge("kafka_cluster_partition_insyncreplicascount", "In-sync replicas.");
  PartitionFlag under_replicated{
      out.gauge("kafka_cluster_partition_underreplicated", "1 if the ISR is smaller than the replication factor.")};
  PartitionFlag at_min{out.gauge("kafka_cluster_partition_atminisr", "1 if the ISR size equals min.insync.replicas.")};
  PartitionFlag under_min{out.gauge("kafka_cluster_partition_underminisr", "1 if the ISR is too small for acks=all.")};
  Family& unstable =
      out.gauge("kafka_cluster_partition_laststableoffsetlag", "The high watermark minus the last stable offset.");
  std::size_t leaders = 0, reassigning = 0, late = 0;
  for (const ReplicaSample& replica : node.replicas) {
    const metadata::PartitionImage* partition = node.image->find_partition(replica.id);
    if (!replica.leads || partition == nullptr || partition->leader != self) continue;
    ++leaders;
    if (!partition->adding.empty() || !partition->removing.empty()) ++reassigning;
    const Labels labels = partition_labels(*node.image->find_topic(replica.id.topic_id), replica.id.index);
    const std::size_t factor = partition->replicas.size() - partition->adding.size();
    const std::size_t minimum = std::min(static_cast<std::size_t>(replica.min_isr), partition->replicas.size());
    placement.add(labels, *partition);
    newest.add(labels, replica.high_watermark);
    oldest.add(labels, replica.start);
    unstable.add(labels, replica.high_watermark - replica.last_stable);
    const std::int64_t written = replica.open_transaction_timestamp.value_or(0);
    if (written > 0 && written < node.late_transaction_before) ++late;
    replicas.add(labels, factor);
    in_sync.add(labels, partition->isr.size());
    under_replicated.add(labels, partition->isr.size() < factor);
    at_min.add(labels, partition->isr.size() == minimum);
    under_min.add(labels, partition->isr.size() < minimum);
  }
  const std::string prefix = "kafka_server_replicamanager_";
  out.gauge(prefix + "leadercount", "Partitions that this broker leads.").add(leaders);
  out.gauge(prefix + "reassigningpartitions", "Partitions that this broker leads and that are being reassigned.")
      .add(reassigning);
  out.gauge(prefix + "underreplicatedpartitions", "Under-replicated partitions that this broker leads.")
      .add(under_replicated.count);
  out.gauge(prefix + "atminisrpartitioncount",
            "Partitions that this broker leads whose ISR size equals min.insync.replicas.")
      .add(at_min.count);
  out.gauge(prefix + "underminisrpartitioncount",
            "Partitions that this broker leads whose ISR is too small for acks=all.")
      .add(under_min.count);
  out.gauge(prefix + "partitionswithlatetransactionscount",
            "Partitions that this broker leads whose oldest open transaction has been idle for "
            "transaction.max.timeout.ms plus five minutes.")
      .add(late);
  out.meter(prefix + "isrshrinks", "ISR shrinks of partitions that this broker leads.").add(node.changes.isr_shrinks);
  out.meter(prefix + "isrexpands", "ISR expansions of partitions that this broker leads.")
      .add(node.changes.isr_expands);
}

void write_logs(const Snapshot& node, Report& out) {
  Family& size = out.gauge("kafka_log_log_size", "Bytes of a replica's segments.");
  Family& segments = out.gauge("kafka_log_log_numlogsegments", "Segments of a replica.");
  Family& start = out.gauge("kafka_log_log_logstartoffset", "The log start offset of a replica.");
  Family& end = out.gauge("kafka_log_log_logendoffset", "The log end offset of a replica.");
  std::size_t producer_ids = 0;
  for (const ReplicaSample& replica : node.replicas) {
    producer_ids += replica.producer_ids;
    const metadata::TopicImage* topic = node.image->find_topic(replica.id.topic_id);
    if (topic == nullptr) continue;
    const Labels labels = partition_labels(*topic, replica.id.index);
    size.add(labels, replica.bytes);
    segments.add(labels, replica.segments);
    start.add(labels, replica.start);
    end.add(labels, replica.end);
  }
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

// What no leader can report comes from the active broker with the lowest id.
void write_cluster(const metadata::MetadataImage& image, NodeId self, Report& out) {
  std::vector<NodeId> active;
  for (const auto& [id, broker] : image.brokers())
    if (broker.active()) active.push_back(id);
  if (active.empty() || active.front() != self) return;
  out.gauge("kafka_brokers", "Active brokers.").add(active.size());
  const PlacementFamilies placement{out};
  Family& partitions = out.gauge("kafka_topic_partitions", "Partitions of a topic.");
  for (const auto& [id, topic] : image.topics_by_id()) {
    partitions.add({{"topic", topic.name}}, topic.partitions.size());
    for (const auto& [index, partition] : topic.partitions)
      if (partition.leader == no_node) placement.add(partition_labels(topic, index), partition);
  }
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
