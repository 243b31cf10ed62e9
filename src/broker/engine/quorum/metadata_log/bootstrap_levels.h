// Keeps the feature levels in a controller's bootstrap.checkpoint at or below those of the cluster. They are higher if
// the directory was formatted for an existing cluster, or after a downgrade. Highwater 1.0.0 does not start on a file
// with a level that it does not know, and a log that is begun anew from the file would raise the cluster's levels.
#pragma once

#include <string>

#include "broker/engine/quorum/metadata_log/metadata_publisher.h"
#include "common/foundation/base/log.h"
#include "common/foundation/base/slice.h"
#include "common/io/reactor.h"
#include "common/io/task.h"
#include "common/machines/metadata/records.h"

namespace highwater::engine {

class BootstrapLevels final : private MetadataListener {
 public:
  // `records` are those in the file at `path`, and borrow from `bytes`.
  BootstrapLevels(io::Reactor& reactor, MetadataPublisher& publisher, std::string path, metadata::Records records,
                  Slice bytes, Logger log);
  ~BootstrapLevels() override;
  BootstrapLevels(const BootstrapLevels&) = delete;
  BootstrapLevels& operator=(const BootstrapLevels&) = delete;

  // Waits for a write in progress.
  io::Future<io::Done> drained() { return tasks_.drained(); }

 private:
  void on_image(const metadata::ImageHandle& image, const metadata::MetadataDelta& delta) override;
  io::Task<void> write();

  io::Reactor& reactor_;
  MetadataPublisher& publisher_;
  std::string path_;
  metadata::Records records_;
  Slice bytes_;
  Logger log_;
  bool is_writing_ = false;
  io::TaskGroup tasks_;
};

}  // namespace highwater::engine
