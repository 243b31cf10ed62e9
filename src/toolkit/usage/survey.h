// Collects the evidence for a UseMap with the caller's rights: a few requests to each broker, and one to each service.
// With a kafka::Admin, call toolkit/usage/admin/survey.h.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "common/http/client/client.h"
#include "toolkit/framework/arguments.h"
#include "toolkit/usage/map/use_map.h"

namespace highwater::usage {

// One Connect cluster, SQL service or registry.
struct ServiceAddress {
  Service service = Service::connect;
  // Sends the request with the caller's credentials. Its `url` is only a path and a query: put the address before it.
  std::function<Result<http::Response, http::ClientError>(http::ClientRequest request)> send;
  bool is_configured = true;       // see Answer
  std::string url = "the worker";  // for messages
};

struct Services {
  std::vector<ServiceAddress> addresses;  // none for a service that is not configured
  // For the remedies, such as "--connect" or a key of the console.
  std::map<Service, std::string> settings = {
      {Service::connect, "--connect"}, {Service::sql, "--sql"}, {Service::registry, "--registry"}};

  // Of a connector or mirror at this address. If Connect has several, the remedy's command gets --cluster.
  void name_cluster(const ServiceAddress& address, std::optional<Trouble>& trouble) const;
};

inline constexpr tools::ArgumentRule connect_rule{
    "--connect", "", tools::Takes::text, tools::Need::none,
    "The URL of each Connect cluster, comma-separated (default: HIGHWATER_CONNECT_URL)."};
inline constexpr tools::ArgumentRule sql_rule{
    "--sql", "", tools::Takes::text, tools::Need::none,
    "The URL of each SQL service, comma-separated (default: HIGHWATER_SQL_URL)."};
inline constexpr tools::ArgumentRule registry_rule{"--registry", "", tools::Takes::text, tools::Need::none,
                                                   "The Schema Registry URL (default: HIGHWATER_REGISTRY_URL)."};

// From those options or their variables, with the login of services::Endpoint::open(). If the cluster is at
// localhost:9092, a service that is not named is tried at its default port there, without credentials.
Result<Services> read_services(const tools::Arguments& arguments, std::string_view bootstrap_servers);

// Blocks for at most 15 seconds per request. With a topic, the map is complete only for that one.
UseMap survey(ClusterEvidence cluster, const Services& services, const std::string& only_topic = {});

}  // namespace highwater::usage
