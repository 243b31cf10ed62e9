// Checks that this release supports the feature levels in the metadata. A higher level changes the meaning of records,
// and a level that was dropped can no longer be written. `path` is the file or directory that a failure names.
#pragma once

#include <string>

#include "common/foundation/base/result.h"
#include "common/machines/metadata/image.h"
#include "common/machines/metadata/records.h"
#include "common/machines/metadata/unstable_features.h"

namespace highwater::engine {

Result<void> check_feature_levels(const std::string& path, const metadata::MetadataImage& image,
                                  metadata::FeatureScope scope);
Result<void> check_feature_levels(const std::string& path, const metadata::Records& records,
                                  metadata::FeatureScope scope);
Result<void> check_kraft_version(const std::string& path, const metadata::MetadataImage& image);

}  // namespace highwater::engine
