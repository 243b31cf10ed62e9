// The clients of a cluster and of its registry, Connect workers and SQL server.
#pragma once

#include <highwater/admin.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>

#include "toolkit/service_client/connect_endpoints.h"
#include "toolkit/usage/survey.h"

namespace highwater::declared {

struct Service {
  const services::Endpoint& endpoint;  // of Targets
  std::string option;                  // that names its URL
  bool is_named = false;               // by an option, or together with its cluster

  // Nothing if the service has no such object. The code of a failure is its HTTP status.
  Result<std::optional<Json>> find(std::string_view method, const std::string& target, const Json& body = {}) const;
  Result<Json> call(std::string_view method, const std::string& target, const Json& body = {}) const;
  Result<void> change(std::string_view method, const std::string& target, const Json& body = {}) const;
  // Whether it is named, or else listens.
  bool is_expected() const;
};

enum class Login : std::uint8_t { none, required };

struct Targets {
  kafka::Config client;
  kafka::Admin admin;
  std::optional<Service> registry;
  std::optional<Service> connect;  // at its first URL
  std::optional<Service> sql;
  const tools::Arguments* arguments = nullptr;  // outlives the object
  std::optional<usage::Services> all_services = {};
  std::optional<services::ConnectEndpoints> connect_endpoints = {};  // set with `connect`
  std::vector<std::unique_ptr<services::Endpoint>> other_endpoints = {};

  // Unless a cluster is named, the services default to those of `highwater dev`. Otherwise they must be named, so that
  // one run never changes two clusters.
  static Result<Targets> open(const tools::Arguments& arguments);
  // For the map of use, which also asks further Connect clusters and SQL services.
  Result<const usage::Services*> surveyed_services();
  // Whether the caller logs in to the services.
  Login login() const;
};

// For lack of a right.
bool is_denial(const kafka::Error& error);
inline bool is_denial(const Failure& error) { return error.code == 403; }
// Whether the topic was deleted after it was listed.
bool is_gone(const kafka::Result<kafka::Settings>& described);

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
