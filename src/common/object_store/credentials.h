// AWS credentials from the places where AWS's own libraries look for them.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "common/object_store/aws_protocol.h"
#include "common/object_store/credential_context.h"
#include "common/object_store/renewing_cache.h"

namespace highwater::object_store {

// `chain` takes the first of the others that is configured, in this order.
enum class CredentialSource : std::uint8_t { chain, environment, web_identity, profile, container, instance };

struct Role {
  std::string arn;
  std::string session_name;  // empty: "highwater"
  std::string external_id;
};

struct CredentialOptions {
  Credentials keys;  // if they are set, `source` is not searched
  CredentialSource source = CredentialSource::chain;
  std::optional<Role> role;  // assumed with the credentials above
  std::string region;
  std::string sts_url;                                  // empty: default_endpoint()
  std::function<StoreResult<Credentials>()> read_keys;  // if it is set, it replaces all sources; asked every 10 s
};

// One search, without a cache.
StoreResult<Credentials> find_credentials(const CredentialOptions& options, const CredentialContext& context);

// AWS_REGION, AWS_DEFAULT_REGION, or the profile's. Empty if there is none.
std::string configured_region(const CredentialContext& context);
// That one, or else us-east-1.
std::string default_region(const CredentialContext& context);
// Of "s3" or "sts": AWS_ENDPOINT_URL_S3 or _STS, AWS_ENDPOINT_URL, or the profile's. Empty if there is none.
std::string configured_endpoint(std::string_view service, const CredentialContext& context);
// That one, or else the region's; for FIPS or IPv6 if the variables or the profile ask for it.
std::string default_endpoint(std::string_view service, std::string_view region, const CredentialContext& context);

// With AWS_CA_BUNDLE, or the profile's ca_bundle.
ConnectionOptions with_aws_ca_bundle(ConnectionOptions options);

class CredentialCache : public RenewingCache<Credentials> {
 public:
  CredentialCache(const CredentialOptions& options, const CredentialContext& context)
      : RenewingCache([options](const CredentialContext& own) { return find_credentials(options, own); }, context) {}
};

}  // namespace highwater::object_store
