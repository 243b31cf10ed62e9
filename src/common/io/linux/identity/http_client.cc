#include "common/io/linux/identity/http_client.h"

#include <curl/curl.h>

#include <array>
#include <memory>

#include "common/foundation/base/system_files.h"
#include "common/io/linux/identity/local_sources.h"
#include "common/io/linux/identity/shared_library.h"

namespace highwater::io {
namespace {

struct CurlLibrary : SharedLibrary {
  CurlLibrary() : SharedLibrary("libcurl.so.4", "libcurl4") {}

  HW_LIBRARY_FUNCTION(curl_easy_init);
  HW_LIBRARY_FUNCTION(curl_easy_cleanup);
  HW_LIBRARY_FUNCTION(curl_easy_setopt);
  HW_LIBRARY_FUNCTION(curl_easy_perform);
  HW_LIBRARY_FUNCTION(curl_easy_getinfo);
  HW_LIBRARY_FUNCTION(curl_easy_strerror);
  HW_LIBRARY_FUNCTION(curl_slist_append);
  HW_LIBRARY_FUNCTION(curl_slist_free_all);
};

std::size_t append_body(char* bytes, std::size_t /*one*/, std::size_t size, void* target) {
  std::string& body = *static_cast<std::string*>(target);
  if (body.size() + size > credential_bytes_max) return 0;
  body.append(bytes, size);
  return size;
}

int poll_cancelled(void* flag, curl_off_t, curl_off_t, curl_off_t, curl_off_t) {
  return static_cast<const std::atomic<bool>*>(flag)->load() ? 1 : 0;
}

}  // namespace

Result<HttpResponse> send_http_request(const HttpRequest& request, const std::atomic<bool>& cancelled) {
  static const CurlLibrary curl;
  if (const auto loaded = curl.loaded(); !loaded) return std::unexpected(loaded.error());
  HttpResponse response;
  std::array<char, CURL_ERROR_SIZE> error{};
  std::unique_ptr<curl_slist, void (*)(curl_slist*)> headers(nullptr, curl.curl_slist_free_all);
  for (const std::string& line : request.headers)
    headers.reset(curl.curl_slist_append(headers.release(), line.c_str()));
  const std::unique_ptr<CURL, void (*)(CURL*)> handle(curl.curl_easy_init(), curl.curl_easy_cleanup);
  if (handle == nullptr) return failure("libcurl cannot be initialized");

  CURLcode code = CURLE_OK;
  const auto set = [&](CURLoption option, auto value) {
    if (code == CURLE_OK) code = curl.curl_easy_setopt(handle.get(), option, value);
  };
  set(CURLOPT_URL, request.url.c_str());
  set(CURLOPT_PROTOCOLS_STR, "http,https");
  set(CURLOPT_NOSIGNAL, 1L);
  set(CURLOPT_CONNECTTIMEOUT_MS, static_cast<long>(request.connect_timeout.ms()));
  set(CURLOPT_TIMEOUT_MS, static_cast<long>(request.timeout.ms()));
  set(CURLOPT_HTTPHEADER, headers.get());
  set(CURLOPT_USERAGENT, "highwater");
  set(CURLOPT_ERRORBUFFER, error.data());
  set(CURLOPT_WRITEFUNCTION, &append_body);
  set(CURLOPT_WRITEDATA, &response.body);
  set(CURLOPT_NOPROGRESS, 0L);
  set(CURLOPT_XFERINFOFUNCTION, &poll_cancelled);
  set(CURLOPT_XFERINFODATA, &cancelled);
  if (request.form) set(CURLOPT_POSTFIELDS, request.form->c_str());
  const auto set_pem = [&](CURLoption option, const std::string& pem) {
    curl_blob blob{const_cast<char*>(pem.data()), pem.size(), CURL_BLOB_COPY};
    if (!pem.empty()) set(option, &blob);
  };
  set_pem(CURLOPT_CAINFO_BLOB, request.trusted_pem);
  if (!request.trusted_pem.empty()) set(CURLOPT_CAPATH, static_cast<const char*>(nullptr));
  const std::string ca_file = request.trusted_pem.empty() ? system_ca_file() : "";
  if (!ca_file.empty()) set(CURLOPT_CAINFO, ca_file.c_str());
  set_pem(CURLOPT_SSLCERT_BLOB, request.certificate_pem);
  set_pem(CURLOPT_SSLKEY_BLOB, request.key_pem);
  set(CURLOPT_SSL_VERIFYHOST, request.checks_host_name ? 2L : 0L);
  if (code == CURLE_OK) code = curl.curl_easy_perform(handle.get());
  if (code == CURLE_WRITE_ERROR) return failure("the response is larger than 4 MiB");
  if (code != CURLE_OK) return failure(error[0] != '\0' ? error.data() : curl.curl_easy_strerror(code));
  curl.curl_easy_getinfo(handle.get(), CURLINFO_RESPONSE_CODE, &response.status);
  return response;
}

}  // namespace highwater::io
