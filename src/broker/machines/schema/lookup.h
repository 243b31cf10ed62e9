// Finds out with the REST API of a Schema Registry whether a topic may use a schema id. The caller does the I/O.
#pragma once

#include <absl/functional/function_ref.h>

#include <cstdint>
#include <string>

#include "broker/machines/schema/policy.h"
#include "common/foundation/base/result.h"
#include "common/protocol/records/schema_id.h"

namespace highwater::schema {

enum class Registration : std::uint8_t { registered, unregistered };

struct RegistryResponse {
  long status = 0;
  std::string body;
};
// Sends a GET request for a path with its query.
using RegistryGet = absl::FunctionRef<Result<RegistryResponse>(const std::string& target)>;

// Only the registry's own "not found" means unregistered. Any other error is a failure, so that neither a wrong URL nor
// a refused login makes producers drop good records.
Result<Registration> look_up(const Policy& policy, const records::SchemaUse& use, const RegistryGet& get);

}  // namespace highwater::schema
