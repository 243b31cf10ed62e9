#include "common/object_store/aws_protocol.h"

#include <absl/strings/escaping.h>
#include <absl/strings/str_replace.h>
#include <absl/time/time.h>
#include <fmt/core.h>

#include <algorithm>

#include "common/foundation/crypto/secrets.h"
#include "common/object_store/xml.h"

namespace highwater::object_store {
namespace {

struct AwsPartition {
  std::string_view region_prefix;
  std::string_view domain;
  std::string_view dual_stack_domain;
};

// From botocore's partitions.json. The last one takes all other regions, with GovCloud's.
constexpr AwsPartition aws_partitions[] = {
    {"cn-", "amazonaws.com.cn", "api.amazonwebservices.com.cn"},
    {"eusc-", "amazonaws.eu", "api.amazonwebservices.eu"},
    {"us-iso-", "c2s.ic.gov", "api.aws.ic.gov"},
    {"us-isob-", "sc2s.sgov.gov", "api.aws.scloud"},
    {"eu-isoe-", "cloud.adc-e.uk", "api.cloud-aws.adc-e.uk"},
    {"us-isof-", "csp.hci.ic.gov", "api.aws.hci.ic.gov"},
    {"", "amazonaws.com", "api.aws"},
};

// ExpiredToken is left to the callers, which know whether their credentials can change.
constexpr std::string_view transient_codes[] = {
    // botocore's retries/standard.py
    "RequestTimeout", "RequestTimeoutException", "PriorRequestNotComplete", "Throttling", "ThrottlingException",
    "ThrottledException", "RequestThrottledException", "TooManyRequestsException",
    "ProvisionedThroughputExceededException", "TransactionInProgressException", "RequestLimitExceeded",
    "BandwidthLimitExceeded", "LimitExceededException", "RequestThrottled", "SlowDown", "EC2ThrottledException",
    // Its _retry.json, for S3 and STS
    "BadDigest", "IDPCommunicationError", "ExpiredTokenException",
    // The web identity provider of AWS's library for Go
    "InvalidIdentityToken",
    // S3's conflicts, and the errors that follow a status 200
    "ConditionalRequestConflict", "OperationAborted", "InternalError", "ServiceUnavailable"};

std::string hex(const std::string& bytes) { return absl::BytesToHexString(bytes); }

std::string sha256_hex(std::string_view bytes) { return hex(crypto::hash_of(crypto::Hash::sha_256, bytes)); }

std::string signing_time(const SigningScope& signing) {
  return absl::FormatTime("%Y%m%dT%H%M%SZ", absl::FromUnixMillis(signing.now_ms), absl::UTCTimeZone());
}

std::string credential_scope(const SigningScope& signing) {
  return fmt::format("{}/{}/{}/aws4_request", signing_time(signing).substr(0, 8), signing.region, signing.service);
}

std::string signature_v4(std::string_view canonical, const Credentials& credentials, const SigningScope& signing) {
  const std::string scope = credential_scope(signing);
  std::string key = "AWS4" + credentials.secret;
  for (const std::string_view part : http::split_list(scope, '/'))
    key = crypto::hmac_of(crypto::Hash::sha_256, key, part);
  return hex(crypto::hmac_of(
      crypto::Hash::sha_256, key,
      fmt::format("AWS4-HMAC-SHA256\n{}\n{}\n{}", signing_time(signing), scope, sha256_hex(canonical))));
}

}  // namespace

http::Headers sign(const Request& request, std::string_view host, std::string_view path, const Credentials& credentials,
                   const SigningScope& signing) {
  const std::string body_hash = sha256_hex(request.body);
  auto fields = request.headers;
  fields["host"] = host;
  fields["x-amz-date"] = signing_time(signing);
  fields["x-amz-content-sha256"] = body_hash;
  if (!credentials.session_token.empty()) fields["x-amz-security-token"] = credentials.session_token;

  http::Headers headers;
  std::string lines;
  std::string names;
  for (const auto& [name, value] : fields) {
    headers.push_back({name, value});
    lines += fmt::format("{}:{}\n", name, value);
    names += (names.empty() ? "" : ";") + name;
  }
  const std::string canonical = fmt::format("{}\n{}\n{}\n{}\n{}\n{}", request.method, path,
                                            encode_parameters(request.query), lines, names, body_hash);
  headers.push_back({"Authorization",
                     fmt::format("AWS4-HMAC-SHA256 Credential={}/{},SignedHeaders={},Signature={}", credentials.key_id,
                                 credential_scope(signing), names, signature_v4(canonical, credentials, signing))});
  return headers;
}

Parameters presign(Parameters query, std::string_view host, const Credentials& credentials, const SigningScope& signing,
                   std::int64_t lifetime_seconds) {
  query["X-Amz-Algorithm"] = "AWS4-HMAC-SHA256";
  query["X-Amz-Credential"] = fmt::format("{}/{}", credentials.key_id, credential_scope(signing));
  query["X-Amz-Date"] = signing_time(signing);
  query["X-Amz-Expires"] = std::to_string(lifetime_seconds);
  query["X-Amz-SignedHeaders"] = "host";
  if (!credentials.session_token.empty()) query["X-Amz-Security-Token"] = credentials.session_token;
  const std::string canonical =
      fmt::format("GET\n/\n{}\nhost:{}\n\nhost\n{}", encode_parameters(query), host, sha256_hex(""));
  query["X-Amz-Signature"] = signature_v4(canonical, credentials, signing);
  return query;
}

std::string aws_endpoint(std::string_view service, std::string_view region, EndpointVariant variant) {
  const bool is_s3 = service == "s3";
  const AwsPartition& partition =
      *std::ranges::find_if(aws_partitions, [&](const auto& one) { return region.starts_with(one.region_prefix); });
  const std::string_view domain = variant.is_dual_stack && !is_s3 ? partition.dual_stack_domain : partition.domain;
  // GovCloud's usual address of STS is the one for FIPS.
  const bool is_always_fips = !is_s3 && !variant.is_dual_stack && region.starts_with("us-gov-");
  return fmt::format("https://{}{}{}.{}.{}", service, variant.is_fips && !is_always_fips ? "-fips" : "",
                     variant.is_dual_stack && is_s3 ? ".dualstack" : "", region, domain);
}

std::string completion_xml(std::span<const std::string> etags) {
  std::string xml = R"(<CompleteMultipartUpload xmlns="http://s3.amazonaws.com/doc/2006-03-01/">)";
  for (std::size_t i = 0; i < etags.size(); ++i) {
    xml += fmt::format("<Part><PartNumber>{}</PartNumber><ETag>{}</ETag></Part>", i + 1,
                       absl::StrReplaceAll(etags[i], {{"&", "&amp;"}, {"<", "&lt;"}}));
  }
  return xml + "</CompleteMultipartUpload>";
}

std::string error_code(const http::Response& response) {
  return response.body.contains("<Error>") ? xml_text(response.body, "Code") : "";
}

Error aws_error(std::string_view server, const http::Response& response) {
  const std::string code = error_code(response);
  // Only code and message: other elements repeat the request, with its session token.
  Error error = error_of(server, response, code, xml_text(response.body, "Message"));
  // 307 is what a new bucket returns until its DNS name has spread.
  if (response.status == 307 || std::ranges::count(transient_codes, code) > 0) error.kind = Error::Kind::transient;
  if (code == "AccessDenied" || (response.status == 403 && code.empty())) error.kind = Error::Kind::denied;
  return error;
}

}  // namespace highwater::object_store
