// Gives a node its own recent log lines and metrics, for `highwater debug bundle`. It must outlive the node.
#pragma once

#include <memory>

#include "broker/node/monitoring/endpoint.h"
#include "broker/server/network/process_source.h"
#include "common/foundation/base/mutex.h"
#include "common/program/daemon/log_writer.h"

namespace highwater::node {

class ProcessReporter final : public server::ProcessSource {
 public:
  ProcessReporter(program::LogWriter& log, const configs::BrokerSettings& settings,
                  std::shared_ptr<const NodeSecurity> security);
  ~ProcessReporter();

  // Call these on core 0, after the same functions of `endpoint`, which is null on a node without one.
  void on_started(Components components, monitoring::Endpoint* endpoint);
  void on_stopping();

  std::string release() const override;
  std::string recent_log() override { return log_.recent_lines(); }
  std::size_t recent_log_bytes() override { return log_.recent_bytes(); }
  std::shared_ptr<const Scrape> scrape() override;

 private:
  struct Thread;  // a scrape waits for the cores and for other nodes, so it cannot use a core's worker

  program::LogWriter& log_;
  const std::unique_ptr<monitoring::Endpoint> fallback_;
  Mutex mutex_;
  monitoring::Endpoint* source_ HW_GUARDED_BY(mutex_) = nullptr;  // while the node runs
  std::weak_ptr<Scrape> latest_ HW_GUARDED_BY(mutex_);
  std::unique_ptr<Thread> thread_ HW_GUARDED_BY(mutex_);
};

}  // namespace highwater::node
