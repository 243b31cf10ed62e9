// Requests to a REST catalog: its configuration endpoint, headers and login (Iceberg's rest-catalog-open-api.yaml).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "connect/connectors/iceberg/sink/request_signer.h"
#include "connect/connectors/web/client/target.h"

namespace highwater::connect::iceberg {

class RestSession {
 public:
  struct Request {
    std::string path;            // after the prefix, encoded
    const Json* body = nullptr;  // makes it a POST
    std::string token;           // a table's own, which is tried first
    bool needs_response = true;  // otherwise the body of a success is dropped
  };

  RestSession(web::Target target, Properties settings, std::optional<RequestSigner> signer)
      : target_(std::move(target)), settings_(std::move(settings)), signer_(std::move(signer)) {}

  // Asks for the catalog's configuration, once.
  TaskResult<> connect();
  // The connector's keys below iceberg.catalog., with the catalog's defaults and overrides.
  const Properties& settings() const { return settings_; }
  // After connect(). Timeouts, throttling and server errors are repeatable errors; other statuses are responses.
  TaskResult<http::Response> send(const Request& request);

  // Exchanges a configured token for a new one before it expires (RFC 8693). If that fails, the old one stays in use.
  void keep_alive();
  Milliseconds idle_limit() const;

 private:
  std::string setting(std::string_view key) const { return std::string(trimmed_value(settings_, key)); }
  TaskResult<http::Response> send_to(const std::string& url, const Request& request);
  std::string authorization(const std::string& own_token) const;
  TaskResult<> fetch_token();
  // Sets token_, and returns the seconds for which it is valid, if they are stated.
  TaskResult<std::optional<std::int64_t>> request_token(std::string form, const std::string& bearer);
  void plan_exchange(std::optional<std::int64_t> seconds);
  http::Headers configured_headers() const;

  web::Target target_;
  Properties settings_;
  std::optional<RequestSigner> signer_;
  std::string base_url_;  // with the prefix and a final slash; empty until connect()
  std::string token_;
  std::string configured_token_;  // from which token_ comes, unless there is a credential
  std::int64_t renew_at_ms_ = 0;  // on the steady clock, like the next
  std::int64_t exchange_at_ms_ = INT64_MAX;
};

// "The catalog returned 403 Forbidden: MESSAGE"
std::string describe_refusal(const http::Response& response);

}  // namespace highwater::connect::iceberg
