#include "connect/connectors/web/elasticsearch/servers.h"

#include <fmt/core.h>

namespace highwater::connect::elasticsearch {

TaskResult<http::Response> Servers::call(const char* method, const std::string& path, std::string_view body,
                                         const char* content_type) {
  for (std::size_t failures = 1;; ++failures) {
    auto response = target_.send({.method = method,
                                  .url = web::without_final_slashes(urls_[current_url_]) + path,
                                  .headers = {{"Content-Type", content_type}},
                                  .body = body});
    if (response && !web::is_transient(response->status)) return response;
    current_url_ = (current_url_ + 1) % urls_.size();
    if (response || failures == urls_.size()) return web::failure_of(response, server);
  }
}

TaskResult<http::Response> Servers::bulk(std::string_view lines) {
  return call("POST", "/_bulk?filter_path=items.*.status,items.*.error", lines, "application/x-ndjson");
}

Json body_of(const http::Response& response) { return Json::parse(response.body).value_or(Json()); }

std::string item_error(const Json& item) {
  const Json& error = item["error"];
  return web::excerpt(fmt::format("{} returned {} {}: {}", server, item["status"].text(), error["type"].text(),
                                  error["reason"].text()));
}

}  // namespace highwater::connect::elasticsearch
