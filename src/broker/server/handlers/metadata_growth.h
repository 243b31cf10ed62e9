// Which administrative requests add entries to the cluster's metadata, which every node holds in memory. Changes and
// deletions of existing entries are never refused for memory, because they may be the remedy.
#pragma once

#include "common/foundation/base/memory_gauge.h"
#include "common/machines/metadata/image.h"
#include "common/protocol/messages/fwd.h"

namespace highwater::server {

// Each returns the pressure from which the request is refused, or MemoryPressure::none if it adds no entry.
MemoryPressure refused_from(const messages::CreateAclsRequest& request, const metadata::MetadataImage& image);
MemoryPressure refused_from(const messages::AlterConfigsRequest& request, const metadata::MetadataImage& image);
MemoryPressure refused_from(const messages::IncrementalAlterConfigsRequest& request,
                            const metadata::MetadataImage& image);
MemoryPressure refused_from(const messages::AlterClientQuotasRequest& request, const metadata::MetadataImage& image);
MemoryPressure refused_from(const messages::AlterUserScramCredentialsRequest& request,
                            const metadata::MetadataImage& image);
MemoryPressure refused_from(const messages::ControllerRegistrationRequest& request,
                            const metadata::MetadataImage& image);
MemoryPressure refused_from(const messages::CreateDelegationTokenRequest& request,
                            const metadata::MetadataImage& image);

}  // namespace highwater::server
