// Kafka: RemoteStorageMetrics.
#include <algorithm>

#include "broker/node/monitoring/node_metrics.h"

namespace highwater::node::monitoring {
namespace {

using engine::TieredPartitionStats;

// Each family has a series for the broker and one for each topic.
template <class Sample>
void write_by_topic(const metadata::MetadataImage& image, const Sample& total, const std::map<Uuid, Sample>& topics,
                    std::initializer_list<std::pair<metrics::Family&, std::uint64_t Sample::*>> families) {
  for (const auto& [family, field] : families) {
    family.add(total.*field);
    for (const auto& [id, sample] : topics)
      if (const metadata::TopicImage* topic = image.find_topic(id)) family.add({{"topic", topic->name}}, sample.*field);
  }
}

void write_kafka_metrics(const metadata::MetadataImage& image, const TieringSample& tiering, Report& out) {
  const std::string prefix = "kafka_server_brokertopicmetrics_remote";
  using engine::RemoteFetches;
  write_by_topic(image, tiering.reads.all_topics, tiering.reads.topics,
                 {{out.meter(prefix + "fetchbytes", "Batch bytes read from remote storage."), &RemoteFetches::bytes},
                  {out.meter(prefix + "fetchrequests", "Reads from remote storage."), &RemoteFetches::requests},
                  {out.meter(prefix + "fetcherrors", "Failed reads from remote storage."), &RemoteFetches::errors}});
  using Stats = TieredPartitionStats;
  write_by_topic(
      image, tiering.all_topics, tiering.topics,
      {{out.meter(prefix + "copybytes", "Bytes of uploaded segments."), &Stats::copy_bytes},
       {out.meter(prefix + "copyrequests", "Attempts to upload a segment."), &Stats::copy_requests},
       {out.meter(prefix + "copyerrors", "Failed uploads."), &Stats::copy_errors},
       {out.meter(prefix + "deleterequests", "Attempts to delete a remote segment."), &Stats::delete_requests},
       {out.meter(prefix + "deleteerrors", "Failed deletions of remote segments."), &Stats::delete_errors},
       {out.gauge(prefix + "copylagbytes",
                  "Bytes of closed segments that await upload; 0 until the oldest is due for upload."),
        &Stats::copy_lag_bytes},
       {out.gauge(prefix + "copylagsegments",
                  "Closed segments that await upload; 0 until the oldest is due for upload."),
        &Stats::copy_lag_segments},
       {out.gauge(prefix + "deletelagbytes", "Bytes of remote segments that await deletion."),
        &Stats::delete_lag_bytes},
       {out.gauge(prefix + "deletelagsegments", "Remote segments that await deletion."), &Stats::delete_lag_segments},
       {out.gauge(prefix + "logsizebytes", "Bytes of the remote segments of partitions that this broker leads."),
        &Stats::remote_bytes},
       {out.gauge(prefix + "logmetadatacount", "Remote segments of partitions that this broker leads."),
        &Stats::remote_segments}});
  const std::string rebuild = "kafka_server_brokertopicmetrics_buildremotelogauxstate";
  out.meter(rebuild + "requests", "Attempts by followers to rebuild their log state from remote storage.")
      .add(tiering.rebuilds);
  out.meter(rebuild + "errors", "Failed attempts by followers to rebuild their log state from remote storage.")
      .add(tiering.rebuild_errors);
  out.meter("kafka_server_delayedremotelistoffsetsmetrics_expires",
            "Offset lookups by timestamp in remote storage that timed out.")
      .add(tiering.reads.expired_lookups);
}

void write_findings(const TieringSample& tiering, Report& out) {
  const std::string prefix = "highwater_remote_";
  out.gauge(prefix + "missing_segments",
            "Remote segments of this broker's replicas with an object missing from the remote store.")
      .add(tiering.missing_segments);
  out.gauge(prefix + "foreign_segments",
            "Complete remote segments that are not recorded in __remote_log_metadata, for partitions that this broker "
            "leads.")
      .add(tiering.foreign_segments);
  out.gauge(prefix + "replicas_without_objects", "Replicas for which this broker finds none of the remote segments.")
      .add(tiering.replicas_without_objects);
  out.gauge(prefix + "replicas_keeping_segments",
            "Replicas whose local retention is blocked because their remote copies cannot be found.")
      .add(tiering.replicas_keeping_segments);
  out.gauge(prefix + "marker_missing",
            "1 if this broker's remote store lacks the marker object that identifies it as the cluster's store.")
      .add(tiering.counters.missing_markers);
  out.gauge(prefix + "foreign_claims",
            "Ownership claim objects in the remote store that this cluster has not recorded; another cluster may use "
            "the store.")
      .add(tiering.counters.foreign_claims);
  out.gauge(prefix + "kept_folders",
            "Directories of reassigned replicas that are kept because they may have the last copy of records.")
      .add(tiering.counters.kept_folders);
  out.gauge(prefix + "failing_saves",
            "Partitions whose settings or group offsets could not be saved to the remote store, from which a restore "
            "reads them.")
      .add(tiering.counters.failing_saves);
  out.counter(
         prefix + "replaced_segments_total",
         "Remote segments that were found incomplete while their records were still local and could be uploaded again.")
      .add(tiering.counters.replaced_segments);
  out.counter(prefix + "second_writers_total",
              "Times that deletions were suspended because another cluster may be writing to the remote store: it had "
              "segments or in-use markers that are not in this cluster's metadata.")
      .add(tiering.counters.second_writers);
  out.counter(prefix + "audits_total", "Comparisons of a replica's segment metadata with the remote store.")
      .add(tiering.counters.audits);
}

double seconds_of(std::uint64_t ms) { return static_cast<double>(ms) / 1000; }

}  // namespace

void TieringSample::add_core(const engine::TieringCounters& core) {
  all_topics.copy_bytes += core.copy_bytes;
  all_topics.copy_requests += core.copy_requests;
  all_topics.copy_errors += core.copy_errors;
  all_topics.delete_requests += core.delete_requests;
  all_topics.delete_errors += core.delete_errors;
  counters.metadata_errors += core.metadata_errors;
  counters.metadata_losses += core.metadata_losses;
  counters.restored_segments += core.restored_segments;
  counters.collected_segments += core.collected_segments;
  counters.replaced_segments += core.replaced_segments;
  counters.second_writers += core.second_writers;
  counters.audits += core.audits;
  counters.missing_markers = std::max(counters.missing_markers, core.missing_markers);
  counters.foreign_claims = std::max(counters.foreign_claims, core.foreign_claims);
  counters.kept_folders += core.kept_folders;
  counters.failing_saves += core.failing_saves;
  counters.copy_throttle_ms += core.copy_throttle_ms;
}

void TieringSample::add_core(const engine::RemoteReadCounters& core) {
  reads.all_topics += core.all_topics;
  for (const auto& [id, fetches] : core.topics) reads.topics[id] += fetches;
  reads.damaged += core.damaged;
  reads.throttle_ms += core.throttle_ms;
  reads.expired_lookups += core.expired_lookups;
  reads.waiting_loads += core.waiting_loads;
  reads.memory_bytes += core.memory_bytes;
}

void TieringSample::add_replica(const Uuid& topic_id, const TieredPartitionStats& replica, Instant now) {
  reads.topics.try_emplace(topic_id);
  TieredPartitionStats& topic = topics[topic_id];
  topic.copy_bytes += replica.copy_bytes;
  topic.copy_requests += replica.copy_requests;
  topic.copy_errors += replica.copy_errors;
  topic.delete_requests += replica.delete_requests;
  topic.delete_errors += replica.delete_errors;
  if (!replica.is_loaded) ++loading_replicas;
  missing_segments += replica.missing_segments;
  foreign_segments += replica.foreign_segments;
  if (replica.sees_no_segment) ++replicas_without_objects;
  if (replica.keeps_segments) ++replicas_keeping_segments;
  if (!replica.leads) return;
  for (TieredPartitionStats* sum : {&topic, &all_topics}) {
    sum->copy_lag_bytes += replica.copy_lag_bytes;
    sum->copy_lag_segments += replica.copy_lag_segments;
    sum->delete_lag_bytes += replica.delete_lag_bytes;
    sum->delete_lag_segments += replica.delete_lag_segments;
    sum->remote_bytes += replica.remote_bytes;
    sum->remote_segments += replica.remote_segments;
  }
  if (replica.has_gap) ++partitions_with_gaps;
  if (replica.failing_since.has_value()) longest_failure = std::max(longest_failure, now - *replica.failing_since);
}

void write_tiering_metrics(const Snapshot& node, Report& out) {
  if (!node.tiering.has_value()) return;
  const TieringSample& tiering = *node.tiering;
  write_kafka_metrics(*node.image, tiering, out);
  write_findings(tiering, out);
  const std::string prefix = "highwater_remote_";
  out.gauge(prefix + "failing_seconds",
            "Longest time for which uploads or deletions have been failing, among partitions that this broker leads.")
      .add(seconds_of(static_cast<std::uint64_t>(tiering.longest_failure.ms())));
  out.gauge(prefix + "partitions_with_gaps",
            "Partitions that this broker leads with offsets in neither local nor remote storage.")
      .add(tiering.partitions_with_gaps);
  out.gauge(prefix + "replicas_loading", "Tiered replicas whose segment metadata is not loaded.")
      .add(tiering.loading_replicas);
  out.counter(prefix + "damaged_reads_total", "Reads from remote storage that found an object damaged.")
      .add(tiering.reads.damaged);
  out.gauge(prefix + "reads_waiting", "Remote reads that are queued, or waiting for memory or the quota.")
      .add(tiering.reads.waiting_loads);
  out.gauge(prefix + "read_memory_bytes", "Memory reserved for verified batches read from remote storage.")
      .add(tiering.reads.memory_bytes);
  out.gauge(prefix + "cache_bytes", "Bytes of cached chunks, indexes and manifests.").add(tiering.cached_bytes);
  out.counter(prefix + "downloaded_bytes_total", "Bytes received from the store.").add(tiering.downloaded_bytes);
  out.counter(prefix + "fetch_throttle_seconds_total", "Time for which the quota throttled a core's remote reads.")
      .add(seconds_of(tiering.reads.throttle_ms));
  out.counter(prefix + "copy_throttle_seconds_total", "Time for which the quota throttled uploads.")
      .add(seconds_of(tiering.counters.copy_throttle_ms));
  out.counter(prefix + "metadata_errors_total", "Failed reads and writes of __remote_log_metadata.")
      .add(tiering.counters.metadata_errors);
  out.counter(prefix + "metadata_losses_total", "Times that a partition of __remote_log_metadata lost records.")
      .add(tiering.counters.metadata_losses);
  out.counter(prefix + "restored_segments_total", "Remote segments whose lost metadata was written again.")
      .add(tiering.counters.restored_segments);
  out.counter(prefix + "collected_segments_total", "Remote segments that were removed because their topic was deleted.")
      .add(tiering.counters.collected_segments);
}

}  // namespace highwater::node::monitoring
