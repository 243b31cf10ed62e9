#include "common/http/client/client.h"

#include <curl/curl.h>
#include <fmt/core.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <mutex>
#include <optional>
#include <utility>
#include <vector>

#include "common/foundation/base/system_files.h"
#include "common/foundation/base/try.h"
#include "common/foundation/crypto/base64.h"
#include "common/http/client/idle_list.h"
#include "common/http/client/transport.h"
#include "common/http/url.h"
#include "common/io/linux/clock.h"
#include "common/io/linux/identity/local_sources.h"
#include "common/io/linux/identity/shared_library.h"

namespace highwater::http {
namespace {

using Kind = ClientError::Kind;

constexpr std::size_t idle_handles_max = 64;
constexpr Duration handle_idle_max = Duration::from_seconds(60);
constexpr std::size_t response_header_bytes_max = 256 << 10;
constexpr int cancel_poll_ms = 100;

// libcurl ignores OpenSSL's SSL_CERT_FILE. The system's authorities stay trusted. Empty if it names no other file.
std::string authorities_of_environment() {
  const std::string path = io::environment_variable("SSL_CERT_FILE").value_or("");
  const std::string pem = path.empty() || path == system_ca_file() ? "" : io::read_credential_file(path).value_or("");
  return pem.contains("-----BEGIN ") ? pem + "\n" + io::read_credential_file(system_ca_file()).value_or("") : "";
}

struct Curl : io::SharedLibrary {
  Curl() : SharedLibrary("libcurl.so.4", "libcurl4") {
    if (loaded()) curl_global_init(CURL_GLOBAL_DEFAULT);
  }

  HW_LIBRARY_FUNCTION(curl_global_init);
  HW_LIBRARY_FUNCTION(curl_easy_init);
  HW_LIBRARY_FUNCTION(curl_easy_cleanup);
  HW_LIBRARY_FUNCTION(curl_easy_reset);
  HW_LIBRARY_FUNCTION(curl_easy_setopt);
  HW_LIBRARY_FUNCTION(curl_easy_getinfo);
  HW_LIBRARY_FUNCTION(curl_easy_strerror);
  HW_LIBRARY_FUNCTION(curl_multi_init);
  HW_LIBRARY_FUNCTION(curl_multi_cleanup);
  HW_LIBRARY_FUNCTION(curl_multi_add_handle);
  HW_LIBRARY_FUNCTION(curl_multi_remove_handle);
  HW_LIBRARY_FUNCTION(curl_multi_perform);
  HW_LIBRARY_FUNCTION(curl_multi_poll);
  HW_LIBRARY_FUNCTION(curl_multi_info_read);
  HW_LIBRARY_FUNCTION(curl_slist_append);
  HW_LIBRARY_FUNCTION(curl_slist_free_all);
};

const Curl& curl() {
  static const Curl library;
  return library;
}

// Serves one request at a time. The multi handle keeps the connections and allows a short poll interval.
struct Handle {
  std::unique_ptr<CURLM, CURLMcode (*)(CURLM*)> multi{curl().curl_multi_init(), curl().curl_multi_cleanup};
  std::unique_ptr<CURL, void (*)(CURL*)> easy{curl().curl_easy_init(), curl().curl_easy_cleanup};
};

std::unexpected<ClientError> invalid(std::string text) {
  return std::unexpected(ClientError{Kind::invalid, std::move(text)});
}

Result<std::string, ClientError> authorization_for(const Url& url, const ClientOptions& options,
                                                   const std::atomic<bool>& cancelled) {
  if (!url.user_info.empty()) return "Basic " + crypto::encode_base64(url.user_info);
  return options.authorize ? options.authorize(cancelled) : options.authorization;
}

Result<std::vector<std::string>, ClientError> header_lines(Headers headers) {
  std::vector<std::string> lines;
  for (const Field& field : headers) {
    if (!is_token(field.name)) return invalid("a header name is empty or contains a character that HTTP forbids");
    if (!is_valid_header(field)) return invalid("the header " + field.name + " contains a control character");
    // The body alone determines the framing.
    if (equals_ignoring_case(field.name, "Content-Length") || equals_ignoring_case(field.name, "Transfer-Encoding"))
      continue;
    lines.push_back(field.value.empty() ? field.name + ";" : field.name + ": " + field.value);
  }
  for (const std::string implicit : {"Expect", "Content-Type"})
    if (!find_header(headers, implicit)) lines.push_back(implicit + ":");  // removes libcurl's default
  return lines;
}

// Progress is seen as the kernel takes bytes. By default it takes megabytes ahead, and a slow link would look idle
// while they drain. Bytes in flight are not limited.
int limit_unsent_bytes(void* /*unused*/, curl_socket_t socket, curlsocktype /*purpose*/) {
  constexpr int unsent_bytes_max = 256 << 10;
  ::setsockopt(socket, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &unsent_bytes_max, sizeof unsent_bytes_max);
  return CURL_SOCKOPT_OK;
}

class Transfer {
 public:
  Transfer(const Handle& handle, const ClientOptions& options, const ClientRequest& request,
           const ProgressOptions& progress)
      : multi_(handle.multi.get()),
        easy_(handle.easy.get()),
        options_(options),
        request_(request),
        progress_(progress) {}
  ~Transfer() {
    curl().curl_multi_remove_handle(multi_, easy_);
    curl().curl_easy_reset(easy_);
    curl().curl_slist_free_all(header_list_);
  }
  Transfer(const Transfer&) = delete;
  Transfer& operator=(const Transfer&) = delete;

  Result<Response, ClientError> run(const Url& url, const std::vector<std::string>& lines,
                                    const std::atomic<bool>& cancelled) {
    set_connection_options();
    set_request_options(url.origin() + url.target, lines);
    if (code_ == CURLE_OK) perform(cancelled);
    if (stopped_ || code_ != CURLE_OK) return std::unexpected(error(url));
    if (const char* location = info<char*>(CURLINFO_REDIRECT_URL))
      for (Field& field : response_.headers)
        if (equals_ignoring_case(field.name, "Location")) field.value = location;
    return std::move(response_);
  }

 private:
  void set(CURLoption option, auto value) {
    if (code_ == CURLE_OK) code_ = curl().curl_easy_setopt(easy_, option, value);
  }
  void set_pem(CURLoption option, const std::string& pem) {
    curl_blob blob{const_cast<char*>(pem.data()), pem.size(), CURL_BLOB_NOCOPY};
    if (!pem.empty()) set(option, &blob);
  }
  template <class T>
  T info(CURLINFO what) const {
    T value{};
    curl().curl_easy_getinfo(easy_, what, &value);
    return value;
  }

  void set_connection_options() {
    set(CURLOPT_PROTOCOLS_STR, "http,https");
    set(CURLOPT_NOSIGNAL, 1L);
    set(CURLOPT_TCP_KEEPALIVE, 1L);
    if (progress_.idle_timeout > Duration{}) set(CURLOPT_SOCKOPTFUNCTION, &limit_unsent_bytes);
    set(CURLOPT_PROXY, options_.proxy.c_str());
    set(CURLOPT_NOPROXY, "");
    set(CURLOPT_SUPPRESS_CONNECT_HEADERS, 1L);
    set(CURLOPT_HTTP_VERSION, long{CURL_HTTP_VERSION_1_1});
    set(CURLOPT_CONNECTTIMEOUT_MS, long{options_.connect_timeout.ms()});
    set(CURLOPT_SSLVERSION, long{CURL_SSLVERSION_TLSv1_2});
    set(CURLOPT_SSL_VERIFYHOST, options_.tls.checks_host_name ? 2L : 0L);
    static const std::string of_environment = authorities_of_environment();
    set_pem(CURLOPT_CAINFO_BLOB, options_.tls.trusted_pem.empty() ? of_environment : options_.tls.trusted_pem);
    if (!options_.tls.trusted_pem.empty()) set(CURLOPT_CAPATH, static_cast<const char*>(nullptr));
    static const std::string ca_file = system_ca_file();
    if (options_.tls.trusted_pem.empty() && !ca_file.empty()) set(CURLOPT_CAINFO, ca_file.c_str());
    set_pem(CURLOPT_SSLCERT_BLOB, options_.tls.certificate_pem);
    set_pem(CURLOPT_SSLKEY_BLOB, options_.tls.key_pem);
  }

  void set_request_options(const std::string& url, const std::vector<std::string>& lines) {
    for (const std::string& line : lines) header_list_ = curl().curl_slist_append(header_list_, line.c_str());
    set(CURLOPT_URL, url.c_str());
    set(CURLOPT_PATH_AS_IS, 1L);
    set(CURLOPT_HTTPHEADER, header_list_);
    set(CURLOPT_USERAGENT, "highwater");
    set(CURLOPT_TIMEOUT_MS, long{request_.timeout.value_or(options_.timeout).ms()});
    set(CURLOPT_CUSTOMREQUEST, request_.method.c_str());
    if (request_.method == "HEAD") {
      set(CURLOPT_NOBODY, 1L);
    } else if (!request_.body.empty() || request_.method == "POST" || request_.method == "PUT") {
      set(CURLOPT_POSTFIELDSIZE_LARGE, static_cast<curl_off_t>(request_.body.size()));
      set(CURLOPT_POSTFIELDS, request_.body.empty() ? "" : request_.body.data());
    }
    set(CURLOPT_ERRORBUFFER, error_text_.data());
    set(CURLOPT_HEADERFUNCTION, &callback<&Transfer::on_header_line>);
    set(CURLOPT_HEADERDATA, this);
    set(CURLOPT_WRITEFUNCTION, &callback<&Transfer::on_body>);
    set(CURLOPT_WRITEDATA, this);
  }

  void perform(const std::atomic<bool>& cancelled) {
    CURLMcode status = curl().curl_multi_add_handle(multi_, easy_);
    for (int running = 1; status == CURLM_OK && running > 0;) {
      if (cancelled || (request_.is_cancelled && request_.is_cancelled())) {
        stopped_ = Kind::cancelled;
        return;
      }
      status = curl().curl_multi_perform(multi_, &running);
      if (!track_progress() && running > 0) {
        stopped_ = Kind::timed_out;
        return;
      }
      if (status == CURLM_OK && running > 0)
        status = curl().curl_multi_poll(multi_, nullptr, 0, cancel_poll_ms, nullptr);
    }
    int queued = 0;
    const CURLMsg* message = curl().curl_multi_info_read(multi_, &queued);
    code_ = message != nullptr ? message->data.result : CURLE_FAILED_INIT;
  }

  // False after the idle timeout.
  bool track_progress() {
    const Instant now = io::read_monotonic();
    const curl_off_t moved = info<curl_off_t>(CURLINFO_SIZE_UPLOAD_T) + info<curl_off_t>(CURLINFO_SIZE_DOWNLOAD_T);
    if (std::exchange(moved_bytes_, moved) != moved) {
      moved_at_ = now;
      if (progress_.on_progress) progress_.on_progress();
    }
    return progress_.idle_timeout == Duration{} || now - moved_at_ < progress_.idle_timeout;
  }

  template <void (Transfer::*Receive)(std::string_view)>
  static std::size_t callback(char* bytes, std::size_t /*one*/, std::size_t size, void* self) {
    auto* transfer = static_cast<Transfer*>(self);
    (transfer->*Receive)({bytes, size});
    return transfer->stopped_ ? 0 : size;
  }

  void on_header_line(std::string_view line) {
    header_bytes_ += line.size();
    if (header_bytes_ > response_header_bytes_max) stopped_ = Kind::too_large;
    if (has_headers_) return;  // a trailer
    line = line.substr(0, line.find_last_not_of(" \t\r\n") + 1);
    if (line.starts_with("HTTP/")) {
      response_.headers.clear();
    } else if (const std::size_t colon = line.find(':'); colon != std::string_view::npos) {
      const std::size_t value = std::min(line.find_first_not_of(" \t", colon + 1), line.size());
      response_.headers.push_back({std::string(line.substr(0, colon)), std::string(line.substr(value))});
    } else if (line.empty()) {
      response_.status = static_cast<int>(info<long>(CURLINFO_RESPONSE_CODE));
      response_.content_type = response_.header("Content-Type").value_or("");
      has_headers_ = response_.status >= 200;
      if (has_headers_ && request_.on_headers) request_.on_headers(response_);
    }
  }

  void on_body(std::string_view bytes) {
    if (request_.on_data && response_.ok()) {
      if (!request_.on_data(bytes)) stopped_ = Kind::cancelled;
    } else if (response_.body.size() + bytes.size() > options_.response_bytes) {
      stopped_ = Kind::too_large;
    } else {
      response_.body += bytes;
    }
  }

  ClientError error(const Url& url) const {
    ClientError::Cause cause = ClientError::Cause::other;
    const auto make = [&](Kind kind, std::string_view text) {
      return ClientError{kind, fmt::format("{}: {}", url.origin(), text), cause};
    };
    if (stopped_ == Kind::cancelled) return make(Kind::cancelled, "the request was cancelled");
    if (stopped_ == Kind::timed_out)
      return make(info<long>(CURLINFO_REQUEST_SIZE) == 0 ? Kind::unreachable : Kind::timed_out,
                  fmt::format("timed out after {} ms without progress", progress_.idle_timeout.ms()));
    if (header_bytes_ > response_header_bytes_max)
      return make(Kind::too_large, "the response has over 256 KiB of headers");
    if (stopped_)
      return make(Kind::too_large, fmt::format("the response is larger than {} bytes", options_.response_bytes));
    const bool has_detail = error_text_[0] != '\0' && code_ != CURLE_COULDNT_CONNECT;
    const std::string_view text = has_detail ? error_text_.data() : curl().curl_easy_strerror(code_);
    // A server that goes down during the handshake is worth a retry; one that refuses it is not.
    // Foreign text: libcurl has one code for both, and none for the server's alert about a certificate.
    const bool is_refused_handshake =
        code_ == CURLE_SSL_CONNECT_ERROR && text.contains("SSL routines") && !text.contains("eof");
    const bool is_bad_certificate =
        code_ == CURLE_PEER_FAILED_VERIFICATION || code_ == CURLE_SSL_CERTPROBLEM || code_ == CURLE_SSL_CACERT_BADFILE;
    if (is_bad_certificate || text.contains("certificate")) cause = ClientError::Cause::certificate;
    if (is_refused_handshake || is_bad_certificate) return make(Kind::tls, text);
    if (code_ == CURLE_URL_MALFORMAT || code_ == CURLE_BAD_FUNCTION_ARGUMENT) return make(Kind::invalid, text);
    if (info<long>(CURLINFO_REQUEST_SIZE) == 0) return make(Kind::unreachable, text);
    return make(code_ == CURLE_OPERATION_TIMEDOUT ? Kind::timed_out : Kind::disconnected, text);
  }

  CURLM* multi_;
  CURL* easy_;
  const ClientOptions& options_;
  const ClientRequest& request_;
  const ProgressOptions& progress_;
  curl_off_t moved_bytes_ = 0;
  Instant moved_at_ = io::read_monotonic();
  curl_slist* header_list_ = nullptr;
  CURLcode code_ = CURLE_OK;
  std::array<char, CURL_ERROR_SIZE> error_text_{};
  std::optional<Kind> stopped_;  // why this side ended the transfer
  std::size_t header_bytes_ = 0;
  bool has_headers_ = false;
  Response response_;
};

}  // namespace

struct Transport::State {
  Handle acquire() {
    const std::lock_guard lock(mutex);
    std::optional<Handle> handle = idle.take();
    return handle ? std::move(*handle) : Handle();
  }
  void release(Handle handle) {
    std::vector<Handle> closing;  // destroyed after the lock is released
    const std::lock_guard lock(mutex);
    closing = idle.put(std::move(handle), io::read_monotonic());
  }

  ClientOptions options;
  std::atomic<bool> cancelled = false;
  std::mutex mutex;
  IdleList<Handle> idle{idle_handles_max, handle_idle_max};
};

Transport::Transport(ClientOptions options) : state_(std::make_unique<State>()) {
  state_->options = std::move(options);
}
Transport::~Transport() = default;

void Transport::cancel() { state_->cancelled = true; }

Result<Response, ClientError> Transport::send(const ClientRequest& request, const ProgressOptions& progress) const {
  const auto url = Url::parse(request.url);
  if (!url) return invalid(url.error().text);
  if (url->host.empty()) return invalid("the URL has no host");
  if (!is_token(request.method)) return invalid("the HTTP method is not a single word");
  Headers headers = request.headers;
  headers.insert(headers.end(), state_->options.headers.begin(), state_->options.headers.end());
  if (!find_header(headers, "Authorization")) {
    HW_ASSIGN(std::string authorization, authorization_for(*url, state_->options, state_->cancelled));
    if (!authorization.empty()) headers.push_back({"Authorization", std::move(authorization)});
  }
  const auto lines = header_lines(std::move(headers));
  if (!lines) return std::unexpected(lines.error());
  if (const auto loaded = curl().loaded(); !loaded) return invalid(loaded.error().text);
  Handle handle = state_->acquire();
  if (!handle.easy || !handle.multi)
    return std::unexpected(ClientError{Kind::unreachable, "cannot initialize libcurl"});
  auto response = Transfer(handle, state_->options, request, progress).run(*url, *lines, state_->cancelled);
  state_->release(std::move(handle));
  return response;
}

struct Client::State : Transport {
  using Transport::Transport;
};

Client::Client(ClientOptions options) : state_(std::make_unique<State>(std::move(options))) {}
Client::Client(Client&&) noexcept = default;
Client& Client::operator=(Client&&) noexcept = default;
Client::~Client() = default;

void Client::cancel() { state_->cancel(); }

Result<Response, ClientError> Client::send(const ClientRequest& request) const { return state_->send(request); }

}  // namespace highwater::http
