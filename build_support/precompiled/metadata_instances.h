// As standard_instances.h, for the broker. The variant of all metadata records is its most expensive type.
#pragma once

#include "common/machines/metadata/image.h"
#include "common/machines/metadata/records.h"
#include "standard_instances.h"

namespace highwater_precompiled {

inline void use_metadata(const highwater::metadata::MetadataRecord& record) { use_vector(record); }

}  // namespace highwater_precompiled
