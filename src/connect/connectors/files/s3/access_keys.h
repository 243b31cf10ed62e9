// The keys of Confluent's S3 sink that say where the bucket is and how to use it.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "common/object_store/s3.h"
#include "connect/api/config.h"

namespace highwater::connect::s3 {

std::vector<ConfigKey> with_access_keys(const std::vector<ConfigKey>& others);
void validate_access(Config& config);
// With store.url=file:///DIRECTORY, the bucket is a directory in that one.
std::optional<std::string> local_bucket(const Config& config);
// From PREFIXproxy.url, .user and .password. Empty without the first.
std::string proxy_of(const Config& config, const std::string& prefix);
Result<object_store::S3Options> access_options(const Config& config);

}  // namespace highwater::connect::s3
