// A bucket of Google Cloud Storage as a Store, through the JSON API. A Writer uses a resumable upload. The parts of
// begin_upload() are objects in the folder ".uploads", which listings leave out.
#pragma once

#include <cstddef>
#include <memory>
#include <string>

#include "common/object_store/google_credentials.h"
#include "common/object_store/store.h"

namespace highwater::object_store {

struct GcsOptions {
  std::string bucket;
  std::string url;  // empty: Google's
  GoogleCredentialOptions credentials;
  std::size_t part_bytes = 25 << 20;  // of a Writer; a multiple of 256 KiB
  ConnectionOptions connection;
};

// Sends nothing.
StoreResult<std::unique_ptr<Store>> open_gcs(const GcsOptions& options);

}  // namespace highwater::object_store
