// The properties of Iceberg's GCSFileIO and ADLSFileIO as options of the stores.
#pragma once

#include <string>

#include "common/foundation/base/properties.h"
#include "common/object_store/azure.h"
#include "common/object_store/gcs.h"

namespace highwater::connect::iceberg {

// Without credentials in `settings`, the options ask for those of the worker.
object_store::StoreResult<object_store::GcsOptions> gcs_options(const std::string& bucket, const Properties& settings);
// `authority` is CONTAINER@ACCOUNT.dfs.core.windows.net.
object_store::StoreResult<object_store::AzureOptions> azure_options(const std::string& authority,
                                                                    const Properties& settings);

}  // namespace highwater::connect::iceberg
