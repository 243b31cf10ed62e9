// Keeps a node's TLS contexts current: follows the store files and the dynamic broker configuration, and warns before a
// certificate expires. Lives on core 0 and loads stores on its worker thread.
#pragma once

#include <atomic>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/engine/quorum/metadata_log/metadata_publisher.h"
#include "broker/node/security.h"
#include "broker/server/network/config_validator.h"
#include "common/foundation/base/log.h"
#include "common/io/reactor.h"
#include "common/machines/metadata/image.h"

namespace highwater::node {

class CertificateReloader final : public server::ConfigValidator, public engine::MetadataListener {
 public:
  CertificateReloader(io::Reactor& reactor, const configs::BrokerSettings& settings, const NodeSecurity& security,
                      Logger log);

  // Polls until the task is destroyed. `image` is the handle that the core's publisher updates.
  io::Task<void> run(const metadata::ImageHandle& image);
  // As a listener of that publisher, it applies a dynamic change without waiting for the next poll.
  void on_image(const metadata::ImageHandle& image, const metadata::MetadataDelta& delta) override;
  // Applies the stored dynamic configuration. Call when the metadata has caught up, before clients are served.
  io::Task<Result<void>> finish_start(const metadata::ImageHandle& image);

  Result<void> validate(const configs::BrokerLayers& current, const Properties& proposed, WallTime now) const override;
  std::vector<std::string> listeners_with_refused_stores() const override;

 private:
  struct Watched {
    std::shared_ptr<ListenerTls> listener;
    std::string logged_error;
    Instant next_expiry_check;
    std::atomic<bool> has_refused = false;  // read by all cores
  };

  io::Task<Result<void>> reload(Watched& watched, const metadata::ImageHandle& image);
  void warn_about_expiry(Watched& watched);
  io::Task<void> wake_for_poll();
  void wake();

  io::Reactor& reactor_;
  const configs::BrokerSettings& settings_;
  Logger log_;
  std::deque<Watched> watched_;
  bool serving_ = false;
  std::optional<io::Promise<io::Done>> next_round_;
};

}  // namespace highwater::node
