#include "connect/connectors/web/http/sink.h"

#include "common/foundation/base/try.h"
#include "common/http/url.h"
#include "connect/connectors/web/client/target.h"
#include "connect/connectors/web/http/requests.h"

namespace highwater::connect::http_sink {
namespace {

constexpr int max_redirects = 5;

std::string origin_of(std::string_view url) {
  const auto parsed = http::Url::parse(url);
  return parsed ? parsed->origin() : "";
}

// The other client errors, such as 401 and 405, would hit every record.
bool blames_record(int status, bool has_key_in_url) {
  if (status == 404 || status == 410 || status == 414) return has_key_in_url;
  return status == 400 || status == 409 || status == 413 || status == 422;
}

class RequestSink final : public SinkTask {
 public:
  RequestSink(const Config& config, SinkContext& context, web::Target target)
      : config_(config),
        context_(context),
        target_(std::move(target)),
        pattern_(config.text("http.api.url")),
        headers_(parse_headers(config.text("headers"), config.text("header.separator")).value_or(http::Headers())),
        retried_(parse_statuses(config.text("retry.on.status.codes")).value_or(StatusSet())),
        replacements_(parse_replacements(config).value_or(std::vector<Replacement>())) {
    if (!http::find_header(headers_, "Content-Type")) {
      const bool is_json = config.text("request.body.format") == "json";
      headers_.push_back({"Content-Type", is_json ? "application/json" : "text/plain; charset=UTF-8"});
    }
  }

  TaskResult<> put(std::span<Record> records) override {
    const auto max_records = static_cast<std::size_t>(config_.integer("batch.max.size"));
    while (done_ < records.size()) {
      const std::span<const Record> rest = records.subspan(done_);
      const Record& first = rest.front();
      const auto url = expand_url(pattern_, first);
      std::size_t count = 1;
      while (url && !first.value.value.is_null() && count < rest.size() && count < max_records &&
             !rest[count].value.value.is_null() && expand_url(pattern_, rest[count]).value_or("") == *url &&
             has_batch_key_of(first, rest[count]))
        ++count;
      const std::size_t end = done_ + count;
      HW_TRY(handle(rest.first(count), url));
      done_ = end;
    }
    done_ = 0;
    return {};
  }

 private:
  bool has_batch_key_of(const Record& first, const Record& other) const {
    return (!batches_by_topic_ || first.topic == other.topic) &&
           (!batches_by_key_ || first.key.value == other.key.value);
  }

  TaskResult<> handle(std::span<const Record> records, const Result<std::string>& url) {
    const Record& first = records.front();
    if (first.value.value.is_null()) {
      const std::string& behavior = config_.text("behavior.on.null.values");
      if (behavior == "fail") return reject(first, "the value is null; see behavior.on.null.values");
      if (behavior == "log")
        context_.log().info("Ignoring the tombstone at {}-{} offset {}", first.origin->topic, first.origin->partition,
                            first.origin->offset);
      if (behavior != "delete") return {};
    }
    return url ? deliver(records, *url) : context_.reject(first, url.error().text);
  }

  TaskResult<> deliver(std::span<const Record> records, const std::string& url) {
    const bool is_delete = records.front().value.value.is_null();
    const auto body = is_delete ? Result<std::string>() : request_body(records, config_, replacements_);
    if (!body) return records.size() == 1 ? context_.reject(records.front(), body.error().text) : split(records, url);
    HW_ASSIGN(const auto response,
              call({.method = is_delete ? "DELETE" : config_.text("request.method"), .url = url, .body = *body}));
    if (response.ok() || (is_delete && response.status == 404)) return {};
    const std::string reason = web::describe(origin_of(url), response);
    if (!blames_record(response.status, pattern_.contains("${key}"))) return fatal(reason);
    return records.size() == 1 ? reject(records.front(), reason) : split(records, url);
  }

  TaskResult<> reject(const Record& record, std::string_view reason) {
    const bool fails = config_.text("behavior.on.error") == "fail";
    return fails ? context_.reject(record, reason) : context_.discard(record, reason);
  }

  // Finds the bad records of a batch.
  TaskResult<> split(std::span<const Record> records, const std::string& url) {
    const std::size_t half = records.size() / 2;
    const std::size_t middle = done_ + half;
    HW_TRY(deliver(records.first(half), url));
    done_ = middle;
    return deliver(records.subspan(half), url);
  }

  TaskResult<http::Response> call(http::ClientRequest request) {
    const std::string origin = origin_of(request.url);
    const bool uses_tokens = config_.text("auth.type") == "OAUTH2";
    for (int redirects = 0;;) {
      const bool needs_token = uses_tokens && token_.empty();
      if (needs_token) HW_TRY(fetch_token());
      request.headers = headers_;
      if (uses_tokens) request.headers.push_back({"Authorization", "Bearer " + token_});
      auto response = target_.send(request);
      const int status = response ? response->status : 0;
      // Only these redirects keep method and body, and only the same origin may see the credentials.
      if ((status == 307 || status == 308) && origin_of(response->header("Location").value_or("")) == origin &&
          ++redirects <= max_redirects) {
        request.url = response->header("Location").value_or("");
      } else if (status == 401 && uses_tokens && !needs_token) {
        token_.clear();
      } else if (response && !is_retried(status)) {
        return response;
      } else {
        return web::failure_of(response, origin);
      }
    }
  }

  bool is_retried(int status) const {
    const auto index = static_cast<std::size_t>(status);
    return index < retried_.size() && retried_.test(index);
  }

  // The client credentials grant of RFC 6749. Responses are not quoted, as they may hold a token.
  TaskResult<> fetch_token() {
    const std::string id = http::escape(config_.text("oauth2.client.id"));
    const std::string secret = http::escape(config_.text("oauth2.client.secret"));
    std::string form = "grant_type=client_credentials";
    if (config_.has("oauth2.client.scope")) form += "&scope=" + http::escape(config_.text("oauth2.client.scope"));
    auto headers = parse_headers(config_.text("oauth2.client.headers"), config_.text("oauth2.client.header.separator"))
                       .value_or(http::Headers());
    if (!http::find_header(headers, "Content-Type"))
      headers.push_back({"Content-Type", "application/x-www-form-urlencoded"});
    if (config_.text("oauth2.client.auth.mode") == "header") {
      headers.push_back({"Authorization", http::basic_authorization(id, secret)});
    } else {
      form += "&client_id=" + id + "&client_secret=" + secret;
    }
    auto response =
        target_.send({.method = "POST", .url = config_.text("oauth2.token.url"), .headers = headers, .body = form});
    if (response) {
      token_ = Json::parse(response->body).value_or(Json())[config_.text("oauth2.token.property")].text();
      if (response->ok() && !token_.empty()) return {};
      token_.clear();
      response->body.clear();
      if (!web::is_transient(response->status))
        return fatal(web::describe("oauth2.token.url", *response) + " and no token");
    }
    return web::failure_of(response, "oauth2.token.url");
  }

  const Config& config_;
  SinkContext& context_;
  web::Target target_;
  std::string pattern_;
  http::Headers headers_;
  StatusSet retried_;
  std::vector<Replacement> replacements_;
  const bool batches_by_topic_ = config_.text("batch.key.pattern").contains("${topic}");
  const bool batches_by_key_ = config_.text("batch.key.pattern").contains("${key}");
  std::string token_;
  std::size_t done_ = 0;  // records of the current put() that a repetition leaves out
};

}  // namespace

TaskResult<std::unique_ptr<SinkTask>> start_sink(const Config& config, SinkContext& context) {
  http::ClientOptions options{.proxy = web::proxy_url(config, "http.proxy.", "http.proxy.user"),
                              .connect_timeout = Duration::from_ms(config.integer("http.connect.timeout.ms")),
                              .timeout = Duration::from_ms(config.integer("http.request.timeout.ms"))};
  if (config.text("auth.type") == "BASIC")
    options.authorization =
        http::basic_authorization(config.text("connection.user"), config.text("connection.password"));
  HW_ASSIGN(auto target, web::Target::create(config, "https.", std::move(options), context));
  return std::make_unique<RequestSink>(config, context, std::move(target));
}

}  // namespace highwater::connect::http_sink
