#include "service/host/cluster_watch.h"

#include <algorithm>
#include <list>
#include <map>
#include <utility>

#include "client/internal/runtime_body.h"
#include "client/internal/settings.h"
#include "common/foundation/base/try.h"
#include "common/io/linux/clock.h"
#include "common/link/call.h"
#include "common/protocol/messages/metadata_request.h"
#include "common/protocol/messages/metadata_response.h"

namespace highwater::services {
namespace {

// Each attempt waits first, so that a short watch sends nothing.
constexpr Duration attempt_interval = Duration::from_ms(500);
constexpr Duration silence_max = Duration::from_seconds(3);
constexpr Duration silence_check_interval = Duration::from_ms(50);
constexpr std::size_t watched_addresses_max = 32;
constexpr std::size_t watched_pools_max = 8;  // for each cluster and event loop

struct WatchedCluster {
  NeededCluster needed;
  client::ClusterOptions options;
  std::atomic<Instant> last_heard = io::read_monotonic() + attempt_interval;

  bool is_gone() const { return io::read_monotonic() >= last_heard.load() + silence_max; }
  bool may_progress() const { return !is_gone() && !(needed.is_released && *needed.is_released); }
};

void add_brokers(const client::SharedCluster& known, std::vector<io::Address>& addresses) {
  for (const auto& [id, broker] : known.brokers)
    if (addresses.size() < watched_addresses_max && std::ranges::count(addresses, broker) == 0)
      addresses.push_back(broker);
}

io::Task<void> keep_connecting(io::Reactor& reactor, WatchedCluster& watched, io::Address address) {
  for (;;) {
    co_await reactor.sleep_until(reactor.now() + attempt_interval);
    link::Channel channel(reactor, address, watched.options.channel);
    auto opened = co_await channel.open();
    if (opened || opened.error() == link::LinkError::authentication) watched.last_heard = io::read_monotonic();
  }
}

// Open connections also work while the name server is down, or while the broker admits no more of them.
io::Task<void> keep_asking(io::Reactor& reactor, WatchedCluster& watched, std::shared_ptr<client::SharedCluster> known,
                           io::Address address) {
  const client::Connections connections(reactor, watched.options.channel, known->pool.get());
  const link::CallOptions options;
  messages::MetadataRequest request{.allow_auto_topic_creation = false};
  request.topics.emplace();
  for (;;) {
    co_await reactor.sleep_until(reactor.now() + attempt_interval);
    auto channel = connections.open_channel(address);
    if (channel == nullptr) continue;
    auto response = co_await link::call<messages::MetadataResponse>(std::move(channel), request, options);
    if (response) watched.last_heard = io::read_monotonic();
  }
}

class RunningWatch final : public ClusterWatch {
 public:
  RunningWatch(kafka::Runtime runtime, std::unique_ptr<io::ReactorThread> own, OnGone on_gone)
      : runtime_(std::move(runtime)), own_(std::move(own)), on_gone_(std::move(on_gone)) {}

  ~RunningWatch() override {
    for (auto& [thread, tasks] : tasks_) thread->call([&tasks] { tasks.reset(); });
  }

  void add(NeededCluster needed, client::ClusterOptions options) {
    options.channel.security.sasl = nullptr;
    WatchedCluster& watched = clusters_.emplace_back();
    watched.needed = std::move(needed);
    watched.options = std::move(options);
    std::vector<io::Address> addresses = watched.options.bootstrap;
    for (kafka::SharedLoop& loop : kafka::RuntimeBody::of(runtime_)->loops())
      loop.thread->call([&] { use_clients(loop, watched, addresses); });
    own_->call([&] {
      for (const io::Address& address : addresses)
        tasks_on(*own_).spawn(keep_connecting(own_->reactor(), watched, address));
    });
  }

  void begin() {
    own_->call([this] { tasks_on(*own_).spawn(await_silence()); });
  }

 private:
  // These two run on that thread, while the watch's owner waits.
  io::TaskGroup& tasks_on(io::ReactorThread& thread) {
    std::unique_ptr<io::TaskGroup>& tasks = tasks_[&thread];
    if (tasks == nullptr) tasks = std::make_unique<io::TaskGroup>(thread.reactor().ready());
    return *tasks;
  }

  void use_clients(kafka::SharedLoop& loop, WatchedCluster& watched, std::vector<io::Address>& addresses) {
    std::size_t pools = 0;
    for (const auto& [identity, entry] : loop.clusters) {
      const auto known = entry.shared.lock();
      if (known == nullptr || entry.bootstrap != watched.options.bootstrap) continue;
      add_brokers(*known, addresses);
      if (++pools > watched_pools_max) continue;
      for (const io::Address& address : addresses)
        tasks_on(*loop.thread).spawn(keep_asking(loop.thread->reactor(), watched, known, address));
    }
  }

  io::Task<void> await_silence() {
    io::Reactor& reactor = own_->reactor();
    for (;;) {
      co_await reactor.sleep_until(reactor.now() + silence_check_interval);
      const auto gone = std::ranges::find_if(clusters_, &WatchedCluster::is_gone);
      if (gone == clusters_.end() || std::ranges::any_of(clusters_, &WatchedCluster::may_progress)) continue;
      on_gone_(gone->needed.config["bootstrap.servers"]);
      co_return;
    }
  }

  kafka::Runtime runtime_;
  std::unique_ptr<io::ReactorThread> own_;
  OnGone on_gone_;
  std::list<WatchedCluster> clusters_;
  std::map<io::ReactorThread*, std::unique_ptr<io::TaskGroup>> tasks_;
};

}  // namespace

kafka::Result<std::unique_ptr<ClusterWatch>> ClusterWatch::start(const std::vector<NeededCluster>& clusters,
                                                                 const kafka::Runtime& runtime, OnGone on_gone) {
  HW_ASSIGN(auto thread, kafka::start_event_loop(nullptr));
  auto watch = std::make_unique<RunningWatch>(runtime, std::move(thread), std::move(on_gone));
  for (const NeededCluster& cluster : clusters) {
    HW_ASSIGN(auto settings, kafka::read_admin_settings(cluster.config));
    watch->add(cluster, std::move(settings.cluster));
  }
  watch->begin();
  return watch;
}

}  // namespace highwater::services
