// A bucket of Google Cloud Storage as a Store, through the JSON API. A Writer uses a resumable upload. The parts of
// begin_upload() are objects in the folder ".uploads", which listings leave out.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <string>

#include "common/object_store/google_credentials.h"
#include "common/object_store/store.h"

namespace highwater::object_store {

struct GcsOptions {
  std::string bucket;
  std::string url;  // empty: see with_google_endpoint()
  GoogleCredentialOptions credentials;
  std::size_t part_bytes = 25 << 20;  // of a Writer; a multiple of 256 KiB
  ConnectionOptions connection;
  std::function<void(const Error&)> on_parts_kept;  // the bucket refuses to delete the parts of a completed upload
};

// Without a URL: STORAGE_EMULATOR_HOST, which gets no default credentials, or the address in
// GOOGLE_CLOUD_UNIVERSE_DOMAIN or googleapis.com.
GcsOptions with_google_endpoint(GcsOptions options, const Variables& variable);

// Sends nothing.
StoreResult<std::unique_ptr<Store>> open_gcs(GcsOptions options);

}  // namespace highwater::object_store
