// The SQL server's properties file (docs/sql/sql-server.md). Constant after the start.
#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <vector>

#include "common/foundation/regex/regex.h"
#include "service/host/service.h"
#include "sql/formats/schemas.h"

namespace highwater::sql {

struct PersistentQuery;

struct ProcessingLogSettings {
  std::string topic;
  std::string stream;  // empty: none is created
  bool creates_topic = true;
  bool includes_rows = false;
  bool includes_causes = true;  // they may quote records, and one topic has the errors of all users
  std::int32_t partitions = 1;
  std::int32_t replicas = -1;
};

struct ServerSettings {
  kafka::Runtime runtime;  // of all clients and background work
  std::string service_id;
  std::string url;  // at which other servers reach this one
  kafka::Config client;
  kafka::Config streams;      // for every persistent query
  Properties query_defaults;  // those of property_rules() that the file sets
  std::int32_t command_replicas = -1;
  std::size_t cache_bytes = 0;
  std::size_t push_cache_bytes = 0;  // cache_bytes if the file sets it
  std::size_t block_cache_bytes = 0;
  kafka::Milliseconds first_retry{};
  kafka::Milliseconds last_retry{};
  kafka::Milliseconds pull_timeout{};
  std::size_t max_push_queries = 0;
  std::size_t max_pull_queries = 0;
  // With login.
  std::size_t max_push_queries_per_user = 0;
  std::size_t max_pull_queries_per_user = 0;
  std::size_t max_persistent_queries_per_user = 0;
  bool signs_commands = false;  // creates a key if there is none; an existing one is always used
  std::size_t push_state_bytes = 0;
  api::AclOperation command_permission = api::AclOperation::write;  // on the command topic, to change the catalog
  std::vector<Regex> read_only_topics;
  ProcessingLogSettings processing_log;
  RegistryPtr registry;
  // For a persistent query: `registry` with the rights of its owner. Calls may block.
  std::function<RegistryPtr(const PersistentQuery& query)> registry_for;
  std::string connect_url;
  http::ClientOptions connect;

  // Errors are recorded in the context's Settings.
  static ServerSettings read(services::Context& context);

  // Fails if ksql.readonly.topics has the topic.
  SqlResult<void> check_not_read_only(const std::string& topic) const;
  // For INSERT, DELETE and the results of new queries. Also fails for internal topics.
  SqlResult<void> check_writable(const std::string& topic) const;

  // Of all groups and internal topics.
  std::string prefix() const { return "_confluent-ksql-" + service_id; }
  std::string command_topic() const { return prefix() + "_command_topic"; }
  std::string cuts_topic() const { return prefix() + "_cuts"; }
  std::string command_key_topic() const { return prefix() + "_command_key"; }
};

}  // namespace highwater::sql
