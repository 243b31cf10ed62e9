// Maps method and path to a handler. Filled before the server starts, and read-only afterwards.
//
//   router.add("GET", "/subjects/{subject}/versions", [&](const Request& request) { return Response::json(...); });
//
// The path is split at "/" before it is decoded, so a parameter may contain %2F. A last segment {name...} takes the
// rest of the path, which may be empty. Literals win over parameters. Repeated and trailing slashes are ignored.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "common/http/server/accepted_input.h"
#include "common/http/server/exchange.h"

namespace highwater::http {

// Handlers run concurrently. An exception becomes a 500.
using Handler = std::function<Response(const Request&)>;
using AsyncHandler = std::function<void(const ExchangePtr&)>;

enum class Run : std::uint8_t {
  pool,    // may block; waits for one of Limits::pool_threads
  loop,    // on the event loop: must not block
  thread,  // may block for as long as the exchange is open; beyond Limits::stream_threads the client gets a 503
};
enum class Body : std::uint8_t {
  buffered,
  streamed,  // the handler starts after the headers and calls Exchange::read(); the body has no size limit
};
enum class Access : std::uint8_t { authenticated, open };
// Which requests get a line in the audit log without a call by the handler.
enum class Audit : std::uint8_t {
  changes,  // denials, and all requests with another method than GET, HEAD and OPTIONS
  denials,  // for a route that only reads or that carries records, or whose handler names its changes itself
};

struct RouteOptions {
  Run run = Run::pool;
  Body body = Body::buffered;
  Access access = Access::authenticated;
  std::size_t body_bytes = 0;  // replaces Limits::body_bytes
  Audit audit = Audit::changes;
  Accepts accepts;  // by default, no parameter and no body
};

struct Route {
  std::size_t index = 0;  // in Router::routes()
  std::string method;
  std::string pattern;
  RouteOptions options;
  Handler handler;  // one of the two is set
  AsyncHandler async_handler;
  std::vector<std::string> parameter_names;
  ParameterRules parameter_rules;
  MemberRules member_rules;
};

class Router {
 public:
  struct Match {
    const Route* route = nullptr;
    int status = 200;   // without a route: 400, 404 or 405
    std::string allow;  // with 405
  };

  Router();
  ~Router();

  // The method "*" matches every method.
  void add(std::string_view method, std::string_view pattern, Handler handler, RouteOptions options = {});
  void add_async(std::string_view method, std::string_view pattern, AsyncHandler handler, RouteOptions options = {});

  // Fills in the request's path and query parameters.
  Match match(Request& request) const;
  const std::vector<Route>& routes() const { return routes_; }

 private:
  struct Node;
  class Search;
  void insert(Route route);

  std::vector<Route> routes_;
  std::unique_ptr<Node> root_;
};

}  // namespace highwater::http
