// An S3 bucket or a local directory as a Store. Every file is a multipart upload, invisible until it is completed.
#pragma once

#include <memory>

#include "services/connect/api/connector.h"
#include "services/connectors/storage/store.h"

namespace highwater::connect::s3 {

TaskResult<std::unique_ptr<storage::Store>> open_bucket(const Config& config, TaskContext& context);

}  // namespace highwater::connect::s3
