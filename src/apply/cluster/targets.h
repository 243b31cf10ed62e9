// The clients of a cluster and of its registry and Connect workers.
#pragma once

#include <highwater/admin.h>

#include <optional>
#include <string>
#include <string_view>
#include <type_traits>

#include "cli/service_client/endpoint.h"

namespace highwater::declared {

struct Service {
  services::Endpoint endpoint;
  std::string option;  // that names its URL

  // Nothing if the service has no such object.
  Result<std::optional<Json>> find(std::string_view method, const std::string& target, const Json& body = {}) const;
  Result<Json> call(std::string_view method, const std::string& target, const Json& body = {}) const;
  Result<void> change(std::string_view method, const std::string& target, const Json& body = {}) const;
  bool is_listening() const;
};

struct Targets {
  kafka::Config client;
  kafka::Admin admin;
  std::optional<Service> registry;
  std::optional<Service> connect;

  // Without --bootstrap-server, the services default to those of `highwater dev`. Otherwise they must be named, so that
  // one run never changes two clusters.
  static Result<Targets> open(const tools::Arguments& arguments);
};

// Between two polls of the cluster.
void pause(const kafka::Admin& admin, kafka::Milliseconds time);

template <class T>
Result<T> checked(kafka::Result<T> result) {
  if (!result) return failure(result.error().text);
  if constexpr (std::is_void_v<T>) {
    return {};
  } else {
    return std::move(*result);
  }
}

}  // namespace highwater::declared
