// The keys of Confluent's sinks for Google Cloud Storage and Azure Blob Storage that say where the bucket is and how to
// use it.
#pragma once

#include <memory>
#include <vector>

#include "common/object_store/store.h"
#include "connect/api/connector.h"

namespace highwater::connect::s3 {

std::vector<ConfigKey> gcs_access_keys();
void validate_gcs_access(Config& config);
object_store::StoreResult<std::unique_ptr<object_store::Store>> open_gcs_bucket(const Config& config,
                                                                                SinkContext& context);

std::vector<ConfigKey> azure_access_keys();
void validate_azure_access(Config& config);
object_store::StoreResult<std::unique_ptr<object_store::Store>> open_azure_container(const Config& config,
                                                                                     SinkContext& context);

}  // namespace highwater::connect::s3
