#include "broker/server/network/request_log.h"

#include <fmt/format.h>

#include <algorithm>

#include "broker/server/network/request_context.h"
#include "common/foundation/base/utf8.h"
#include "common/foundation/json/json.h"
#include "common/io/address_text.h"
#include "common/protocol/api/request_log.h"

namespace highwater::server {
namespace {

// JSON alone would let DEL and the C1 controls through.
Json logged_name(std::string_view name) { return printable(name.substr(0, ClientUsage::name_bytes_max)); }

Json logged_ms(Duration time) {
  const std::int64_t us = std::max<std::int64_t>(time.us(), 0);
  return Json::number(fmt::format("{}.{:03}", us / 1000, us % 1000));
}

// "JOIN_GROUP", as Kafka's ApiKeys.
std::string api_constant(std::int16_t key) {
  const api::Api* known = api::find_api(key);
  std::string constant;
  for (const char letter : known != nullptr ? known->name : "Unknown") {
    if (letter < 'a' && !constant.empty()) constant += '_';
    constant += letter < 'a' ? letter : static_cast<char>(letter - 'a' + 'A');
  }
  return constant;
}

Json request_summary(const RequestRecord& record) {
  Json request = Json::object({{"sizeInBytes", record.request_bytes}});
  if (!record.group.empty()) request.add("groupId", logged_name(record.group));
  if (!record.transactional_id.empty()) request.add("transactionalId", logged_name(record.transactional_id));
  if (record.topics.empty()) return request;
  Json& topics = request.add("topics", Json::array());
  for (const std::string& topic : record.topics) topics.push(logged_name(topic));
  return request;
}

void add_request_times(const RequestRecord& record, Json& line) {
  const Instant suspended = std::min(record.suspended, record.completed);
  line.add("totalTimeMs", logged_ms(record.sent - record.received));
  line.add("requestQueueTimeMs", logged_ms(record.started - record.received));
  line.add("localTimeMs", logged_ms(suspended - record.started));
  line.add("remoteTimeMs", logged_ms(record.completed - suspended));
  line.add("throttleTimeMs", record.throttle.ms());
  line.add("responseQueueTimeMs", logged_ms(record.released - record.completed));
  line.add("sendTimeMs", logged_ms(record.sent - record.released));
  line.add("receiveTimeMs", logged_ms(record.received - record.first_byte));
  if (record.partition.topic.empty()) return;
  line.add("slowestPartition", fmt::format("{}-{}", record.partition.topic, record.partition.index));
  line.add("diskTimeMs", logged_ms(record.disk));
  line.add("replicationTimeMs", logged_ms(record.replication));
  if (record.follower != no_node) line.add("slowestFollower", record.follower);
}

}  // namespace

RequestLog::RequestLog(LogSink& sink, LogLevels& levels)
    : sink_(sink), level_(levels.cell(api::request_logger)), slow_level_(levels.cell(api::slow_request_logger)) {
  // As in Kafka's log4j2.yaml, so that root=DEBUG does not log every request.
  levels.set(api::request_logger, LogLevel::warn);
}

void RequestLog::write(const RequestRecord& record, const ClientUsage& client) const {
  const Peer& peer = client.peer();
  Json line;
  line.add("requestHeader", Json::object({{"requestApiKey", record.api_key},
                                          {"requestApiVersion", record.api_version},
                                          {"correlationId", record.correlation_id},
                                          {"clientId", logged_name(client.client_id())},
                                          {"requestApiKeyName", api_constant(record.api_key)}}));
  line.add("request", request_summary(record));
  line.add("response", Json::object({{"sizeInBytes", record.response_bytes},
                                     {"errorCode", api::wire_code(record.error)},
                                     {"error", api::error_name(record.error)}}));
  line.add("connection", io::address_text({peer.address, peer.port}));
  add_request_times(record, line);
  line.add("securityProtocol", fmt::format("{}{}", peer.listener->sasl != nullptr ? "SASL_" : "",
                                           peer.listener->is_encrypted ? "SSL" : "PLAINTEXT"));
  line.add("principal", logged_name(peer.principal.text()));
  line.add("listener", peer.listener->name);
  const auto or_unknown = [](std::string_view name) { return logged_name(name.empty() ? "unknown" : name); };
  line.add("clientInformation", Json::object({{"softwareName", or_unknown(peer.software_name)},
                                              {"softwareVersion", or_unknown(peer.software_version)}}));
  std::string text = "Completed request:";
  line.dump_to(text);
  sink_.write({LogLevel::debug, api::request_logger, "", text});
}

std::map<std::string, LogLevel> RequestLog::client_levels() const {
  const MutexLock lock(mutex_);
  return clients_;
}

void RequestLog::set_client_level(std::string_view client_id, std::optional<LogLevel> level) {
  const std::string id(client_id.substr(0, ClientUsage::name_bytes_max));
  const MutexLock lock(mutex_);
  clients_.erase(id);
  if (level) clients_.emplace(id, *level);
  ++generation_;
}

void RequestLog::look_up(ClientUsage& client) const {
  const MutexLock lock(mutex_);
  const auto found = clients_.find(client.client_id());
  client.is_logged = found != clients_.end() && found->second <= LogLevel::debug;
  client.filter_generation = generation_;
}

}  // namespace highwater::server
