#include "broker/engine/quorum/metadata_log/bootstrap_levels.h"

#include <utility>

#include "broker/engine/quorum/metadata_log/snapshot_file.h"
#include "common/machines/metadata/features.h"

namespace highwater::engine {

namespace {

// Returns whether a level was higher.
bool lower_levels(metadata::Records& records, const metadata::MetadataImage& image) {
  if (image.metadata_version() == 0) return false;
  bool is_lowered = false;
  for (metadata::MetadataRecord& record : records) {
    auto* feature = std::get_if<messages::FeatureLevelRecord>(&record.value);
    if (feature == nullptr || feature->feature_level <= image.feature_level(feature->name.view())) continue;
    feature->feature_level = image.feature_level(feature->name.view());
    is_lowered = true;
  }
  if (!is_lowered) return false;
  std::erase_if(records, [&](const metadata::MetadataRecord& record) {
    if (const auto* feature = std::get_if<messages::FeatureLevelRecord>(&record.value))
      return feature->feature_level == 0;
    return std::holds_alternative<messages::UserScramCredentialRecord>(record.value) &&
           !metadata::has_scram(image.metadata_version());
  });
  return true;
}

}  // namespace

BootstrapLevels::BootstrapLevels(io::Reactor& reactor, MetadataPublisher& publisher, std::string path,
                                 metadata::Records records, Slice bytes, Logger log)
    : reactor_(reactor),
      publisher_(publisher),
      path_(std::move(path)),
      records_(std::move(records)),
      bytes_(std::move(bytes)),
      log_(std::move(log)),
      tasks_(reactor.ready()) {
  publisher_.subscribe(*this);
}

BootstrapLevels::~BootstrapLevels() { publisher_.unsubscribe(*this); }

void BootstrapLevels::on_image(const metadata::ImageHandle& image, const metadata::MetadataDelta&) {
  if (is_writing_ || !lower_levels(records_, *image)) return;
  is_writing_ = true;
  tasks_.spawn(write());
}

io::Task<void> BootstrapLevels::write() {
  do {
    SnapshotContent content;
    content.records = records_;
    Slice bytes = print_snapshot(bootstrap_snapshot, content, reactor_.wall_now().ms);
    auto written = co_await reactor_.files().replace_file(path_, std::move(bytes));
    if (written.has_value()) {
      log_.info("Lowered the feature levels in {} to those of the cluster", path_);
    } else {
      log_.warn(
          "{} has higher feature levels than the cluster, and cannot be written ({}). Remove the file before you start "
          "an earlier release",
          path_, io::io_error_text(written.error()));
    }
  } while (lower_levels(records_, *publisher_.image()));
  is_writing_ = false;
}

}  // namespace highwater::engine
