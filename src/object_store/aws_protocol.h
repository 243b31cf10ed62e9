// AWS Signature Version 4, and the XML and errors of S3 and STS.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "http/client/client.h"
#include "object_store/error.h"

namespace highwater::object_store {

struct Credentials {
  std::string key_id;
  std::string secret;
  std::string session_token;
  std::optional<std::int64_t> expires_ms;
};

using Parameters = std::map<std::string, std::string>;

struct AwsRequest {
  std::string method;
  std::string key;  // not encoded; empty for the bucket
  Parameters query;
  Parameters headers;  // names in lower case
  std::string_view body;
};

struct SigningScope {
  std::string_view region;
  std::string_view service;
  std::int64_t now_ms = 0;
};

// Keeps the slashes.
std::string encode_key(std::string_view key);
std::string encode_parameters(const Parameters& parameters);
// The request's headers with Host, the date, the body's hash and Authorization. `path` is encoded.
http::Headers sign(const AwsRequest& request, std::string_view host, std::string_view path,
                   const Credentials& credentials, const SigningScope& signing);
// https://SERVICE.REGION.amazonaws.com, or its form in China.
std::string aws_endpoint(std::string_view service, std::string_view region);

// The decoded text of the elements with that name, which have neither attributes nor children.
std::vector<std::string> xml_texts(std::string_view xml, std::string_view name);
// The first, or empty.
std::string xml_text(std::string_view xml, std::string_view name);
std::string completion_xml(std::span<const std::string> etags);

// Empty if the response is no error.
std::string error_code(const http::Response& response);
Error error_of(std::string_view server, const http::Response& response);
Error error_of(const http::ClientError& error);

}  // namespace highwater::object_store
