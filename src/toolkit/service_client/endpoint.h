// What the command-line clients of the services share: the server's URL, credentials, TLS and error messages.
#pragma once

#include <initializer_list>
#include <string>
#include <string_view>
#include <vector>

#include "common/foundation/json/json.h"
#include "common/http/client/client.h"
#include "toolkit/framework/arguments.h"
#include "toolkit/framework/cluster_choice.h"

namespace highwater::services {

// `own`, followed by --url, --user, --password, --token, --cacert and --command-config.
std::vector<tools::ArgumentRule> with_endpoint_rules(std::initializer_list<tools::ArgumentRule> own,
                                                     std::string_view url_help = "The service's URL.");

struct Endpoint {
  std::string url;  // without a trailing slash
  http::Client client;

  // The first service of named_urls(), or else the local one. If the command names a cluster, the local service is
  // first asked whether it serves that one.
  static Result<Endpoint> open(const tools::Arguments& arguments, const tools::ServiceKind& service,
                               std::string_view option = "--url");
  // Sends nothing yet. `option` is the one that can give this URL.
  static Result<Endpoint> open_at(const tools::Arguments& arguments, std::string url, std::string_view option);

  // Sends `body` unless it is null. An empty response is null. A status other than 2xx fails with error_message() and
  // the body's error_code. The cause is not_found if the route exists, but what it names does not.
  Result<Json> call(std::string_view method, std::string_view target, const Json& body = {}) const;
};

Result<tools::ClusterChoice> chosen_cluster(const tools::Arguments& arguments);
// Those of `option`, or else of the profile, the client's file or the variable. Empty if nothing names the service.
Result<std::vector<std::string>> named_urls(const tools::Arguments& arguments, const tools::ServiceKind& service,
                                            std::string_view option);

// The server's message, with advice for a 401.
std::string error_message(const http::Response& response);

// Whether the server has no such route or method, so that it is probably another service.
bool is_unknown_route(const http::Response& response);

// The text of an invalid connector configuration, without its last line, which names a route that repeats the errors.
std::string without_validation_route(const Failure& error);

// Each prints for the user and returns the exit status.
int report(const Failure& error);
int report(const tools::ProgramRule& program, const tools::Misread& misread);

}  // namespace highwater::services
