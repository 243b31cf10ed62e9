#include "broker/node/process/process_reporter.h"

#include <system_error>
#include <thread>
#include <utility>

namespace highwater::node {
namespace {

void complete_scrape(server::ProcessSource::Scrape& scrape, std::string text) {
  scrape.text = std::move(text);
  scrape.is_done = true;
}

}  // namespace

struct ProcessReporter::Thread {
  std::jthread thread;
};

ProcessReporter::ProcessReporter(program::LogWriter& log, const configs::BrokerSettings& settings,
                                 std::shared_ptr<const NodeSecurity> security)
    : log_(log), fallback_(monitoring::Endpoint::without_listeners(settings, std::move(security))) {}

ProcessReporter::~ProcessReporter() = default;

void ProcessReporter::on_started(Components components, monitoring::Endpoint* endpoint) {
  if (endpoint == nullptr) fallback_->on_started(std::move(components));
  const MutexLock lock(mutex_);
  source_ = endpoint != nullptr ? endpoint : fallback_.get();
}

void ProcessReporter::on_stopping() {
  fallback_->on_stopping();
  const MutexLock lock(mutex_);
  source_ = nullptr;
  thread_.reset();
}

std::string ProcessReporter::release() const { return HIGHWATER_VERSION; }

std::shared_ptr<const server::ProcessSource::Scrape> ProcessReporter::scrape() {
  const MutexLock lock(mutex_);
  if (const auto running = latest_.lock(); running != nullptr && !running->is_done) return running;
  const auto next = std::make_shared<Scrape>();
  latest_ = next;
  if (source_ == nullptr) {
    complete_scrape(*next, "# The node is starting or stopping.\n");
    return next;
  }
  try {
    thread_ = std::make_unique<Thread>();
    thread_->thread = std::jthread([next, source = source_] { complete_scrape(*next, source->metrics_text()); });
  } catch (const std::system_error& error) {
    complete_scrape(*next, std::string("# Cannot start a thread: ") + error.what() + '\n');
  }
  return next;
}

}  // namespace highwater::node
