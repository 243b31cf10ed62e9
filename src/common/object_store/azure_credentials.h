// The endpoint and the credentials of an Azure storage account: a shared key, a shared access signature (SAS), or a
// token of Microsoft Entra from the places where Azure's own libraries look for one.
#pragma once

#include <string>
#include <string_view>

#include "common/object_store/tokens.h"

namespace highwater::object_store {

// With neither key nor SAS, requests have the token of find_azure_token().
struct AzureAccount {
  std::string name;
  std::string key;  // in Base64
  std::string sas;  // a query
  std::string url;  // empty: https://NAME.blob.core.windows.net; its query may be the SAS
};

// The failures of these two quote nothing.
StoreResult<AzureAccount> parse_connection_string(std::string_view text);
// With a URL that has no query and no final slash, and a SAS without a question mark.
StoreResult<AzureAccount> checked_account(AzureAccount account);

// The Authorization header for an account with a key. `path` is encoded.
std::string shared_key_authorization(const AzureAccount& account, const Request& request, std::string_view path);

// One search, without a cache: a client secret, a federated token, or the managed identity.
StoreResult<Token> find_azure_token(const CredentialContext& context);

}  // namespace highwater::object_store
