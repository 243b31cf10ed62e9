#include "broker/node/cordon_reporter.h"

#include <algorithm>
#include <utility>

#include "broker/server/handlers/cordoned.h"

namespace highwater::node {

std::vector<bool> cordoned_directories(const configs::BrokerSettings& settings, const metadata::MetadataImage& image,
                                       const std::vector<engine::LogDirs::Directory>& directories) {
  const server::CordonedDirectories cordoned(settings, image);
  std::vector<bool> flags;
  flags.reserve(directories.size());
  for (const engine::LogDirs::Directory& directory : directories) flags.push_back(cordoned.contains(directory.path));
  return flags;
}

bool may_change_cordons(const metadata::MetadataDelta& delta) {
  const auto is_broker = [](const metadata::ConfigResource& resource) {
    return resource.type == metadata::ResourceType::broker;
  };
  return !delta.features().empty() || std::ranges::any_of(delta.configs(), is_broker);
}

CordonReporter::CordonReporter(Deps deps) : deps_(deps) {
  report(*deps_.publisher.image());
  deps_.publisher.subscribe(*this);
}

CordonReporter::~CordonReporter() { deps_.publisher.unsubscribe(*this); }

void CordonReporter::on_image(const metadata::ImageHandle& image, const metadata::MetadataDelta& delta) {
  if (may_change_cordons(delta)) report(*image);
}

void CordonReporter::report(const metadata::MetadataImage& image) {
  const auto& all = deps_.directories.all();
  const std::vector<bool> cordoned = cordoned_directories(deps_.settings, image, all);
  std::vector<Uuid> ids;
  for (std::size_t i = 0; i < all.size(); ++i)
    if (cordoned[i]) ids.push_back(all[i].id);
  deps_.lifecycle.set_cordoned(std::move(ids));
}

}  // namespace highwater::node
