#include "common/object_store/azure.h"

#include <absl/time/time.h>
#include <fmt/core.h>

#include <deque>
#include <iterator>
#include <map>
#include <mutex>
#include <utility>
#include <vector>

#include "common/foundation/base/try.h"
#include "common/foundation/base/whole_number.h"
#include "common/foundation/crypto/base64.h"
#include "common/object_store/http_store.h"
#include "common/object_store/renewing_cache.h"
#include "common/object_store/xml.h"

namespace highwater::object_store {
namespace {

constexpr const char* service_version = "2023-11-03";
constexpr const char* writer_role =
    "the role Storage Blob Data Contributor, or a SAS token with the permissions racwdl";

std::string code_of(const http::Response& response) {
  return response.ok() ? "" : std::string(response.header("x-ms-error-code").value_or(xml_text(response.body, "Code")));
}

// All of one blob must have the same length.
std::string block_id(const std::string& upload, std::size_t number) {
  return crypto::encode_base64(fmt::format("{}-{:06}", upload, number));
}

StoreResult<Page> parse_page(const std::string& xml, const std::string& prefix) {
  pugi::xml_document document;
  const bool is_well_formed = parse_xml(xml, document);
  const pugi::xml_node blobs = document.child("EnumerationResults").child("Blobs");
  if (!is_well_formed || !blobs) return about(prefix, {.text = "Azure's blob listing is not well-formed"});
  Page page{.token = xml_text(document, "NextMarker")};
  for (const pugi::xml_node blob : blobs.children("Blob")) {
    // An account with a hierarchical namespace lists its folders.
    if (xml_text(blob, "ResourceType") == "directory") continue;
    std::string name = blob.child_value("Name");
    if (blob.child("Name").attribute("Encoded").as_bool()) name = http::unescape(name).value_or("");
    const auto size = whole_number<std::uint64_t>(xml_text(blob, "Content-Length"));
    if (name.empty() || !size)
      return about(prefix, {.text = "an entry in Azure's blob listing has no name or no size"});
    if (xml_text(blob, "AccessTier") == "Archive") page.archived.insert(name);
    page.objects.emplace_back(std::move(name), *size);
  }
  return page;
}

// Azure continues a listing only at a marker of its own. These are the markers of earlier listings, so that reading a
// long one page by page does not start again each time. Thread-safe.
class Markers {
 public:
  // One from which no key after `after` is missed; empty for the start.
  std::string before(const std::string& prefix, const std::string& after) {
    const std::scoped_lock lock(mutex_);
    const auto later = markers_.upper_bound({prefix, after});
    return later != markers_.begin() && std::prev(later)->first.first == prefix ? std::prev(later)->second : "";
  }
  void add(const std::string& prefix, const std::string& first_key, const std::string& marker) {
    constexpr std::size_t markers_max = 1000;
    const std::scoped_lock lock(mutex_);
    if (markers_.insert_or_assign({prefix, first_key}, marker).second) added_.emplace_back(prefix, first_key);
    if (added_.size() <= markers_max) return;
    // Only the oldest: a listing that loses its marker starts again.
    markers_.erase(added_.front());
    added_.pop_front();
  }
  void clear() {
    const std::scoped_lock lock(mutex_);
    markers_.clear();
    added_.clear();
  }

 private:
  using Place = std::pair<std::string, std::string>;  // a prefix, and the first key that the marker gave

  std::mutex mutex_;
  std::map<Place, std::string> markers_;
  std::deque<Place> added_;
};

class Container final : public HttpStore {
 public:
  Container(const AzureOptions& options, AzureAccount account, http::Url url, const CredentialContext& context)
      : HttpStore(options.connection, options.part_bytes, context.now_ms),
        account_(std::move(account)),
        url_(std::move(url)),
        token_(find_azure_token, context) {}

  StoreResult<bool> create(const std::string& key, std::string_view bytes) override {
    Request request = upload_of(key, bytes);
    request.headers["if-none-match"] = "*";
    HW_ASSIGN(const http::Response response, send(request));
    if (const std::string code = code_of(response); code == "BlobAlreadyExists" || code == "ConditionNotMet")
      return false;
    HW_TRY(check_created(key, response));
    return true;
  }

  StoreResult<> put(const std::string& key, std::string_view bytes) override {
    HW_ASSIGN(const http::Response response, send(upload_of(key, bytes)));
    return check_created(key, response);
  }

  StoreResult<> remove(const std::string& key) override {
    HW_ASSIGN(const http::Response response, send({.method = "DELETE", .key = key}));
    return response.status == 202 ? StoreResult<>() : check_absent(key, response);
  }

  StoreResult<std::string> begin_upload(const std::string& /*key*/) override { return random_id(); }

  StoreResult<std::optional<std::string>> put_part(const std::string& key, const std::string& upload,
                                                   std::size_t number, std::string_view bytes) override {
    HW_ASSIGN(const http::Response response, send({.method = "PUT",
                                                   .key = key,
                                                   .query = {{"comp", "block"}, {"blockid", block_id(upload, number)}},
                                                   .headers = with_md5({}, bytes),
                                                   .body = bytes},
                                                  {.is_part = true}));
    HW_TRY(check_created(key, response));
    return std::to_string(bytes.size());
  }

  // `Latest` also finds blocks that are committed, so this can be repeated.
  StoreResult<bool> complete_upload(const std::string& key, const std::string& upload,
                                    std::span<const std::string> receipts) override {
    std::string xml = R"(<?xml version="1.0" encoding="utf-8"?><BlockList>)";
    for (std::size_t number = 1; number <= receipts.size(); ++number)
      xml += fmt::format("<Latest>{}</Latest>", block_id(upload, number));
    xml += "</BlockList>";
    HW_ASSIGN(const http::Response response,
              send({.method = "PUT", .key = key, .query = {{"comp", "blocklist"}}, .body = xml}, {.is_part = true}));
    if (code_of(response) == "InvalidBlockList") return false;
    // An immutable container refuses the repetition.
    if (error_in(response).is_locked()) {
      HW_ASSIGN(const http::Response blocks,
                send({.method = "GET", .key = key, .query = {{"comp", "blocklist"}, {"blocklisttype", "committed"}}}));
      if (!blocks.ok()) return refusal(blocks, key, writer_role);
      if (xml_text(blocks.body, "Name") == block_id(upload, 1)) return true;
    }
    HW_TRY(check_created(key, response));
    return true;
  }

  // Only writing or deleting the blob would discard its blocks, and it may be another upload's.
  StoreResult<> abort_upload(const std::string& /*key*/, const std::string& /*upload*/) override { return {}; }

 private:
  static Request upload_of(const std::string& key, std::string_view bytes) {
    return {.method = "PUT", .key = key, .headers = with_md5({{"x-ms-blob-type", "BlockBlob"}}, bytes), .body = bytes};
  }

  // Not 200, with which a proxy or another server may answer everything.
  StoreResult<> check_created(const std::string& key, const http::Response& response) {
    return response.status == 201 ? StoreResult<>() : refusal(response, key, writer_role);
  }

  Request download(const std::string& key) const override { return {.method = "GET", .key = key}; }

  StoreResult<> check_absent(const std::string& key, const http::Response& response) override {
    return code_of(response) == "BlobNotFound" ? StoreResult<>() : refusal(response, key, writer_role);
  }

  StoreResult<Page> list_page(const std::string& prefix, const std::string& after, const Cursor& cursor) override {
    Request request{.method = "GET",
                    .query = {{"restype", "container"}, {"comp", "list"}, {"maxresults", std::to_string(page_keys)}}};
    const std::string marker = cursor.token.empty() ? markers_.before(prefix, after) : cursor.token;
    if (!prefix.empty()) request.query["prefix"] = prefix;
    if (!marker.empty()) request.query["marker"] = marker;
    HW_ASSIGN(const http::Response response, send(request));
    if (response.status == 400) markers_.clear();
    if (!response.ok() || !response.body.contains("</EnumerationResults>"))
      return refusal(response, prefix, writer_role);
    HW_ASSIGN(Page page, parse_page(response.body, prefix));
    // A hierarchical namespace sorts a slash first. A marker that is kept must not lead past such keys.
    HW_TRY(check_order(prefix, {marker, cursor.last_key}, page));
    if (!marker.empty() && !page.objects.empty()) markers_.add(prefix, page.objects.front().first, marker);
    return page;
  }

  Error error_in(const http::Response& response) override {
    // The later lines have the request's id and time. Other elements repeat what was signed.
    const std::string message = xml_text(response.body, "Message");
    Error error = error_of("Azure", response, code_of(response), message.substr(0, message.find_first_of("\r\n")));
    if (response.status == 401 || response.status == 403) error.kind = Error::Kind::denied;
    if (error.code == "Md5Mismatch") error.kind = Error::Kind::transient;
    return error;
  }

  bool discard_token() override {
    token_.invalidate();
    return account_.key.empty() && account_.sas.empty();
  }

  StoreResult<http::ClientRequest> authorize(const Request& request) override {
    Request dated = request;
    dated.headers["x-ms-version"] = service_version;
    dated.headers["x-ms-date"] =
        absl::FormatTime("%a, %d %b %Y %H:%M:%S GMT", absl::FromUnixMillis(now_ms()), absl::UTCTimeZone());
    const std::string path = url_.target + (request.key.empty() ? "" : "/") + encode_key(request.key);
    std::string query = encode_parameters(request.query);
    http::ClientRequest sent;
    if (!account_.key.empty()) {
      sent.headers.push_back({"Authorization", shared_key_authorization(account_, dated, path)});
    } else if (!account_.sas.empty()) {
      query += (query.empty() ? "" : "&") + account_.sas;
    } else {
      HW_ASSIGN(const Token token, token_.get());
      sent.headers.push_back({"Authorization", "Bearer " + token.text});
    }
    for (const auto& [name, value] : dated.headers) sent.headers.push_back({name, value});
    sent.url = url_.origin() + path + (query.empty() ? "" : "?") + query;
    return sent;
  }

  AzureAccount account_;
  http::Url url_;  // of the container
  RenewingCache<Token> token_;
  Markers markers_;
};

}  // namespace

StoreResult<std::unique_ptr<Store>> open_azure(const AzureOptions& options) {
  HW_ASSIGN(AzureAccount account, checked_account(options.account));
  auto url = http::Url::parse(account.url + "/" + http::escape(options.container));
  if (!url) return failed("the Azure endpoint URL: " + url.error().text);
  return std::make_unique<Container>(options, std::move(account), std::move(*url), system_context(options.connection));
}

}  // namespace highwater::object_store
