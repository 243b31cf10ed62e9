#include "console/query_relay.h"

#include <fmt/core.h>

#include <functional>
#include <utility>

#include "common/foundation/base/utf8.h"
#include "common/foundation/json/json.h"
#include "console/connector_secrets.h"
#include "console/token_renewal.h"

namespace highwater::console {
namespace {

constexpr std::size_t held_line_bytes_max = 1 << 20;
constexpr Duration query_renewal_timeout = Duration::from_seconds(5);

bool is_printed_topic(const http::Response& head) { return head.content_type.starts_with("text/plain"); }

}  // namespace

bool QueryRelay::fits(std::string_view path, const http::Response& head) {
  return path == "/query" && (is_printed_topic(head) || head.content_type == "application/vnd.ksqlapi.delimited.v1");
}

QueryRelay::QueryRelay(http::Exchange& exchange, const Caller& caller, const http::Client& client, std::string server,
                       const http::Response& head, const kafka::Runtime& runtime)
    : exchange_(exchange),
      client_(client),
      server_(std::move(server)),
      query_id_(head.header("Highwater-Query-Id").value_or("")),
      is_text_(is_printed_topic(head)),
      authorization_(caller.authorization) {
  if (!query_id_.empty()) renewal_ = keep_renewing(caller, runtime, std::bind_front(&QueryRelay::pass_token, this));
}

void QueryRelay::pass_token(const std::string& authorization) {
  if (authorization == authorization_) return;
  const std::string body = Json::object({{"queryId", query_id_}}).dump();
  const auto response =
      client_.send({.method = "POST",
                    .url = server_ + "/renew-query",
                    .headers = {{"Authorization", authorization}, {"Content-Type", "application/json"}},
                    .body = body,
                    .timeout = query_renewal_timeout,
                    .is_cancelled = [this] { return has_ended_.load(); }});
  if (response && response->ok()) {
    authorization_ = authorization;
    renewal_refusal_.clear();
  } else if (response && renewal_refusal_.empty()) {
    renewal_refusal_ = Json::parse(response->body).value_or(Json())["message"].text();
  }
}

bool QueryRelay::write(std::string_view bytes) {
  const std::size_t rest = bytes.size() - (bytes.rfind('\n') + 1);
  incomplete_line_ += bytes;
  const bool is_too_long = rest == bytes.size() && (is_inside_line_ || incomplete_line_.size() > held_line_bytes_max);
  if (rest == bytes.size() && !is_too_long) return true;
  is_inside_line_ = is_too_long;
  const std::size_t count = incomplete_line_.size() - (is_too_long ? 0 : rest);
  is_refused_ = is_text_ && has_stored_connector_config(incomplete_line_);
  if (is_refused_) return false;
  const bool is_written =
      exchange_.wait_writable() && exchange_.write(std::string_view(incomplete_line_).substr(0, count));
  incomplete_line_.erase(0, count);
  return is_written;
}

void QueryRelay::finish() {
  has_ended_ = true;
  exchange_.write(incomplete_line_);
  exchange_.finish();
}

void QueryRelay::fail(std::string cause) {
  has_ended_ = true;
  if (is_inside_line_) return exchange_.abort();  // a line feed would make a row of its beginning
  renewal_.stop();
  if (!renewal_refusal_.empty()) cause += " The SQL server did not accept the new token: " + renewal_refusal_;
  if (is_refused_) cause = config_topic_refusal;
  const Json error = Json::object({{"errorMessage", Json::object({{"message", cause}})}});
  exchange_.write(fmt::format("{}\n", is_text_ ? "Error: " + printable(cause) : error.dump()));
  exchange_.finish();
}

}  // namespace highwater::console
