// AWS Signature Version 4, and the XML and errors of S3 and STS.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "common/object_store/request.h"

namespace highwater::object_store {

struct Credentials {
  std::string key_id;
  std::string secret;
  std::string session_token;
  std::optional<std::int64_t> expires_ms;
  bool is_from_file = false;  // the expiry only limits the use while the file is unreadable
};

struct SigningScope {
  std::string_view region;
  std::string_view service;
  std::int64_t now_ms = 0;
};

// The request's headers with Host, the date, the body's hash and Authorization. `path` is encoded.
http::Headers sign(const Request& request, std::string_view host, std::string_view path, const Credentials& credentials,
                   const SigningScope& signing);

// The query of a GET of the path / on `host`, with the parameters that sign it for that time.
Parameters presign(Parameters query, std::string_view host, const Credentials& credentials, const SigningScope& signing,
                   std::int64_t lifetime_seconds);

struct EndpointVariant {
  bool is_fips = false;
  bool is_dual_stack = false;
};
// https://SERVICE.REGION.amazonaws.com, or its form for another partition or the variant. The service is "s3" or "sts".
std::string aws_endpoint(std::string_view service, std::string_view region, EndpointVariant variant);

std::string completion_xml(std::span<const std::string> etags);

// Empty if the response is no error.
std::string error_code(const http::Response& response);
Error aws_error(std::string_view server, const http::Response& response);

}  // namespace highwater::object_store
