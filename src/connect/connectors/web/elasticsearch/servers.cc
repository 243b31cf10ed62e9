#include "connect/connectors/web/elasticsearch/servers.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/http/url.h"

namespace highwater::connect::elasticsearch {

TaskResult<Servers> Servers::create(const Config& config, TaskContext& context) {
  http::ClientOptions options{.proxy = web::proxy_url(config, "proxy.", "proxy.username"),
                              .connect_timeout = Duration::from_ms(config.integer("connection.timeout.ms")),
                              .timeout = Duration::from_ms(config.integer("read.timeout.ms"))};
  if (!config.text("connection.username").empty())
    options.authorization =
        http::basic_authorization(config.text("connection.username"), config.text("connection.password"));
  HW_ASSIGN(auto target, web::Target::create(config, "elastic.https.", std::move(options), context));
  return Servers(std::move(target), config.list("connection.url"));
}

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

TaskResult<> Servers::scroll(const std::string& index, std::string_view query, std::string_view on_failure,
                             const std::function<TaskResult<>(std::span<const Json>)>& on_page) {
  const std::string path = "/" + http::escape(index);
  HW_TRY(checked_body(call("POST", path + "/_refresh"), on_failure));
  const std::string search = fmt::format("{}/_search?scroll=5m&timeout={}", path, search_timeout);
  HW_ASSIGN(Json page, checked_body(call("POST", search, query), on_failure));
  TaskResult<> done = [&] -> TaskResult<> {
    while (true) {
      HW_TRY(check_complete(page, "the index " + index));
      HW_TRY(on_page(page["hits"]["hits"].items()));
      if (page["hits"]["hits"].size() == 0) return {};
      const Json next = Json::object({{"scroll", "5m"}, {"scroll_id", page["_scroll_id"]}});
      HW_ASSIGN(page, checked_body(call("POST", "/_search/scroll", next.dump()), on_failure));
    }
  }();
  // Otherwise it expires.
  if (page.contains("_scroll_id"))
    static_cast<void>(call("DELETE", "/_search/scroll/" + http::escape(page["_scroll_id"].text())));
  return done;
}

Json body_of(const http::Response& response) { return Json::parse(response.body).value_or(Json()); }

TaskResult<Json> checked_body(const TaskResult<http::Response>& response, std::string_view on_failure) {
  if (!response) return std::unexpected(response.error());
  Json body = body_of(*response);
  if (response->ok() && body.is_object() && body["_shards"]["failed"].as_int().value_or(0) == 0) return body;
  std::string text = fmt::format("{}: {}", on_failure, web::describe(server, *response));
  return response->ok() || response->status == 404 ? repeatable(std::move(text)) : fatal(std::move(text));
}

TaskResult<> check_complete(const Json& found, std::string_view searched) {
  if (found["_shards"]["successful"] != found["_shards"]["total"])
    return repeatable(fmt::format("Some shards of {} are not available", searched));
  if (found["timed_out"] == true)
    return repeatable(fmt::format("A search of {} has timed out in the cluster", searched));
  return {};
}

Json mapping_in(const http::Response& response) {
  const Json indexes = body_of(response);
  if (!response.ok() || indexes.members().empty()) return {};
  return std::ranges::max_element(indexes.members(), {}, &Json::Member::key)->value["mappings"];
}

std::string item_error(const Json& item) {
  const Json& error = item["error"];
  return web::excerpt(fmt::format("{} returned {} {}: {}", server, item["status"].text(), error["type"].text(),
                                  error["reason"].text()));
}

}  // namespace highwater::connect::elasticsearch
