// Removes the fields of dropped columns from the documents of an index. Its mapping keeps them.
#pragma once

#include <span>
#include <string>

#include "connect/connectors/web/elasticsearch/documents.h"
#include "connect/connectors/web/elasticsearch/servers.h"

namespace highwater::connect::elasticsearch {

// Other tasks may write meanwhile. An index with upserts gets null in those fields, since an update cannot remove one.
TaskResult<> remove_fields(const std::string& index, std::span<const std::string> fields,
                           const DocumentOptions& options, Servers& servers);

}  // namespace highwater::connect::elasticsearch
