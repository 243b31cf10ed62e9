// Access tokens for Google Cloud Storage, from the places where Google's own libraries look for them.
#pragma once

#include <string>

#include "common/object_store/tokens.h"

namespace highwater::object_store {

// With none of the first three: GOOGLE_APPLICATION_CREDENTIALS, gcloud's file, or the metadata server.
struct GoogleCredentialOptions {
  // Of the type service_account, authorized_user or external_account, or {"access_token": TOKEN}.
  std::string json;
  std::string file;  // has the same, and is read again at each renewal
  bool is_anonymous = false;
  // An external account names a local file or a URL to read, and where to send its content.
  bool allows_external_account = true;
};

// Reads and checks `json` or `file`, and sends nothing.
StoreResult<> check_google_credentials(const GoogleCredentialOptions& options);
// One search, without a cache.
StoreResult<Token> find_google_token(const GoogleCredentialOptions& options, const CredentialContext& context);

}  // namespace highwater::object_store
