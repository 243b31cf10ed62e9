#include "service/main/service_process.h"

#include <unistd.h>

#include <chrono>
#include <cstdio>
#include <utility>

#include "common/foundation/base/reader_share.h"
#include "common/foundation/base/utf8.h"
#include "common/program/daemon/descriptor_limit.h"

namespace highwater::services {
namespace {

program::Supervisor prepare_process() {
  program::block_signals();
  program::raise_descriptor_limit();
  return program::Supervisor::from_environment();
}

}  // namespace

void print_error(std::string_view verb, std::string_view message) {
  std::fprintf(stderr, "highwater %s: %s\n", printable(verb).c_str(), printable(message).c_str());
}

ServiceProcess::ServiceProcess(const program::LogOptions& log)
    : supervisor_(prepare_process()), log_(log), signals_(*this) {
  // Without a thread the gauge would stay at its first value. The services then fail for lack of threads themselves.
  if (governor_.start_thread()) service_memory = &governor_.gauge();
}

ServiceProcess::~ServiceProcess() {
  while (!services_.empty()) services_.pop_back();
  service_memory = nullptr;
}

int ServiceProcess::start(const ServiceSpec& spec, Launch launch) {
  Hosted& hosted = services_.emplace_back();
  launch.log = &log_;
  if (runtime_) launch.runtime = *runtime_;
  launch.on_failure = [this, &hosted] {
    exit_status_ = 1;
    hosted.has_failed = true;
    changed_.notify_all();
  };
  auto host = ServiceHost::start(spec, std::move(launch));
  if (host) {
    hosted.host = std::move(*host);
    const std::lock_guard lock(mutex_);
    for (NeededCluster& cluster : hosted.host->clusters()) clusters_.push_back(std::move(cluster));
    if (stop_signal_ != 0) watch_clusters();
    return 0;
  }
  services_.pop_back();
  log_.flush();
  for (const std::string& message : host.error().messages) print_error(spec.verb, message);
  return host.error().is_bad_configuration ? bad_configuration_status : 1;
}

bool ServiceProcess::wait_until_ready() {
  for (const Hosted& hosted : services_) {
    while (!hosted.host->is_ready()) {
      std::unique_lock lock(mutex_);
      if (stop_signal_ != 0 || hosted.has_failed) return false;
      changed_.wait_for(lock, std::chrono::milliseconds(20));
    }
  }
  return true;
}

int ServiceProcess::run() {
  supervisor_.tell_ready();
  while (stop_signal_ == 0 && !services_.empty()) {
    for (const Hosted& hosted : services_) hosted.host->maintain();
    if (std::unique_lock lock(mutex_); stop_signal_ == 0) changed_.wait_for(lock, std::chrono::seconds(1));
    services_.remove_if([](const Hosted& hosted) { return hosted.has_failed.load(); });
  }
  supervisor_.tell_stopping();
  return exit_status_;
}

void ServiceProcess::on_stop_signal(int number) {
  const std::lock_guard lock(mutex_);
  stop_signal_ = number;
  changed_.notify_all();
  watch_clusters();
}

// Under the mutex. Without a watch, the stop ends by its own timeouts.
void ServiceProcess::watch_clusters() {
  if (!runtime_ || clusters_.empty()) return;
  auto watch = ClusterWatch::start(clusters_, *runtime_, [this](const std::string& servers) { exit_without(servers); });
  if (watch) watch_ = std::move(*watch);
}

void ServiceProcess::exit_without(const std::string& servers) {
  Logger(log_, "highwater.Shutdown")
      .warn("No broker of {} responds; exiting without a final commit. The next start resumes at the last one",
            printable(servers));
  log_.flush();
  _exit(exit_status_);
}

}  // namespace highwater::services
