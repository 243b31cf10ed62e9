#include "broker/engine/quorum/metadata_log/image_distributor.h"

#include <algorithm>
#include <utility>

namespace highwater::engine {

struct ImageDistributor::Progress {
  std::vector<Offset> applied;  // by core
  std::vector<std::pair<Offset, io::Promise<io::Done>>> waiters;

  Offset lowest() const { return *std::ranges::min_element(applied); }
  void note(CoreIndex core, Offset offset) {
    applied[core] = offset;
    const Offset reached = lowest();
    for (auto& [wanted, promise] : waiters) {
      if (wanted <= reached) promise.complete({});
    }
    std::erase_if(waiters, [](const auto& waiter) { return !waiter.second.pending(); });
  }
};

ImageDistributor::ImageDistributor(Cores& cores, std::vector<MetadataPublisher*> publishers)
    : cores_(cores), publishers_(std::move(publishers)), progress_(std::make_shared<Progress>()) {
  HW_CHECK(publishers_.size() == cores_.count());
  progress_->applied.assign(cores_.count(), no_offset);
}

// The promises belong to core 0, and another core may drop the last reference to the progress.
ImageDistributor::~ImageDistributor() { progress_->waiters.clear(); }

void ImageDistributor::publish(const metadata::Publication& publication) {
  for (CoreIndex core = 1; core < cores_.count(); ++core) {
    cores_.post(core, [publisher = publishers_[core], publication, cores = &cores_, progress = progress_, core] {
      publisher->publish(publication.image, *publication.delta);
      cores->post(0, [progress, core, offset = publication.image->offset()] { progress->note(core, offset); });
    });
  }
  publishers_[0]->publish(publication.image, *publication.delta);
  progress_->note(0, publication.image->offset());
}

Offset ImageDistributor::applied() const { return progress_->lowest(); }

io::Future<io::Done> ImageDistributor::wait_applied(Offset offset) const {
  if (applied() >= offset) return io::Future<io::Done>::ready({});
  auto [promise, future] = cores_.reactor(0).make_future<io::Done>();
  progress_->waiters.emplace_back(offset, std::move(promise));
  return std::move(future);
}

void ImageDistributor::release_waiters() {
  for (auto& waiter : std::exchange(progress_->waiters, {})) waiter.second.complete({});
}

}  // namespace highwater::engine
