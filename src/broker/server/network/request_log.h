// The request log of a node (docs/cluster/request-log.md), shared by its cores. Kafka: RequestChannel's requestLogger,
// and the field names of RequestConvertToJson.
#pragma once

#include <atomic>
#include <map>
#include <optional>
#include <string>

#include "broker/server/network/client_usage.h"
#include "broker/server/network/request_record.h"
#include "common/foundation/base/log_levels.h"
#include "common/foundation/base/mutex.h"

namespace highwater::server {

class RequestLog {
 public:
  static constexpr std::size_t clients_max = 100;

  RequestLog(LogSink& sink, LogLevels& levels);

  bool logs_all_of(ClientUsage& client) const {
    if (client.filter_generation != generation_.load(std::memory_order_relaxed)) look_up(client);
    return client.is_logged || level_.load(std::memory_order_relaxed) <= LogLevel::debug;
  }
  bool logs_slow_requests() const { return slow_level_.load(std::memory_order_relaxed) <= LogLevel::debug; }
  void write(const RequestRecord& record, const ClientUsage& client) const;

  // By client id.
  std::map<std::string, LogLevel> client_levels() const;
  // No level removes the client. The caller observes clients_max.
  void set_client_level(std::string_view client_id, std::optional<LogLevel> level);

 private:
  void look_up(ClientUsage& client) const;

  LogSink& sink_;
  const std::atomic<LogLevel>& level_;
  const std::atomic<LogLevel>& slow_level_;
  std::atomic<std::uint64_t> generation_ = 0;  // counts the changes of `clients_`
  mutable Mutex mutex_;
  std::map<std::string, LogLevel> clients_ HW_GUARDED_BY(mutex_);
};

}  // namespace highwater::server
