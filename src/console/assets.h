// The files of the web application. console/bundle.py generates embedded_assets() at build time.
#pragma once

#include <span>
#include <string_view>

namespace highwater::http {
struct Request;
struct Response;
}  // namespace highwater::http

namespace highwater::console {

struct Asset {
  std::string_view path;  // contains a hash of the content, except for the page
  std::string_view content_type;
  std::string_view content;
  std::string_view gzipped;
};

// The first one is the page.
std::span<const Asset> embedded_assets();

// Every path below `base`, except those of the APIs and /assets, gets the page, which shows the view for its URL.
http::Response serve_asset(std::string_view base, const http::Request& request);

}  // namespace highwater::console
