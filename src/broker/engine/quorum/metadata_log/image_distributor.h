// Sends committed metadata images to the MetadataPublisher of every core, in log order, and tracks how far the cores
// have applied them (rule S2). Used on core 0.
#pragma once

#include <memory>
#include <vector>

#include "broker/engine/quorum/metadata_log/metadata_publisher.h"
#include "broker/engine/routing/cores.h"
#include "common/io/future.h"
#include "common/machines/metadata/loader.h"

namespace highwater::engine {

class ImageDistributor {
 public:
  // publishers[i] belongs to core i. The cores and publishers must outlive this.
  ImageDistributor(Cores& cores, std::vector<MetadataPublisher*> publishers);
  ~ImageDistributor();
  ImageDistributor(const ImageDistributor&) = delete;
  ImageDistributor& operator=(const ImageDistributor&) = delete;

  // Core 0 has applied the image when this returns; the other cores follow.
  void publish(const metadata::Publication& publication);
  // The last published image.
  const metadata::ImageHandle& image() const { return publishers_[0]->image(); }
  // The lowest applied offset over all cores.
  Offset applied() const;
  // Completes when applied() reaches `offset`, or on release_waiters().
  io::Future<io::Done> wait_applied(Offset offset) const;
  void release_waiters();

 private:
  struct Progress;

  Cores& cores_;
  std::vector<MetadataPublisher*> publishers_;
  std::shared_ptr<Progress> progress_;  // shared, because a core's report may arrive after destruction
};

}  // namespace highwater::engine
