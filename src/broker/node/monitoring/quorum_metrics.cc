#include <algorithm>
#include <string>

#include "broker/node/monitoring/node_metrics.h"

namespace highwater::node::monitoring {

namespace {

void write_liveness_metrics(const engine::LivenessMetrics& liveness, Report& out) {
  for (const engine::LivenessMetrics::Peer& peer : liveness.peers) {
    const std::string node = std::to_string(peer.node);
    const metrics::Labels labels = {{"peer", node}, {"role", peer.is_controller ? "controller" : "broker"}};
    out.gauge("highwater_peer_silent", "1 while this node considers the peer unresponsive.")
        .add(labels, peer.is_silent ? 1 : 0);
    out.gauge("highwater_peer_silence_limit_seconds",
              "Time without a response after which the peer is considered unresponsive.")
        .add(labels, static_cast<double>(peer.limit.us()) / 1e6);
    out.gauge("highwater_peer_round_trip_seconds", "Smoothed round trip time of liveness probes to the peer.")
        .add(labels, static_cast<double>(peer.round_trip.us()) / 1e6);
  }
  out.gauge("highwater_leader_lease_expired",
            "1 while this broker's leader lease has expired, so other brokers may have taken over its partitions.")
      .add(liveness.holds_lease ? 0 : 1);
  out.counter("highwater_peer_silences_total", "Times that this node found a peer unresponsive.")
      .add(liveness.silences);
  out.counter("highwater_silent_brokers_fenced_total",
              "Brokers that this controller fenced because they were unresponsive.")
      .add(liveness.fenced_brokers);
}

}  // namespace

void write_raft_metrics(const engine::QuorumMetrics& quorum, Report& out) {
  write_liveness_metrics(quorum.liveness, out);
  const std::string raft = out.name("kafka_server_raftmetrics_", "kafka_server_raft_metrics_");
  out.gauge(raft + "current_state", "The node's role in the metadata quorum.")
      .add({{"current_state", quorum.state}}, 1);
  out.gauge(raft + "current_leader", "The leader of the quorum, or -1.").add(quorum.leader);
  out.gauge(raft + "current_vote", "The id of the node that this node voted for in this epoch, or -1.")
      .add(quorum.vote);
  out.gauge(raft + "current_epoch", "The epoch of the quorum.").add(quorum.epoch);
  out.gauge(raft + "high_watermark", "The high watermark of the metadata log.").add(quorum.high_watermark);
  out.gauge(raft + "log_end_offset", "The end offset of the metadata log.").add(quorum.log_end);
  out.add_rate(raft + "append_records_rate", "Metadata records appended per second as leader.", {},
               static_cast<double>(quorum.appended_records));
  out.add_rate(raft + "fetch_records_rate", "Metadata records fetched per second.", {},
               static_cast<double>(quorum.fetched_records));
  if (const metrics::Histogram commits = out.recent("raft commits", quorum.commit_latency); commits.count() > 0)
    out.gauge(raft + "commit_latency_avg", "Milliseconds from append to commit.")
        .add(1000 * commits.sum_seconds() / static_cast<double>(commits.count()));
  if (quorum.last_election)
    out.gauge(raft + "election_latency_max",
              "Duration in milliseconds of the last election in which the node was a candidate.")
        .add(quorum.last_election->ms());

  const std::string channel = out.name("kafka_server_raftchannelmetrics_", "kafka_server_raft_channel_metrics_");
  out.counter(channel + "request_total", "Raft fetch and election requests sent.").add(quorum.traffic.requests);
  out.counter(channel + "response_total", "Raft responses received.").add(quorum.traffic.responses);
  out.counter(channel + "outgoing_byte_total", "Body bytes of the Raft requests that got a response.")
      .add(quorum.traffic.bytes_out);
  out.counter(channel + "incoming_byte_total", "Bytes of Raft responses.").add(quorum.traffic.bytes_in);
}

void write_controller_metrics(const Snapshot& node, WallTime now, Report& out) {
  const metadata::MetadataImage& image = *node.image;
  std::size_t fenced = 0, partitions = 0, offline = 0, imbalanced = 0;
  for (const auto& [id, broker] : image.brokers())
    if (broker.fenced) ++fenced;
  for (const auto& [id, topic] : image.topics_by_id()) {
    partitions += topic.partitions.size();
    for (const auto& [index, partition] : topic.partitions) {
      if (partition.leader == no_node) ++offline;
      if (!has_preferred_leader(partition)) ++imbalanced;
    }
  }
  const std::string prefix = "kafka_controller_kafkacontroller_";
  out.gauge(prefix + "activecontrollercount", "1 on the active controller.").add(node.quorum.is_active_controller);
  out.gauge(prefix + "activebrokercount", "Registered brokers that are not fenced.")
      .add(image.brokers().size() - fenced);
  out.gauge(prefix + "fencedbrokercount", "Fenced brokers.").add(fenced);
  out.gauge(prefix + "globaltopiccount", "Topics of the cluster.").add(image.topic_count());
  out.gauge(prefix + "globalpartitioncount", "Partitions of the cluster.").add(partitions);
  out.gauge(prefix + "offlinepartitionscount", "Partitions without a leader.").add(offline);
  out.gauge(prefix + "preferredreplicaimbalancecount", "Partitions whose leader is not the preferred replica.")
      .add(imbalanced);
  out.gauge(prefix + "lastappliedrecordoffset", "Offset of the last applied metadata record.").add(image.offset());
  out.gauge(prefix + "lastappliedrecordtimestamp", "Timestamp of the last applied metadata record.")
      .add(image.timestamp_ms());
  out.gauge(prefix + "lastappliedrecordlagms", "Age of the last applied metadata record.")
      .add(std::max<std::int64_t>(now.ms - image.timestamp_ms(), 0));
  out.meter("kafka_controller_controllerstats_uncleanleaderelections", "Unclean leader elections.")
      .add(node.changes.unclean_elections);
  for (const auto& [id, broker] : image.brokers()) {
    const auto found = node.changes.fencings.find(id);
    const std::string name = std::to_string(id);
    out.counter("highwater_broker_fencings_total", "Times that the broker was fenced without a clean stop.")
        .add({{"broker", name}}, found != node.changes.fencings.end() ? found->second : 0);
  }
  const std::string events = "kafka_controller_controllereventmanager_eventqueue";
  out.add_quantiles(events + "timems", "Time that controller events wait in the queue.", {},
                    node.quorum.event_queue_time);
  out.add_quantiles(events + "processingtimems", "Processing time of controller events.", {},
                    node.quorum.event_processing_time);
}

}  // namespace highwater::node::monitoring
