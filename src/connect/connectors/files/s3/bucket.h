// A bucket or a local directory as a Store. Every file is an upload in parts, invisible until it is completed.
#pragma once

#include <memory>

#include "common/object_store/store.h"
#include "connect/api/connector.h"
#include "connect/connectors/files/writer/store.h"

namespace highwater::connect::s3 {

// With the keys of the S3 sink.
TaskResult<std::unique_ptr<storage::Store>> open_bucket(const Config& config, TaskContext& context);
TaskResult<std::unique_ptr<storage::Store>> as_file_store(
    object_store::StoreResult<std::unique_ptr<object_store::Store>> objects, TaskContext& context);

}  // namespace highwater::connect::s3
