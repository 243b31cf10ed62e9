// Keeps `produce` from writing plain keys or values to a topic that has a schema for them. Its readers could not decode
// them.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "client/producer/delivery.h"
#include "toolkit/framework/arguments.h"
#include "toolkit/framework/refusal.h"
#include "toolkit/service_client/endpoint.h"

namespace highwater::tools {

class SchemaCheck {
 public:
  // Asks no registry.
  SchemaCheck() = default;
  // The registry is the one that is named, or the local one for the local cluster. Sends nothing yet. Fails only for
  // a wrong --registry.
  static Outcome<SchemaCheck> open(const Arguments& arguments, std::string_view servers);

  // Asks once for keys and once for values, and blocks for at most 2 seconds each. Writing needs no registry, so only
  // one that --registry names is an error if it does not answer.
  Outcome<void> check(const client::Message& message);

 private:
  Outcome<void> ask(std::string_view part);

  std::optional<services::Endpoint> registry_;
  std::string topic_;
  bool is_explicit_ = false;
  bool has_asked_for_keys_ = false;
  bool has_asked_for_values_ = false;
};

}  // namespace highwater::tools
