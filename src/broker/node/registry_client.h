// The broker's client of the Schema Registry, set up by the confluent.* keys. Its requests run on a thread of their
// own, one at a time.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/engine/replication/partition/schema_validator.h"
#include "common/http/client/client.h"
#include "common/io/linux/identity/blocking_worker.h"
#include "common/io/linux/identity/http_client.h"
#include "common/machines/configs/topic_settings.h"

namespace highwater::node {

class RegistryClient final : public engine::SchemaRegistry {
 public:
  struct Endpoint {
    std::string origin;       // without credentials, for messages
    io::HttpRequest request;  // its URL lacks the target
  };
  using Authorize = decltype(http::ClientOptions::authorize);
  RegistryClient(std::vector<Endpoint> endpoints, Authorize authorize)
      : endpoints_(std::move(endpoints)), authorize_(std::move(authorize)) {}

  // Null without confluent.schema.registry.url. Reads the key stores and blocks. SASL_OAUTHBEARER_INHERIT takes the
  // login of `listener`.
  static Result<std::shared_ptr<RegistryClient>> load(const configs::ConfigMap& config, std::string_view listener,
                                                      std::vector<std::string>& warnings);

  io::Task<Result<schema::Registration>> look_up(io::Reactor& reactor, schema::Policy policy,
                                                 records::SchemaUse use) override;

 private:
  Result<schema::Registration> ask_each(const schema::Policy& policy, const records::SchemaUse& use);

  const std::vector<Endpoint> endpoints_;
  const Authorize authorize_;                   // null unless tokens are renewed
  std::size_t preferred_ = 0;                   // the last one that answered; used by the worker only
  io::BlockingWorker worker_{"schema-lookup"};  // last: its job uses the other fields
};

schema::CheckerOptions checker_options(const configs::ConfigMap& config);

}  // namespace highwater::node
