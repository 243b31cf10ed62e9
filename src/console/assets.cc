#include "console/assets.h"

#include <fmt/core.h>

#include <algorithm>
#include <string>

#include "common/http/server/options.h"

namespace highwater::console {
namespace {

constexpr const char* page_policy =
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; base-uri 'none'; "
    "form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'";

// The application learns the base path from the URL of its script.
std::string page_below(std::string_view base, std::string page) {
  for (std::size_t at = 0; (at = page.find("=\"/assets/", at)) != std::string::npos; at += 2) page.insert(at + 2, base);
  return page;
}

}  // namespace

http::Response serve_asset(std::string_view base, const http::Request& request) {
  std::string_view path = request.path();
  if (!path.starts_with(base) || (path.size() > base.size() && path[base.size()] != '/'))
    return http::Response::text(404, fmt::format("The console is at {}/. A proxy must keep that prefix.\n", base));
  path.remove_prefix(base.size());
  const auto assets = embedded_assets();
  const auto found = std::ranges::find(assets, path, &Asset::path);
  if (found == assets.end() && (path.starts_with("/api/") || path.starts_with("/assets/")))
    return http::json_error(404, "Not found.");
  if (const auto segments = http::split_list(path, '/');
      segments.size() > 2 && segments[0] == "clusters" && segments[2] == "api")
    return http::json_error(404, "This console has no such cluster, or its API has no such path.");
  const Asset& asset = found == assets.end() ? assets.front() : *found;
  const bool is_page = &asset == assets.data();
  const bool is_rewritten = is_page && !base.empty();
  const bool takes_gzip =
      !is_rewritten && std::ranges::count(http::split_list(request.header("Accept-Encoding").value_or("")), "gzip") > 0;
  http::Response response{200,
                          std::string(asset.content_type),
                          std::string(takes_gzip ? asset.gzipped : asset.content),
                          {{"Content-Security-Policy", page_policy},
                           {"X-Content-Type-Options", "nosniff"},
                           {"Referrer-Policy", "same-origin"},
                           {"Vary", "Accept-Encoding"},
                           {"Cache-Control", is_page ? "no-cache" : "max-age=31536000, immutable"}}};
  if (is_rewritten) response.body = page_below(base, std::move(response.body));
  if (takes_gzip) response.headers.push_back({"Content-Encoding", "gzip"});
  return response;
}

}  // namespace highwater::console
