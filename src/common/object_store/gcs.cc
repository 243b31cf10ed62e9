#include "common/object_store/gcs.h"

#include <fmt/core.h>

#include <set>
#include <utility>
#include <vector>

#include "common/foundation/base/try.h"
#include "common/foundation/base/whole_number.h"
#include "common/foundation/crypto/base64.h"
#include "common/foundation/crypto/crc32c.h"
#include "common/foundation/json/json.h"
#include "common/object_store/http_store.h"
#include "common/object_store/renewing_cache.h"

namespace highwater::object_store {
namespace {

using Parts = std::set<std::string>;  // the keys of an upload's objects

constexpr std::string_view parts_folder = ".uploads/";
constexpr const char* binary_type = "application/octet-stream";

std::string encode_crc(std::uint32_t crc) {
  std::string bytes;
  for (int shift = 24; shift >= 0; shift -= 8) bytes += static_cast<char>(crc >> shift);
  return crypto::encode_base64(bytes);
}

Json json_of(const http::Response& response) { return Json::parse(response.body).value_or(Json()); }

// A proxy or another server may answer everything with a page of its own.
StoreResult<> check_stored(const std::string& key, const http::Response& response, std::uint64_t size,
                           const std::string& crc) {
  const Json object = json_of(response);
  if (object["name"].text() != key)
    return about(key, {.text = fmt::format("the response with status {} does not name the object", response.status)});
  if (whole_number<std::uint64_t>(object["size"].text()).value_or(0) == size &&
      (crc.empty() || object["crc32c"].text() == crc))
    return {};
  return about(key, {.kind = Error::Kind::transient, .text = "the stored object differs from what was sent"});
}

std::string parts_of(const std::string& upload) { return fmt::format("{}{}/", parts_folder, upload); }

class GcsBucket final : public HttpStore {
 public:
  GcsBucket(const GcsOptions& options, std::string url, const CredentialContext& context)
      : HttpStore(options.connection, options.part_bytes, context.now_ms),
        url_(std::move(url)),
        objects_("/storage/v1/b/" + http::escape(options.bucket) + "/o"),
        is_anonymous_(options.credentials.is_anonymous),
        on_parts_kept_(options.on_parts_kept),
        token_([credentials = options.credentials](const auto& own) { return find_google_token(credentials, own); },
               context) {}

  StoreResult<bool> create(const std::string& key, std::string_view bytes) override {
    return insert(key, bytes, {{"ifGenerationMatch", "0"}}, {});
  }

  StoreResult<> put(const std::string& key, std::string_view bytes) override {
    HW_TRY(insert(key, bytes, {}, {}));
    return {};
  }

  StoreResult<> remove(const std::string& key) override {
    HW_ASSIGN(const http::Response response, send({.method = "DELETE", .path = path_of(key)}));
    if (response.status == 404) return check_absent(key, response);
    return response.ok() ? StoreResult<>() : refusal(response, key, "storage.objects.delete");
  }

  StoreResult<std::unique_ptr<Writer>> open_writer(const std::string& key) override {
    return std::make_unique<ResumableWriter>(*this, key);
  }

  // A resumable upload cannot take its last part without publishing the object.
  StoreResult<std::string> begin_upload(const std::string& /*key*/) override { return random_id(); }

  StoreResult<std::optional<std::string>> put_part(const std::string& /*key*/, const std::string& upload,
                                                   std::size_t number, std::string_view bytes) override {
    const std::string name = parts_of(upload) + std::to_string(number);
    if (const auto inserted = insert(name, bytes, {}, {.is_part = true}); !inserted) {
      // An earlier attempt may have stored it, in a bucket that forbids replacing it.
      if (inserted.error().kind != Error::Kind::denied) return std::unexpected(inserted.error());
      HW_ASSIGN(const http::Response stored, send({.method = "GET", .path = path_of(name)}));
      if (!stored.ok() && error_in(stored).is_retriable()) return refusal(stored, name, "storage.objects.get");
      if (!check_stored(name, stored, bytes.size(), encode_crc(crypto::crc32c(as_bytes(bytes)))))
        return std::unexpected(inserted.error());
    }
    return std::to_string(bytes.size());
  }

  StoreResult<bool> complete_upload(const std::string& key, const std::string& upload,
                                    std::span<const std::string> receipts) override {
    HW_ASSIGN(Parts parts, list_parts(upload, std::nullopt));
    StoreResult<bool> composed = compose(key, upload, receipts, parts);
    if (!composed && composed.error().kind != Error::Kind::denied) return composed;
    // After an earlier completion, the parts are gone, or the bucket may forbid replacing the object.
    if (!composed.value_or(false)) {
      HW_ASSIGN(const http::Response response, send({.method = "GET", .path = path_of(key)}));
      if (!response.ok()) HW_TRY(check_absent(key, response));
      if (json_of(response)["metadata"][upload_field].text() != upload) return composed;
    }
    if (const auto removed = remove_parts(parts, std::nullopt); !removed) {
      if (removed.error().kind != Error::Kind::denied) return std::unexpected(removed.error());
      if (on_parts_kept_) on_parts_kept_(removed.error());
    }
    return true;
  }

  StoreResult<> abort_upload(const std::string& /*key*/, const std::string& upload) override {
    const std::int64_t deadline_ms = now_ms() + 2000;
    HW_ASSIGN(const Parts parts, list_parts(upload, deadline_ms));
    return remove_parts(parts, deadline_ms);
  }

 private:
  class ResumableWriter final : public PartWriter {
   public:
    ResumableWriter(GcsBucket& bucket, std::string key)
        : PartWriter(bucket.part_bytes()), bucket_(bucket), key_(std::move(key)) {}

    void abort() override {
      if (!session_.empty()) static_cast<void>(bucket_.send(request("DELETE"), {.timeout = Duration::from_seconds(2)}));
    }

   private:
    StoreResult<> send_whole(std::string_view bytes) override { return bucket_.put(key_, bytes); }

    StoreResult<> send_part(std::string_view bytes) override {
      if (session_.empty()) HW_TRY(begin());
      crc_ = crypto::crc32c(as_bytes(bytes), crc_);
      HW_ASSIGN(const http::Response response, send_chunk(bytes, "*", {}));
      return response.status == 308 ? StoreResult<>() : bucket_.refusal(response, key_, "storage.objects.create");
    }

    StoreResult<> send_last(std::string_view bytes) override {
      const std::uint64_t size = stored_ + bytes.size();
      const std::string crc = encode_crc(crypto::crc32c(as_bytes(bytes), crc_));
      HW_ASSIGN(const http::Response response,
                send_chunk(bytes, std::to_string(size), {{"x-goog-hash", "crc32c=" + crc}}));
      if (!response.ok()) return bucket_.refusal(response, key_, "storage.objects.create");
      return check_stored(key_, response, size, crc);
    }

    // Only the session's query is taken from the response, so that data and token go to the configured endpoint alone.
    StoreResult<> begin() {
      const std::string body = Json::object({{"name", key_}, {"contentType", binary_type}}).dump();
      Request start = request("POST");
      start.headers["content-type"] = "application/json";
      start.body = body;
      HW_ASSIGN(const http::Response response, bucket_.send(start));
      const std::string_view location = response.header("Location").value_or("");
      Parameters session;
      for (const std::string_view pair : http::split_list(location.substr(location.find('?') + 1), '&')) {
        if (const std::size_t equals = pair.find('='); equals != std::string_view::npos)
          session.emplace(pair.substr(0, equals), http::unescape(pair.substr(equals + 1)).value_or(""));
      }
      if (!response.ok() || !session.contains("upload_id"))
        return bucket_.refusal(response, key_, "storage.objects.create");
      session_ = std::move(session);
      return {};
    }

    // The server may keep only the start of a chunk or none of it, and ignores bytes that it has already.
    StoreResult<http::Response> send_chunk(std::string_view bytes, const std::string& total, Parameters headers) {
      constexpr int stalls_max = 3;
      const std::uint64_t end = stored_ + bytes.size();
      Request chunk = request("PUT");
      chunk.headers = std::move(headers);
      for (int stalls = 0;;) {
        chunk.headers["content-range"] = fmt::format("bytes {}-{}/{}", stored_, end - 1, total);
        chunk.body = bytes.substr(bytes.size() - (end - stored_));
        HW_ASSIGN(http::Response response, bucket_.send(chunk, {.is_part = true}));
        if (response.status == 404 || response.status == 410) return upload_vanished(key_);
        if (response.status != 308) return response;
        const std::string_view range = response.header("Range").value_or("");
        const auto last = whole_number<std::uint64_t>(range.substr(range.find('-') + 1));
        const std::uint64_t kept = last ? *last + 1 : 0;  // without a range, it has nothing yet
        stalls = kept == stored_ ? stalls + 1 : 0;
        if (kept < stored_ || kept > end || stalls > stalls_max) return upload_vanished(key_);
        stored_ = kept;
        if (stored_ == end) return response;
      }
    }

    Request request(const char* method) const {
      Request made{.method = method,
                   .path = "/upload" + bucket_.objects_,
                   .query = {{"uploadType", "resumable"}, {"name", key_}}};
      made.query.insert(session_.begin(), session_.end());
      return made;
    }

    GcsBucket& bucket_;
    std::string key_;
    Parameters session_;  // a secret: it permits the upload
    std::uint64_t stored_ = 0;
    std::uint32_t crc_ = 0;
  };

  std::string path_of(const std::string& key) const { return objects_ + "/" + http::escape(key); }

  // False if a condition in `query` does not hold.
  StoreResult<bool> insert(const std::string& key, std::string_view bytes, Parameters query, const Sending& sending) {
    const std::string boundary = random_id(), crc = encode_crc(crypto::crc32c(as_bytes(bytes)));
    const bool has_condition = !query.empty();
    std::string body =
        fmt::format("--{0}\r\nContent-Type: application/json\r\n\r\n{1}\r\n--{0}\r\nContent-Type: {2}\r\n\r\n",
                    boundary, Json::object({{"name", key}, {"crc32c", crc}}).dump(), binary_type);
    const std::string end = fmt::format("\r\n--{}--\r\n", boundary);
    body.reserve(body.size() + bytes.size() + end.size());
    body.append(bytes).append(end);
    query["uploadType"] = "multipart";
    HW_ASSIGN(const http::Response response,
              send({.method = "POST",
                    .path = "/upload" + objects_,
                    .query = std::move(query),
                    .headers = {{"content-type", "multipart/related; boundary=" + boundary}},
                    .body = body},
                   sending));
    // A policy of the organization also gives 412, with another reason.
    if (has_condition && response.status == 412 && error_in(response).code == "conditionNotMet") return false;
    if (!response.ok()) return refusal(response, key, "storage.objects.create");
    HW_TRY(check_stored(key, response, bytes.size(), crc));
    return true;
  }

  // False if a part is missing. One request takes 32 sources, so longer uploads are joined in steps, whose results are
  // added to `parts`.
  StoreResult<bool> compose(const std::string& key, const std::string& upload, std::span<const std::string> receipts,
                            Parts& parts) {
    constexpr std::size_t sources_max = 32;
    Json sources = Json::array();
    std::uint64_t size = 0;
    for (std::size_t number = 1; number <= receipts.size(); ++number) {
      const std::string name = parts_of(upload) + std::to_string(number);
      if (!parts.contains(name)) return false;
      sources.push(Json::object({{"name", name}}));
      size += whole_number<std::uint64_t>(receipts[number - 1]).value_or(0);
      const bool is_last = number == receipts.size();
      if (!is_last && sources.size() < sources_max) continue;
      const std::string target = is_last ? key : fmt::format("{}to-{}", parts_of(upload), number);
      const Json destination =
          Json::object({{"contentType", binary_type}, {"metadata", Json::object({{upload_field, upload}})}});
      const std::string body = Json::object({{"sourceObjects", sources}, {"destination", destination}}).dump();
      sources = Json::array();
      sources.push(Json::object({{"name", target}}));
      if (parts.contains(target)) continue;  // from an earlier attempt
      HW_ASSIGN(const http::Response response, send({.method = "POST",
                                                     .path = path_of(target) + "/compose",
                                                     .headers = {{"content-type", "application/json"}},
                                                     .body = body},
                                                    {.is_part = true}));
      if (response.status == 404) return false;
      if (!response.ok()) return refusal(response, key, "storage.objects.create, .get and .delete");
      HW_TRY(check_stored(target, response, size, ""));
      if (!is_last) parts.insert(target);
    }
    return !receipts.empty();
  }

  Sending until(std::optional<std::int64_t> deadline_ms) const {
    return {.timeout = deadline_ms.transform([&](std::int64_t ms) { return Duration::from_ms(ms - now_ms()); })};
  }

  StoreResult<Parts> list_parts(const std::string& upload, std::optional<std::int64_t> deadline_ms) {
    constexpr int requests_max = 100;
    Parameters query = {{"prefix", parts_of(upload)}};
    Parts parts;
    for (int sent = 0; sent < requests_max; ++sent) {
      HW_ASSIGN(const Page page, list_objects(query, until(deadline_ms)));
      for (const auto& [name, size] : page.objects) parts.insert(name);
      if (page.token.empty()) return parts;
      query["pageToken"] = page.token;
    }
    return about(parts_of(upload), {.text = fmt::format("the listing did not end after {} requests", requests_max)});
  }

  StoreResult<> remove_parts(const Parts& parts, std::optional<std::int64_t> deadline_ms) {
    for (const std::string& name : parts) {
      HW_ASSIGN(const http::Response response, send({.method = "DELETE", .path = path_of(name)}, until(deadline_ms)));
      if (!response.ok() && response.status != 404) return refusal(response, name, "storage.objects.delete");
    }
    return {};
  }

  StoreResult<Page> list_objects(Parameters query, const Sending& sending) {
    const std::string prefix = query["prefix"];
    query.insert({{"maxResults", std::to_string(page_keys)}, {"fields", "kind,nextPageToken,items(name,size)"}});
    HW_ASSIGN(const http::Response response,
              send({.method = "GET", .path = objects_, .query = std::move(query)}, sending));
    const Json json = json_of(response);
    if (!response.ok() || json["kind"].text() != "storage#objects")
      return refusal(response, prefix, "storage.objects.list");
    Page page{.token = json["nextPageToken"].text()};
    for (const Json& item : json["items"].items()) {
      const auto size = whole_number<std::uint64_t>(item["size"].text());
      if (item["name"].text().empty() || !size)
        return about(prefix, {.text = "an entry in the GCS object listing has no name or no size"});
      page.objects.emplace_back(item["name"].text(), *size);
    }
    return page;
  }

  StoreResult<Page> list_page(const std::string& prefix, const std::string& after, const Cursor& cursor) override {
    Parameters query = {{"prefix", prefix}};
    if (!after.empty()) query["startOffset"] = after;
    if (!cursor.token.empty()) query["pageToken"] = cursor.token;
    HW_ASSIGN(Page page, list_objects(std::move(query), {}));
    std::erase_if(page.objects, [](const auto& object) { return object.first.starts_with(parts_folder); });
    return page;
  }

  Request download(const std::string& key) const override {
    return {.method = "GET", .path = "/download" + path_of(key), .query = {{"alt", "media"}}};
  }

  // Foreign text: a missing bucket gives the same status and reason. Without Google's usual message, a listing decides.
  StoreResult<> check_absent(const std::string& key, const http::Response& response) override {
    if (response.status != 404) return refusal(response, key, "storage.objects.get");
    if (response.body.contains("No such object")) return {};
    HW_ASSIGN(const Page page, list_objects({{"prefix", key}, {"maxResults", "1"}}, {}));
    if (page.objects.empty() || page.objects.front().first != key) return {};
    return about(key, {.kind = Error::Kind::transient,
                       .text = "GCS returned 404 for the object, but the object is in the bucket's listing"});
  }

  Error error_in(const http::Response& response) override {
    const Json json = json_of(response);
    Error error =
        error_of("GCS", response, json["error"]["errors"].at(0)["reason"].text(), json["error"]["message"].text());
    if (response.status == 401 || response.status == 403) error.kind = Error::Kind::denied;
    // Foreign text: a lock may have the same reason as a missing permission.
    if (const std::string& message = json["error"]["message"].text();
        error.code == "forbidden" && message.contains(" cannot be deleted")) {
      if (message.contains(" hold ")) error.code = "objectUnderActiveHold";
      if (message.contains(" retention ")) error.code = "retentionPolicyNotMet";
    }
    if (error.code.ends_with("ateLimitExceeded")) error.kind = Error::Kind::transient;
    return error;
  }

  bool discard_token() override {
    token_.invalidate();
    return !is_anonymous_;
  }

  StoreResult<http::ClientRequest> authorize(const Request& request) override {
    http::ClientRequest sent{.url = url_ + request.path + (request.query.empty() ? "" : "?") +
                                    encode_parameters(request.query)};
    for (const auto& [name, value] : request.headers) sent.headers.push_back({name, value});
    if (is_anonymous_) return sent;
    HW_ASSIGN(const Token token, token_.get());
    sent.headers.push_back({"Authorization", "Bearer " + token.text});
    return sent;
  }

  std::string url_;
  std::string objects_;  // the path of the bucket's objects
  bool is_anonymous_;
  std::function<void(const Error&)> on_parts_kept_;
  RenewingCache<Token> token_;
};

}  // namespace

GcsOptions with_google_endpoint(GcsOptions options, const Variables& variable) {
  if (!options.url.empty()) return options;
  if (const std::string emulator = variable("STORAGE_EMULATOR_HOST"); !emulator.empty()) {
    options.url = (emulator.contains("://") ? "" : "http://") + emulator;
    options.credentials.is_anonymous |= options.credentials.json.empty() && options.credentials.file.empty();
    return options;
  }
  const std::string universe = variable("GOOGLE_CLOUD_UNIVERSE_DOMAIN");
  options.url = "https://storage." + (universe.empty() ? "googleapis.com" : universe);
  return options;
}

StoreResult<std::unique_ptr<Store>> open_gcs(GcsOptions options) {
  options = with_google_endpoint(std::move(options), system_variable);
  const auto url = http::Url::parse(options.url);
  if (!url) return failed("the address of GCS: " + url.error().text, bad_address);
  if (!options.credentials.is_anonymous) HW_TRY(check_private(url->origin(), "the address of GCS"));
  HW_TRY(check_google_credentials(options.credentials));
  return std::make_unique<GcsBucket>(options, url->origin() + without_final_slashes(url->target),
                                     system_context(options.connection));
}

}  // namespace highwater::object_store
