// What unstable.feature.versions.enable adds to features.h: in Kafka 4.4, one step of metadata.version that changes
// neither records nor behaviour. Kafka: MetadataVersion.latestTesting.
#pragma once

#include "common/machines/metadata/features.h"

namespace highwater::metadata {

inline constexpr MetadataVersion unstable_metadata_version = {34, "4.5", "IV0"};

struct FeatureScope {
  bool with_unstable = false;
};

std::map<std::string, FeatureRange> supported_ranges(FeatureScope scope);
// With `with_unstable`, that step is also the default release.
Result<ChosenLevels> choose_levels(const LevelRequest& request, FeatureScope scope);

}  // namespace highwater::metadata
