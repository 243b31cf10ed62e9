// What the protocols of S3, Google Cloud Storage and Azure share: requests, encodings and errors.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "common/http/client/client.h"
#include "common/object_store/error.h"

namespace highwater::object_store {

using Parameters = std::map<std::string, std::string>;

struct Request {
  std::string method;
  std::string key;   // not encoded; empty for the bucket
  std::string path;  // instead of the key, for Google's API; encoded
  Parameters query;
  Parameters headers;  // names in lower case
  std::string_view body;
};

// Keeps the slashes.
std::string encode_key(std::string_view key);
std::string encode_parameters(const Parameters& parameters);
std::string without_final_slashes(std::string_view url);
// The value of Content-MD5. Empty where OpenSSL has no MD5, as in FIPS mode.
std::string content_md5(std::string_view bytes);
// `headers` with Content-MD5, if there is one.
Parameters with_md5(Parameters headers, std::string_view body);

// Transient or failed, by the status alone.
Error error_of(std::string_view server, const http::Response& response, const std::string& code,
               std::string_view message);
Error error_of(const http::ClientError& error);

}  // namespace highwater::object_store
