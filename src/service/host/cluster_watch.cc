#include "service/host/cluster_watch.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "client/internal/loop.h"
#include "client/internal/runtime_body.h"
#include "client/internal/settings.h"
#include "common/foundation/base/try.h"

namespace highwater::services {
namespace {

constexpr Duration attempt_interval = Duration::from_ms(500);
constexpr Duration silence_max = Duration::from_seconds(3);
constexpr std::size_t watched_addresses_max = 32;

class RunningWatch final : public ClusterWatch {
 public:
  RunningWatch(std::unique_ptr<kafka::Loop> loop, std::vector<io::Address> addresses, std::function<void()> on_gone)
      : loop_(std::move(loop)), on_gone_(std::move(on_gone)) {
    loop_->call([&] {
      last_heard_ = loop_->reactor().now() + attempt_interval;
      tasks_ = std::make_unique<io::TaskGroup>(loop_->reactor().ready());
      for (io::Address& address : addresses) tasks_->spawn(keep_asking(std::move(address)));
      tasks_->spawn(await_silence());
    });
  }
  ~RunningWatch() override {
    loop_->call([this] { tasks_.reset(); });
  }

 private:
  // It waits first, so that a short watch opens no connection.
  io::Task<void> keep_asking(io::Address address) {
    io::Reactor& reactor = loop_->reactor();
    for (;;) {
      co_await reactor.sleep_until(reactor.now() + attempt_interval);
      auto channel = co_await loop_->cluster().dedicated_channel(address);
      if (channel || channel.error().origin == client::ClientError::Origin::broker) last_heard_ = reactor.now();
    }
  }

  io::Task<void> await_silence() {
    io::Reactor& reactor = loop_->reactor();
    while (reactor.now() < last_heard_ + silence_max) co_await reactor.sleep_until(last_heard_ + silence_max);
    on_gone_();
  }

  std::unique_ptr<kafka::Loop> loop_;
  std::function<void()> on_gone_;
  Instant last_heard_;  // these two live on the loop
  std::unique_ptr<io::TaskGroup> tasks_;
};

}  // namespace

kafka::Result<std::unique_ptr<ClusterWatch>> ClusterWatch::start(const kafka::Config& config,
                                                                 const kafka::Runtime& runtime,
                                                                 std::function<void()> on_gone) {
  HW_ASSIGN(auto settings, kafka::read_admin_settings(config));
  client::ClusterOptions& options = settings.cluster;
  options.channel.security.sasl = nullptr;
  options.reconnect_backoff_min = options.reconnect_backoff_max = {};
  std::vector<io::Address> addresses = options.bootstrap;
  for (io::Address& broker : kafka::RuntimeBody::of(runtime)->known_brokers(options.bootstrap))
    if (addresses.size() < watched_addresses_max && std::ranges::count(addresses, broker) == 0)
      addresses.push_back(std::move(broker));
  HW_ASSIGN(auto loop, kafka::Loop::attach(std::move(options), nullptr));
  return std::make_unique<RunningWatch>(std::move(loop), std::move(addresses), std::move(on_gone));
}

}  // namespace highwater::services
