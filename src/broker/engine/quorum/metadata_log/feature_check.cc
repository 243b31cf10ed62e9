#include "broker/engine/quorum/metadata_log/feature_check.h"

#include <fmt/core.h>

#include "common/machines/metadata/unstable_features.h"

namespace highwater::engine {

namespace {

Failure wrong_level(const std::string& path, std::string_view feature, std::int16_t level,
                    const metadata::FeatureRange& known) {
  return Failure{
      fmt::format("{}: {} is at level {}, but this release supports {} to {}; start a release that supports that "
                  "level; nothing was changed",
                  path, feature, level, known.lowest, known.highest)};
}

metadata::FeatureRange known_levels(std::string_view feature, metadata::FeatureScope scope) {
  const auto ranges = metadata::supported_ranges(scope);
  const auto found = ranges.find(std::string(feature));
  return found == ranges.end() ? metadata::FeatureRange{} : found->second;
}

Result<void> check_level(const std::string& path, std::string_view feature, std::int16_t level,
                         metadata::FeatureScope scope) {
  const metadata::FeatureRange known = known_levels(feature, scope);
  if (level == 0 || (level >= known.lowest && level <= known.highest)) return {};
  return std::unexpected(wrong_level(path, feature, level, known));
}

}  // namespace

Result<void> check_feature_levels(const std::string& path, const metadata::MetadataImage& image,
                                  metadata::FeatureScope scope) {
  for (const auto& [feature, level] : image.feature_levels()) {
    auto checked = check_level(path, feature, level, scope);
    if (!checked.has_value()) return checked;
  }
  return {};
}

Result<void> check_feature_levels(const std::string& path, const metadata::Records& records,
                                  metadata::FeatureScope scope) {
  for (const auto& record : records) {
    const auto* feature = std::get_if<messages::FeatureLevelRecord>(&record.value);
    if (feature == nullptr) continue;
    auto checked = check_level(path, feature->name.view(), feature->feature_level, scope);
    if (!checked.has_value()) return checked;
  }
  return {};
}

Result<void> check_kraft_version(const std::string& path, const metadata::MetadataImage& image) {
  return check_level(path, metadata::kraft_version_feature, image.kraft_version(), {});
}

}  // namespace highwater::engine
