#include "common/object_store/request.h"

#include <absl/strings/str_replace.h>
#include <fmt/core.h>
#include <openssl/err.h>
#include <openssl/evp.h>

#include <algorithm>
#include <cstdint>
#include <utility>

#include "common/foundation/base/utf8.h"
#include "common/foundation/base/whole_number.h"
#include "common/foundation/crypto/base64.h"
#include "common/http/url.h"

namespace highwater::object_store {

std::string encode_key(std::string_view key) { return absl::StrReplaceAll(http::escape(key), {{"%2F", "/"}}); }

std::string encode_parameters(const Parameters& parameters) {
  std::string text;
  for (const auto& [name, value] : parameters)
    text += fmt::format("{}{}={}", text.empty() ? "" : "&", name, http::escape(value));
  return text;
}

std::string without_final_slashes(std::string_view url) {
  return std::string(url.substr(0, url.find_last_not_of('/') + 1));
}

std::string content_md5(std::string_view bytes) {
  std::string digest(16, '\0');
  auto* out = reinterpret_cast<unsigned char*>(digest.data());
  if (EVP_Digest(bytes.data(), bytes.size(), out, nullptr, EVP_md5(), nullptr) == 1)
    return crypto::encode_base64(digest);
  ERR_clear_error();
  return "";
}

Parameters with_md5(Parameters headers, std::string_view body) {
  if (std::string digest = content_md5(body); !digest.empty()) headers["content-md5"] = std::move(digest);
  return headers;
}

Error error_of(std::string_view server, const http::Response& response, const std::string& code,
               std::string_view message) {
  constexpr std::size_t text_bytes_max = 500;
  constexpr std::int64_t retry_seconds_max = 300;
  const int status = response.status;
  std::string text = fmt::format("{} returned {}", server, status);
  if (!code.empty()) text += fmt::format(" {}: {}", code, message);
  Error error{.text = printable(text.substr(0, text_bytes_max)), .code = code};
  if (status == 408 || status == 429 || (status >= 500 && status != 501 && status != 505))
    error.kind = Error::Kind::transient;
  const std::int64_t seconds = whole_number<std::int64_t>(response.header("Retry-After").value_or("")).value_or(0);
  error.retry_after = Duration::from_seconds(std::clamp<std::int64_t>(seconds, 0, retry_seconds_max));
  return error;
}

Error error_of(const http::ClientError& error) {
  const bool is_retriable = error.is_retriable() || error.kind == http::ClientError::Kind::cancelled;
  return {
      .kind = is_retriable ? Error::Kind::unreachable : Error::Kind::failed,
      .text = error.text,
      .cause = error.cause == http::ClientError::Cause::certificate ? Error::Cause::certificate : Error::Cause::other};
}

}  // namespace highwater::object_store
