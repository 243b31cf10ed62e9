#include <array>
#include <string>
#include <utility>

#include "broker/node/monitoring/node_metrics.h"

namespace highwater::node::monitoring {
namespace {

void write_share_traffic(const engine::ShareTraffic& traffic, Report& out) {
  const std::string prefix = "kafka_server_brokertopicmetrics_";
  out.meter(prefix + "totalsharefetchrequests", "Share fetch requests, counted per partition.").add(traffic.fetches);
  out.meter(prefix + "failedsharefetchrequests", "Failed share fetches.").add(traffic.failed_fetches);
  out.meter(prefix + "totalshareacknowledgementrequests", "Acknowledgements for partitions.")
      .add(traffic.acknowledgements);
  out.meter(prefix + "failedshareacknowledgementrequests", "Failed acknowledgements.")
      .add(traffic.failed_acknowledgements);
}

void write_dead_letter_counters(const engine::ShareCounters& counters, Report& out) {
  const std::string prefix = "kafka_server_sharegroupmetrics_deadletterqueue";
  metrics::Family& records = out.meter(prefix + "recordcount", "Records written to dead-letter topics.");
  metrics::Family& produces = out.meter(prefix + "totalproducerequests", "Produce requests to dead-letter topics.");
  metrics::Family& failed =
      out.meter(prefix + "failedproducerequests", "Failed produce requests to dead-letter topics.");
  metrics::Family& missing =
      out.counter("highwater_share_dead_letters_without_copy_total",
                  "Dead letters written without the original record, which was deleted or too large to copy.");
  for (const auto& [group, counted] : counters.dead_letters) {
    const metrics::Labels labels{{"group", group}};
    records.add(labels, counted.records);
    produces.add(labels, counted.produces);
    failed.add(labels, counted.failed_produces);
    missing.add(labels, counted.missing_copies);
  }
}

void write_pending_dead_letters(const Snapshot& node, Report& out) {
  constexpr std::array obstacles = {
      "none", "invalid_name", "topic_missing", "topic_not_enabled", "source_unreadable", "produce_failed"};
  metrics::Family& pending =
      out.gauge("highwater_share_dead_letters_pending",
                "Records waiting to be written to the dead-letter topic, by the cause of the last failure.");
  for (const SharePartitionEntry& entry : node.share_partitions) {
    const metadata::TopicImage* topic = node.image->find_topic(entry.partition.topic_id);
    if (topic == nullptr || entry.sample.records_archiving == 0) continue;
    pending.add({{"group", entry.group},
                 {"topic", topic->name},
                 {"partition", std::to_string(entry.partition.index)},
                 {"obstacle", obstacles.at(std::to_underlying(entry.sample.obstacle))}},
                entry.sample.records_archiving);
  }
}

void write_share_partitions(const Snapshot& node, Report& out) {
  const std::string prefix = "kafka_server_sharepartitionmetrics_";
  using Sample = engine::SharePartitionSample;
  const auto samples_of = [&node](auto Sample::* field) {
    return [&node, field](SampleStream& samples) {
      for (const SharePartitionEntry& entry : node.share_partitions)
        if (const metadata::TopicImage* topic = node.image->find_topic(entry.partition.topic_id))
          samples.add(
              {{"group", entry.group}, {"topic", topic->name}, {"partition", std::to_string(entry.partition.index)}},
              entry.sample.*field);
    };
  };
  out.stream_gauge(prefix + "inflightmessagecount",
                   "Number of offsets from the share partition's start offset to the last delivered record.",
                   samples_of(&Sample::records_in_flight));
  out.stream_gauge(prefix + "inflightbatchcount",
                   "Number of offset ranges in which a share partition tracks in-flight records.",
                   samples_of(&Sample::ranges));
  out.stream_meter(prefix + "acquisitionlocktimeout", "Records whose acquisition lock expired.",
                   samples_of(&Sample::expired_locks));
}

}  // namespace

void write_share_partition_metrics(const Snapshot& node, Report& out) {
  write_share_traffic(node.shares.traffic, out);
  write_share_partitions(node, out);
  write_dead_letter_counters(node.shares, out);
  write_pending_dead_letters(node, out);
  metrics::Family& acknowledged =
      out.meter("kafka_server_sharegroupmetrics_recordacknowledgements",
                "Records that share consumers have successfully acknowledged, by acknowledgement type.");
  std::size_t type = 0;
  for (const char* name : {"Accept", "Release", "Reject", "Renew"})
    acknowledged.add({{"ackType", name}}, node.shares.acknowledged_records.at(++type));
  out.add_quantiles("kafka_server_sharegroupmetrics_partitionloadtimems", "Time to load a share partition.", {},
                    node.shares.load_time);
  const std::string prefix = "kafka_server_sharesessioncache_";
  out.gauge(prefix + "sharesessionscount", "Open share sessions.").add(node.share_sessions.sessions);
  out.gauge(prefix + "sharepartitionscount", "Partitions in share sessions.").add(node.share_sessions.partitions);
  out.meter(prefix + "sharesessionevictions", "Share sessions that ended with their connection.")
      .add(node.share_sessions.evictions);
}

}  // namespace highwater::node::monitoring
