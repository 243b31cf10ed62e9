#include "connect/connectors/iceberg/sink/cloud_options.h"

#include <fmt/core.h>

#include <algorithm>
#include <string_view>

#include "common/foundation/base/try.h"
#include "common/foundation/json/json.h"
#include "connect/api/config.h"

namespace highwater::connect::iceberg {

using object_store::failed;
using object_store::StoreResult;

StoreResult<object_store::GcsOptions> gcs_options(const std::string& bucket, const Properties& settings) {
  for (const char* key : {"gcs.encryption-key", "gcs.decryption-key", "gcs.kms-key-name", "gcs.user-project",
                          "gcs.impersonate.service-account"})
    if (!trimmed_value(settings, key).empty()) return failed(fmt::format("the catalog's {} is not supported", key));
  object_store::GcsOptions options{.bucket = bucket, .url = std::string(trimmed_value(settings, "gcs.service.host"))};
  if (const std::string_view token = trimmed_value(settings, "gcs.oauth2.token"); !token.empty()) {
    options.credentials.json = Json::object({{"access_token", token}}).dump();
  } else {
    options.credentials.is_anonymous = http::equals_ignoring_case(trimmed_value(settings, "gcs.no-auth"), "true");
  }
  return options;
}

StoreResult<object_store::AzureOptions> azure_options(const std::string& authority, const Properties& settings) {
  constexpr std::string_view domains[] = {".blob.core.windows.net", ".blob.core.chinacloudapi.cn",
                                          ".blob.core.usgovcloudapi.net"};
  const std::size_t at = authority.find('@');
  if (at == std::string::npos)
    return failed("a location in Azure must have the form abfss://CONTAINER@ACCOUNT.dfs.core.windows.net/KEY");
  const std::string host = authority.substr(at + 1), name = host.substr(0, host.find('.'));
  // Iceberg's releases differ in how these keys name the account.
  const auto of_account = [&](const std::string& prefix) {
    const std::string_view value = trimmed_value(settings, prefix + host);
    return std::string(value.empty() ? trimmed_value(settings, prefix + name) : value);
  };
  if (settings.contains("adls.token")) return failed("the catalog's adls.token is not supported");
  object_store::AzureAccount account{.name = name,
                                     .sas = of_account("adls.sas-token."),
                                     .url = replace_all(of_account("adls.connection-string."), ".dfs.", ".blob.")};
  if (account.url.empty()) {
    // Whoever creates a table chooses its location, and must not get the credentials that way.
    const std::string blob_host = replace_all(host, ".dfs.", ".blob.");
    if (std::ranges::count(domains, blob_host.substr(name.size())) == 0)
      return failed("the host is not one of Azure's storage hosts; set its endpoint in adls.connection-string.ACCOUNT");
    account.url = "https://" + blob_host;
  }
  if (account.sas.empty() && !account.url.contains('?'))
    account.key = trimmed_value(settings, "adls.auth.shared-key.account.key");
  if (!account.key.empty()) account.name = trimmed_value(settings, "adls.auth.shared-key.account.name");
  HW_ASSIGN(auto checked, object_store::checked_account(account));
  return object_store::AzureOptions{.container = authority.substr(0, at), .account = std::move(checked)};
}

}  // namespace highwater::connect::iceberg
