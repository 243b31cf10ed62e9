#include <algorithm>

#include "broker/node/monitoring/node_metrics.h"
#include "common/protocol/api/api_table.h"

namespace highwater::node::monitoring {
namespace {

void write_request_times(std::string_view request, const server::RequestTimes& times, Report& out) {
  const std::string prefix = "kafka_network_requestmetrics_";
  const metrics::Labels labels{{"request", request}};
  out.meter(prefix + "requests", "Completed requests.").add(labels, times.total.count());
  out.add_quantiles(prefix + "totaltimems", "Time from reading a request until its response is ready to be sent.",
                    labels, times.total);
  out.add_quantiles(prefix + "requestqueuetimems", "Time that a request waits in the queue; sampled.", labels,
                    times.queue);
  out.add_quantiles(prefix + "localtimems", "Local processing time of a request, until it first waits; sampled.",
                    labels, times.local);
  out.add_quantiles(prefix + "remotetimems", "Time waiting for disks, replicas or new records; sampled.", labels,
                    times.remote);
  out.add_quantiles(prefix + "responsequeuetimems",
                    "Time that a response waits for earlier responses to be sent; sampled.", labels,
                    times.response_queue);
  out.add_quantiles(prefix + "responsesendtimems", "Time to write the response to the socket; sampled.", labels,
                    times.send);
}

void write_requests(const Snapshot& node, Report& out) {
  auto& durations = out.histogram("highwater_request_duration_seconds",
                                  "Time from reading a request until its response is ready to be sent.");
  server::RequestTimes all_fetches;
  for (const auto& [kind, times] : node.requests) {
    std::string_view request = kind == server::follower_fetch_kind ? "FetchFollower" : api::find_api(kind)->name;
    if (request == "Fetch") request = "FetchConsumer";
    if (request == "FetchConsumer" || request == "FetchFollower") all_fetches += times;
    durations.add({{"request", request}}, times.total);
    write_request_times(request, times, out);
  }
  write_request_times("Fetch", all_fetches, out);
  auto& errors = out.meter("kafka_network_requestmetrics_errors", "Error codes in responses, except NONE.");
  for (const auto& [key, count] : node.errors)
    errors.add({{"request", api::find_api(key.first)->name}, {"error", api::error_name(key.second)}}, count);
  out.gauge("kafka_network_requestchannel_requestqueuesize", "Requests that were read and have not started.")
      .add(node.queued_requests);
  out.gauge("kafka_network_requestchannel_responsequeuesize", "Responses that wait to be sent.")
      .add(node.queued_responses);
}

void write_listener(const std::string& name, const ListenerSample& listener, Report& out) {
  const std::string prefix = out.name("kafka_server_socket_server_metrics_", "kafka_server_socketservermetrics_");
  const metrics::Labels labels{{"listener", name}};
  out.gauge(prefix + "connection_count", "Open connections.").add(labels, listener.connections);
  out.counter(prefix + "connection_creation_total", "Accepted connections.").add(labels, listener.opened);
  out.counter(prefix + "connection_close_total", "Closed connections.").add(labels, listener.closed);
  out.add_rate(prefix + "connection_creation_rate", "Accepted connections per second.", labels,
               static_cast<double>(listener.opened));
  out.add_rate(prefix + "connection_close_rate", "Closed connections per second.", labels,
               static_cast<double>(listener.closed));
  out.add_rate("kafka_network_acceptor_acceptorblocked" + out.name("_percent", "percent"),
               "Fraction of time in which new connections waited for a quota.", labels,
               static_cast<double>(listener.blocked.nanoseconds) / 1e9);
  auto& clients =
      out.gauge(prefix + out.name("connections_software", "connections"), "Open connections by client software.");
  const std::string name_label = out.name("clientSoftwareName", "client_software_name");
  const std::string version_label = out.name("clientSoftwareVersion", "client_software_version");
  for (const auto& [software, count] : listener.software)
    clients.add(labels.with(name_label, software.first).with(version_label, software.second), count);
}

// The event loops do the work of both of Kafka's thread pools.
void write_event_loops(const std::vector<double>& cpu_seconds, Report& out) {
  double average = 0;
  for (std::size_t core = 0; core < cpu_seconds.size(); ++core) {
    out.counter("highwater_core_cpu_seconds_total", "CPU time of an event loop.")
        .add({{"core", std::to_string(core)}}, cpu_seconds[core]);
    average += cpu_seconds[core] / static_cast<double>(cpu_seconds.size());
  }
  const double idle = std::clamp(1 - out.recent_rate("event loops", average), 0.0, 1.0);
  constexpr std::string_view help = "Fraction of time in which the event loops used no CPU.";
  out.gauge("kafka_network_socketserver_networkprocessoravgidle" + out.name("_percent", "percent"), help).add(idle);
  out.gauge(
         "kafka_server_kafkarequesthandlerpool_requesthandleravgidle" + out.name("_percent", "percent_oneminuterate"),
         help)
      .add(idle);
}

}  // namespace

void write_network_metrics(const Snapshot& node, Report& out) {
  write_requests(node, out);
  for (const auto& [name, listener] : node.listeners) write_listener(name, listener, out);
  write_event_loops(node.core_cpu_seconds, out);
  out.counter("highwater_core_messages_total", "Messages passed between the node's event loops (one per core).")
      .add(node.core_messages);
}

}  // namespace highwater::node::monitoring
