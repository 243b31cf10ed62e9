// One core's view of the metadata: the latest image it has applied, and the listeners that react to changes. Images
// arrive in log order from the ImageDistributor (rule S2). Used only on its own core.
#pragma once

#include <memory>
#include <vector>

#include "common/foundation/base/ids.h"
#include "common/machines/metadata/delta.h"
#include "common/machines/metadata/image.h"

namespace highwater::engine {

class MetadataListener {
 public:
  virtual ~MetadataListener() = default;
  // In metadata order, on the publisher's core. `delta.base()` is the image of the call before.
  virtual void on_image(const metadata::ImageHandle& image, const metadata::MetadataDelta& delta) = 0;
};

class MetadataPublisher {
 public:
  MetadataPublisher();

  // Never null; an empty image before the first publication. Hold one handle for the length of a request.
  const metadata::ImageHandle& image() const { return image_; }
  // The offset of image().
  Offset applied() const { return image_->offset(); }

  // Listeners are called in the order in which they subscribed; each must unsubscribe before it is destroyed.
  // A listener that comes late reads image() itself.
  void subscribe(MetadataListener& listener);
  void unsubscribe(MetadataListener& listener);

  // `delta` must be finished, and its base must be image().
  void publish(metadata::ImageHandle image, const metadata::MetadataDelta& delta);

 private:
  metadata::ImageHandle image_;
  std::vector<MetadataListener*> listeners_;
};

}  // namespace highwater::engine
