#include "services/connectors/s3/bucket.h"

#include <fmt/core.h>

#include <chrono>
#include <cstdlib>

#include "http/url.h"
#include "services/connectors/s3/protocol.h"
#include "services/connectors/web/target.h"

namespace highwater::connect::s3 {
namespace {

using storage::Upload;

std::string error_code(const http::Response& response) {
  return response.body.contains("<Error>") ? xml_text(response.body, "Code") : "";
}

// 307 is what a new bucket returns until its DNS name has spread.
bool is_worth_repeating(const http::Response& response) {
  const std::string code = error_code(response);
  return web::is_transient(response.status) || response.status == 307 || code == "RequestTimeout" ||
         code == "ConditionalRequestConflict" || code == "OperationAborted" || code == "InternalError" ||
         code == "SlowDown";
}

// Only code and message: other elements repeat the request, with its session token.
std::string describe_error(const http::Response& response) {
  std::string text =
      fmt::format("S3 returned {} {}: {}", response.status, error_code(response), xml_text(response.body, "Message"));
  if (const auto region = response.header("x-amz-bucket-region"))
    text += fmt::format(" (the bucket's s3.region is {})", *region);
  return web::excerpt(text);
}

std::unexpected<TaskError> error_of(const TaskResult<http::Response>& outcome, std::string_view key) {
  return outcome ? fatal(fmt::format("{}: {}", key, describe_error(*outcome))) : std::unexpected(outcome.error());
}

class Bucket final : public storage::Store {
 public:
  Bucket(const Config& config, TaskContext& context, web::Target target, http::Url url, Credentials credentials)
      : config_(config),
        context_(context),
        target_(std::move(target)),
        url_(std::move(url)),
        credentials_(std::move(credentials)) {}

  TaskResult<> append(Upload& upload, std::string_view bytes, const std::string& /*staging*/) override {
    if (upload.id.empty()) {
      const auto started =
          call({.method = "POST", .key = upload.path, .query = {{"uploads", ""}}, .headers = object_headers()});
      if (started && started->ok()) upload.id = xml_text(started->body, "UploadId");
      if (upload.id.empty()) return error_of(started, upload.path);
    }
    const auto stored =
        call({.method = "PUT",
              .key = upload.path,
              .query = {{"partNumber", std::to_string(upload.parts.size() + 1)}, {"uploadId", upload.id}},
              .body = bytes});
    if (stored && error_code(*stored) == "NoSuchUpload") return retriable(describe_error(*stored));
    if (!stored || !stored->ok() || !stored->header("ETag")) return error_of(stored, upload.path);
    upload.parts.emplace_back(stored->header("ETag").value_or(""));
    return {};
  }

  TaskResult<bool> publish(const Upload& upload) override {
    const std::string xml = completion_xml(upload.parts);
    auto response = call({.method = "POST", .key = upload.path, .query = {{"uploadId", upload.id}}, .body = xml});
    if (response && error_code(*response) == "NoSuchUpload") {
      response = call({.method = "HEAD", .key = upload.path});
      if (response && (response->ok() || response->status == 404)) return response->ok();
    }
    // A completion may fail after its status 200 was sent.
    if (!response || !response->ok() || !response->body.contains("<CompleteMultipartUploadResult"))
      return error_of(response, upload.path);
    return true;
  }

  void discard(const Upload& upload) override {
    if (!is_reachable_) return;
    const auto response =
        send({.method = "DELETE", .key = upload.path, .query = {{"uploadId", upload.id}}}, Duration::from_seconds(2));
    if (!response || !response->ok()) context_.log().warn("Could not abort the upload of {}", upload.path);
  }

  TaskResult<> remove_staging(const std::string& /*staging*/) override { return {}; }

  TaskResult<bool> create(const std::string& path, std::string_view bytes, const std::string& /*staging*/) override {
    Request request{.method = "PUT", .key = path, .headers = object_headers(), .body = bytes};
    request.headers["if-none-match"] = "*";
    const auto response = call(request);
    if (!response || (!response->ok() && response->status != 412)) return error_of(response, path);
    return response->ok();
  }

  TaskResult<std::optional<std::string>> read(const std::string& path) override {
    auto response = call({.method = "GET", .key = path});
    if (response && error_code(*response) == "NoSuchKey") return std::nullopt;
    if (!response || !response->ok()) return error_of(response, path);
    return std::move(response->body);
  }

  TaskResult<> remove(const std::string& path) override {
    const auto response = call({.method = "DELETE", .key = path});
    return response && response->ok() ? TaskResult<>() : error_of(response, path);
  }

  TaskResult<std::vector<std::string>> list(const std::string& directory) override {
    std::vector<std::string> names;
    Request request{.method = "GET", .query = {{"list-type", "2"}, {"prefix", directory + "/"}}};
    // A page may be empty where a versioned bucket has many delete markers.
    for (;;) {
      const auto response = call(request);
      if (!response || !response->ok() || !response->body.contains("<ListBucketResult"))
        return error_of(response, directory);
      for (const std::string& key : xml_texts(response->body, "Key")) names.push_back(key.substr(key.rfind('/') + 1));
      const std::string token = xml_text(response->body, "NextContinuationToken");
      if (token.empty()) return names;
      if (names.size() > 1000 || token == request.query["continuation-token"])
        return fatal("too many objects in " + directory);
      request.query["continuation-token"] = token;
    }
  }

 private:
  std::map<std::string, std::string> object_headers() const {
    std::map<std::string, std::string> headers;
    for (const auto& [key, header] : {std::pair("s3.ssea.name", "x-amz-server-side-encryption"),
                                      {"s3.sse.kms.key.id", "x-amz-server-side-encryption-aws-kms-key-id"},
                                      {"s3.acl.canned", "x-amz-acl"}})
      if (!config_.text(key).empty()) headers[header] = config_.text(key);
    return headers;
  }

  TaskResult<http::Response> send(const Request& request, std::optional<Duration> timeout = {}) {
    const auto now = std::chrono::duration_cast<Milliseconds>(std::chrono::system_clock::now().time_since_epoch());
    const std::string path = url_.target + "/" + encode_key(request.key);
    auto response = target_.send(
        {.method = request.method,
         .url = url_.origin() + path + (request.query.empty() ? "" : "?") + encode_query(request),
         .headers = sign(request, url_.authority(), path, credentials_, config_.text("s3.region"), now.count()),
         .body = request.body,
         .timeout = timeout});
    is_reachable_ = response.has_value();
    return response;
  }

  TaskResult<http::Response> call(const Request& request) {
    for (;;) {
      auto response = send(request);
      if (response && !is_worth_repeating(*response)) return response;
      if (!response && !response.error().is_retriable()) return response;
      const auto waited = response ? context_.back_off(describe_error(*response), web::retry_after(*response))
                                   : context_.back_off(response.error().text);
      if (!waited) return std::unexpected(waited.error());
    }
  }

  const Config& config_;
  TaskContext& context_;
  web::Target target_;
  http::Url url_;  // of the bucket
  Credentials credentials_;
  bool is_reachable_ = true;
};

std::string from_environment(const char* name) {
  const char* value = std::getenv(name);  // NOLINT(concurrency-mt-unsafe): nothing sets variables
  return value == nullptr ? "" : value;
}

Credentials credentials_of(const Config& config) {
  if (!config.text("aws.access.key.id").empty())
    return {config.text("aws.access.key.id"), config.text("aws.secret.access.key"), config.text("aws.session.token")};
  return {from_environment("AWS_ACCESS_KEY_ID"), from_environment("AWS_SECRET_ACCESS_KEY"),
          from_environment("AWS_SESSION_TOKEN")};
}

Result<http::Url> bucket_url(const Config& config) {
  const std::string& region = config.text("s3.region");
  std::string endpoint = web::without_final_slashes(config.text("store.url"));
  if (endpoint.empty())
    endpoint = fmt::format("https://s3.{}.amazonaws.com{}", region, region.starts_with("cn-") ? ".cn" : "");
  auto url = http::Url::parse(endpoint);
  if (!url) return url;
  if (config.flag("s3.path.style.access.enabled") || url->has_numeric_host()) {
    url->target += "/" + config.text("s3.bucket.name");
  } else {
    url->host = config.text("s3.bucket.name") + "." + url->host;
  }
  return url;
}

}  // namespace

TaskResult<std::unique_ptr<storage::Store>> open_bucket(const Config& config, TaskContext& context) {
  Credentials credentials = credentials_of(config);
  if (credentials.key_id.empty() || credentials.secret.empty()) {
    return fatal(
        "no credentials for S3: set aws.access.key.id and aws.secret.access.key, or AWS_ACCESS_KEY_ID and "
        "AWS_SECRET_ACCESS_KEY in the worker's environment");
  }
  auto url = bucket_url(config);
  if (!url) return fatal(url.error().text);
  auto target = web::Target::create(config, "s3.", {.timeout = Duration::from_seconds(300)}, context);
  if (!target) return std::unexpected(target.error());
  return std::make_unique<Bucket>(config, context, std::move(*target), std::move(*url), std::move(credentials));
}

}  // namespace highwater::connect::s3
