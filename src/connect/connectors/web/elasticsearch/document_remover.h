// Applies a truncate event to an index. An index stores no origins, so unless it has the source table's full name, only
// the documents whose records are still in the topic are known to be that table's.
#pragma once

#include <memory>
#include <string>

#include "connect/connectors/origins/removal_target.h"
#include "connect/connectors/web/elasticsearch/documents.h"
#include "connect/connectors/web/elasticsearch/servers.h"

namespace highwater::connect::elasticsearch {

// The servers outlive the result.
std::unique_ptr<origins::RemovalTarget> open_document_remover(const std::string& index, const Record& truncate,
                                                              Servers& servers);

}  // namespace highwater::connect::elasticsearch
