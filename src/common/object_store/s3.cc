#include "common/object_store/s3.h"

#include <fmt/core.h>

#include <utility>
#include <vector>

#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"
#include "common/foundation/base/whole_number.h"
#include "common/foundation/crypto/base64.h"
#include "common/http/url.h"
#include "common/object_store/http_store.h"
#include "common/object_store/xml.h"

namespace highwater::object_store {
namespace {

Parameters customer_key_headers(const std::string& key) {
  if (key.empty()) return {};
  return {{"x-amz-server-side-encryption-customer-algorithm", "AES256"},
          {"x-amz-server-side-encryption-customer-key", crypto::encode_base64(key)},
          {"x-amz-server-side-encryption-customer-key-md5", content_md5(key)}};
}

// S3 forgets a completed upload, so a mark in the object's metadata tells it from one that was aborted.
struct UploadId {
  explicit UploadId(const std::string& text) {
    const std::size_t at = text.rfind(mark_separator);
    id = text.substr(0, at);
    if (at != std::string::npos) mark = text.substr(at + mark_separator.size());
  }

  std::string id;
  std::string mark;  // empty for an upload of an earlier release
};

std::string mark_header() { return fmt::format("x-amz-meta-{}", upload_field); }

class Bucket final : public HttpStore {
 public:
  Bucket(S3Options options, http::Url url, const CredentialContext& context)
      : HttpStore(options.connection, options.part_bytes, context.now_ms),
        options_(std::move(options)),
        url_(std::move(url)),
        key_headers_(customer_key_headers(options_.customer_key)),
        credentials_(options_.credentials, context) {}

  StoreResult<bool> create(const std::string& key, std::string_view bytes) override {
    Request request = upload_of(key, bytes);
    request.headers["if-none-match"] = "*";
    HW_ASSIGN(const http::Response response, send(request));
    if (response.status == 412) return false;
    HW_TRY(check_stored(key, response));
    return true;
  }

  StoreResult<> put(const std::string& key, std::string_view bytes) override {
    HW_ASSIGN(const http::Response response, send(upload_of(key, bytes)));
    return check_stored(key, response);
  }

  StoreResult<> remove(const std::string& key) override {
    HW_ASSIGN(const http::Response response, send({.method = "DELETE", .key = key}));
    if (response.ok() || error_code(response) == "NoSuchKey") return {};
    return refusal(response, key, "s3:DeleteObject");
  }

  StoreResult<> purge(const std::string& key) override {
    HW_TRY(remove(key));
    HW_ASSIGN(const http::Response response, send({.method = "GET", .query = {{"uploads", ""}, {"prefix", key}}}));
    // Where this is not permitted or not implemented, unfinished uploads are left to the bucket's lifecycle rules.
    if (!response.ok() && aws_error("S3", response).is_retriable())
      return refusal(response, key, "s3:ListBucketMultipartUploads");
    pugi::xml_document document;
    parse_xml(response.body, document);
    for (const pugi::xml_node upload : document.document_element().children("Upload")) {
      if (upload.child_value("Key") != key) continue;
      auto aborted = abort_upload(key, upload.child_value("UploadId"));
      if (!aborted && aborted.error().is_retriable()) return aborted;
    }
    return {};
  }

  StoreResult<std::string> begin_upload(const std::string& key) override {
    const std::string mark = random_id();
    Request request{.method = "POST", .key = key, .query = {{"uploads", ""}}, .headers = object_headers()};
    request.headers[mark_header()] = mark;
    HW_ASSIGN(const http::Response response, send(request));
    const std::string id = response.ok() ? xml_text(response.body, "UploadId") : "";
    if (id.empty()) return refusal(response, key, "s3:PutObject");
    return fmt::format("{}{}{}", id, mark_separator, mark);
  }

  StoreResult<std::optional<std::string>> put_part(const std::string& key, const std::string& upload,
                                                   std::size_t number, std::string_view bytes) override {
    HW_ASSIGN(const http::Response response,
              send({.method = "PUT",
                    .key = key,
                    .query = {{"partNumber", std::to_string(number)}, {"uploadId", UploadId(upload).id}},
                    .headers = with_md5(key_headers_, bytes),
                    .body = bytes},
                   {.is_part = true}));
    if (error_code(response) == "NoSuchUpload") return std::nullopt;
    const auto etag = response.header("ETag");
    if (!response.ok() || !etag) return refusal(response, key, "s3:PutObject");
    return std::string(*etag);
  }

  StoreResult<bool> complete_upload(const std::string& key, const std::string& upload,
                                    std::span<const std::string> receipts) override {
    // A completion may fail after its status 200 was sent.
    constexpr std::string_view result = "<CompleteMultipartUploadResult";
    const std::string xml = completion_xml(receipts);
    const UploadId parsed(upload);
    HW_ASSIGN(
        http::Response response,
        send({.method = "POST", .key = key, .query = {{"uploadId", parsed.id}}, .headers = key_headers_, .body = xml},
             {.is_part = true, .expected = result}));
    if (error_code(response) == "NoSuchUpload") {
      HW_ASSIGN(response, send({.method = "HEAD", .key = key, .headers = key_headers_}));
      if (response.ok()) return parsed.mark.empty() || response.header(mark_header()) == parsed.mark;
      if (response.status == 404) return false;
      return refusal(response, key, "s3:GetObject");
    }
    if (!response.ok() || !response.body.contains(result)) return refusal(response, key, "s3:PutObject");
    return true;
  }

  StoreResult<> abort_upload(const std::string& key, const std::string& upload) override {
    HW_ASSIGN(const http::Response response,
              send({.method = "DELETE", .key = key, .query = {{"uploadId", UploadId(upload).id}}},
                   {.timeout = Duration::from_seconds(2)}));
    if (response.ok() || error_code(response) == "NoSuchUpload") return {};
    return refusal(response, key, "s3:AbortMultipartUpload");
  }

 private:
  StoreResult<> check_stored(const std::string& key, const http::Response& response) {
    if (!response.ok()) return refusal(response, key, "s3:PutObject");
    // A proxy or another server may answer everything with a page of its own.
    if (response.header("ETag")) return {};
    return about(
        key, {.text = fmt::format("the response with status {} has no ETag, so it is not from S3", response.status)});
  }

  // A bucket with Object Lock refuses objects and parts without a checksum.
  Request upload_of(const std::string& key, std::string_view bytes) const {
    return {.method = "PUT", .key = key, .headers = with_md5(object_headers(), bytes), .body = bytes};
  }

  Parameters object_headers() const {
    Parameters headers = key_headers_;
    if (!options_.encryption.empty()) headers["x-amz-server-side-encryption"] = options_.encryption;
    if (!options_.kms_key_id.empty()) headers["x-amz-server-side-encryption-aws-kms-key-id"] = options_.kms_key_id;
    if (!options_.acl.empty()) headers["x-amz-acl"] = options_.acl;
    if (!options_.storage_class.empty()) headers["x-amz-storage-class"] = options_.storage_class;
    return headers;
  }

  Request download(const std::string& key) const override {
    return {.method = "GET", .key = key, .headers = key_headers_};
  }

  StoreResult<> check_absent(const std::string& key, const http::Response& response) override {
    return error_code(response) == "NoSuchKey" ? StoreResult<>() : refusal(response, key, "s3:GetObject");
  }

  StoreResult<Page> list_page(const std::string& prefix, const std::string& after, const Cursor& cursor) override {
    constexpr std::string_view end = "</ListBucketResult>";
    Request request{.method = "GET", .query = {{"list-type", "2"}, {"prefix", prefix}}};
    if (!after.empty()) request.query["start-after"] = after;
    if (!cursor.token.empty()) request.query["continuation-token"] = cursor.token;
    HW_ASSIGN(const http::Response response, send(request, {.expected = end}));
    if (!response.ok() || !response.body.contains(end)) return refusal(response, prefix, "s3:ListBucket");
    pugi::xml_document document;
    const bool is_well_formed = parse_xml(response.body, document);
    const pugi::xml_node listing = document.child("ListBucketResult");
    if (!is_well_formed || !listing) return about(prefix, {.text = "the S3 object listing is not well-formed"});
    Page page{.token = listing.child_value("NextContinuationToken")};
    if (page.token.empty() && listing.child("IsTruncated").text().as_bool())
      return about(prefix,
                   {.text = "the listing is truncated and cannot be continued; the server must support ListObjectsV2"});
    for (const pugi::xml_node entry : listing.children("Contents")) {
      std::string key = entry.child_value("Key");
      const auto size = whole_number<std::uint64_t>(entry.child_value("Size"));
      if (key.empty() || !size)
        return about(prefix, {.text = "an entry in the S3 object listing has no key or no size"});
      const std::string_view storage_class = entry.child_value("StorageClass");
      if (storage_class == "GLACIER" || storage_class == "DEEP_ARCHIVE") page.archived.insert(key);
      page.objects.emplace_back(std::move(key), *size);
    }
    return page;
  }

  Error error_in(const http::Response& response) override {
    Error error = aws_error("S3", response);
    // S3 sends the status 200 before it knows the outcome, so a listing or a completion may break off after it.
    const std::string& body = response.body;
    const bool is_other_page = body.contains("<html") || (!body.starts_with("<?xml") && !body.starts_with("<List"));
    if (response.ok() && error.code.empty() && !is_other_page) {
      error.kind = Error::Kind::transient;
      error.text += " with an incomplete body";
    }
    if (const auto region = response.header("x-amz-bucket-region"); region && *region != options_.region)
      error.text += fmt::format(" (the bucket's {} is {})", options_.region_setting, printable(region->substr(0, 64)));
    if (error.code == "ExpiredToken" || error.code == "TokenRefreshRequired") {
      credentials_.invalidate();
      const bool can_change = options_.credentials.keys.key_id.empty() || options_.credentials.role;
      if (can_change) error.kind = Error::Kind::transient;
    }
    return error;
  }

  StoreResult<http::ClientRequest> authorize(const Request& request) override {
    HW_ASSIGN(const Credentials credentials, credentials_.get());
    const std::string path = url_.target + "/" + encode_key(request.key);
    return http::ClientRequest{
        .url = url_.origin() + path + (request.query.empty() ? "" : "?") + encode_parameters(request.query),
        .headers = sign(request, url_.authority(), path, credentials, {options_.region, "s3", now_ms()})};
  }

  S3Options options_;
  http::Url url_;  // of the bucket
  Parameters key_headers_;
  CredentialCache credentials_;
};

}  // namespace

StoreResult<std::unique_ptr<Store>> open_s3(S3Options options) {
  options.connection = with_aws_ca_bundle(std::move(options.connection));
  const CredentialContext context = system_context(options.connection);
  if (options.region.empty()) {
    options.region = default_region(context);
    if (http::escape(options.region) != options.region) return failed("the AWS region from the environment is invalid");
  }
  auto url = http::Url::parse(options.url.empty() ? default_endpoint("s3", options.region, context) : options.url);
  if (!url) return failed("the address of S3: " + url.error().text);
  url->target.erase(url->target.find_last_not_of('/') + 1);
  if (options.is_path_style || url->has_numeric_host()) {
    url->target += "/" + options.bucket;
  } else {
    url->host = options.bucket + "." + url->host;
  }
  options.credentials.region = options.region;
  return std::make_unique<Bucket>(std::move(options), std::move(*url), context);
}

}  // namespace highwater::object_store
