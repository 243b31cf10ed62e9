// A container of Azure Blob Storage as a Store. Objects are block blobs, and the parts of an upload their uncommitted
// blocks. Writing a key discards the other uploads of that key.
#pragma once

#include <cstddef>
#include <memory>
#include <string>

#include "common/object_store/azure_credentials.h"
#include "common/object_store/store.h"

namespace highwater::object_store {

struct AzureOptions {
  std::string container;
  AzureAccount account;
  std::size_t part_bytes = 25 << 20;  // of a Writer
  ConnectionOptions connection;
};

// Sends nothing.
StoreResult<std::unique_ptr<Store>> open_azure(const AzureOptions& options);

}  // namespace highwater::object_store
