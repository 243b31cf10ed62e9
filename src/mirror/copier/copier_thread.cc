#include "mirror/copier/copier_thread.h"

#include <utility>

#include "client/internal/settings.h"
#include "common/foundation/base/try.h"

namespace highwater::mirror {
namespace {

// Checks, appends and lookups share each broker's connection.
constexpr std::size_t requests_in_flight_max = 64;

}  // namespace

kafka::Result<std::shared_ptr<CopierThread>> CopierThread::open(Settings settings) {
  // Waiting for a little data makes fewer and larger appends.
  settings.source.insert({{"fetch.min.bytes", "65536"},
                          {"fetch.max.wait.ms", "100"},
                          {"fetch.max.bytes", "8388608"},
                          {"max.partition.fetch.bytes", "4194304"},
                          {"request.timeout.ms", "15000"}});
  settings.target.emplace("request.timeout.ms", "15000");
  HW_ASSIGN(kafka::ConsumerSettings source, kafka::read_consumer_settings(settings.source, {}));
  HW_ASSIGN(kafka::AdminSettings target, kafka::read_admin_settings(settings.target));
  source.cluster.auto_create = client::ClusterOptions::Creation::forbidden;
  source.cluster.channel.in_flight_max = target.cluster.channel.in_flight_max = requests_in_flight_max;
  std::shared_ptr<CopierThread> thread(new CopierThread());
  HW_ASSIGN(thread->loop_, kafka::Loop::attach(std::move(source.cluster), nullptr));
  CopierOptions options{std::move(target.cluster), source.consumer.fetch, settings.follows_deletions,
                        settings.waits_for_release, std::move(settings.accepted_losses)};
  thread->loop_->call(
      [&] { thread->copier_ = std::make_unique<Copier>(thread->loop_->cluster(), std::move(options)); });
  return thread;
}

void CopierThread::with(const std::function<void(Copier&)>& work) {
  loop_->call([&] {
    if (copier_) work(*copier_);
  });
}

void CopierThread::stop() {
  if (!loop_) return;
  loop_->call([this] {
    copier_.reset();
    loop_->cluster().disconnect();
  });
}

}  // namespace highwater::mirror
