// Requests to a REST catalog: its configuration endpoint, headers and login (Iceberg's rest-catalog-open-api.yaml).
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "services/connectors/web/target.h"

namespace highwater::connect::iceberg {

class RestSession {
 public:
  struct Request {
    std::string path;            // after the prefix, encoded
    const Json* body = nullptr;  // makes it a POST
    std::string token;           // a table's own, which is tried first
    bool needs_response = true;  // otherwise the body of a success is dropped
  };

  RestSession(web::Target target, Properties settings) : target_(std::move(target)), settings_(std::move(settings)) {}

  // Asks for the catalog's configuration, once.
  TaskResult<> connect();
  // The connector's keys below iceberg.catalog., with the catalog's defaults and overrides.
  const Properties& settings() const { return settings_; }
  // After connect(). Timeouts, throttling and server errors are repeatable errors; other statuses are responses.
  TaskResult<http::Response> send(const Request& request);

 private:
  std::string setting(std::string_view key) const { return std::string(trimmed_value(settings_, key)); }
  TaskResult<http::Response> send_to(const std::string& url, const Request& request);
  TaskResult<> fetch_token();
  http::Headers configured_headers() const;

  web::Target target_;
  Properties settings_;
  std::string base_url_;  // with the prefix and a final slash; empty until connect()
  std::string token_;
  std::int64_t renew_at_ms_ = 0;  // on the steady clock
};

// "The catalog returned 403 Forbidden: MESSAGE"
std::string describe_refusal(const http::Response& response);

}  // namespace highwater::connect::iceberg
