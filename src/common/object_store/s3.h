// A bucket of S3, or of a server with its API, as a Store. The server must honour If-None-Match.
#pragma once

#include <cstddef>
#include <memory>
#include <string>

#include "common/object_store/credentials.h"
#include "common/object_store/store.h"

namespace highwater::object_store {

struct S3Options {
  std::string bucket;
  std::string region;  // empty: default_region()
  std::string url;     // empty: default_endpoint()
  bool is_path_style = true;
  CredentialOptions credentials;  // its region is the one above
  std::string encryption;         // AES256 or aws:kms
  std::string kms_key_id;
  std::string customer_key;  // 32 bytes, for SSE-C
  std::string acl;
  std::string region_setting = "region";  // its name in messages
  std::string storage_class;
  std::size_t part_bytes = 25 << 20;  // of a Writer, which holds one part in memory
  ConnectionOptions connection;
};

// Sends nothing.
StoreResult<std::unique_ptr<Store>> open_s3(S3Options options);

}  // namespace highwater::object_store
