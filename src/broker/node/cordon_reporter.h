// Keeps the cordoned log directories in a broker's heartbeats up to date. The controller places no new replica on a
// broker whose directories are all cordoned (KIP-1066). Used on core 0.
#pragma once

#include <vector>

#include "broker/engine/log/dirs/log_dirs.h"
#include "broker/engine/quorum/membership/broker_lifecycle.h"
#include "broker/engine/quorum/metadata_log/metadata_publisher.h"
#include "common/machines/configs/broker_settings.h"

namespace highwater::node {

// One flag for each of `directories`.
std::vector<bool> cordoned_directories(const configs::BrokerSettings& settings, const metadata::MetadataImage& image,
                                       const std::vector<engine::LogDirs::Directory>& directories);
bool may_change_cordons(const metadata::MetadataDelta& delta);

class CordonReporter final : public engine::MetadataListener {
 public:
  // All of these outlive the reporter.
  struct Deps {
    engine::MetadataPublisher& publisher;
    engine::BrokerLifecycle& lifecycle;
    const configs::BrokerSettings& settings;
    const engine::LogDirs& directories;
  };
  explicit CordonReporter(Deps deps);
  ~CordonReporter() override;
  CordonReporter(const CordonReporter&) = delete;
  CordonReporter& operator=(const CordonReporter&) = delete;

  void on_image(const metadata::ImageHandle& image, const metadata::MetadataDelta& delta) override;

 private:
  void report(const metadata::MetadataImage& image);

  Deps deps_;
};

}  // namespace highwater::node
