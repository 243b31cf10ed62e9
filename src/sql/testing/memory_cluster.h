// The topics and the Schema Registry of one test case.
#pragma once

#include <highwater/streams/test_driver.h>

#include <map>
#include <string>
#include <vector>

#include "sql/engine/environment.h"

namespace highwater::sql {

class MemoryCluster final : public Environment {
 public:
  struct Topic {
    TopicSettings settings;
    std::vector<streams::OutputRecord> written;             // by statements, not the case's inputs
    SourcePtr source;                                       // the first that was defined on it; supplies the formats
    std::map<RecordPart, serde::RegisteredSchema> schemas;  // those that the case gave
  };

  SqlResult<std::optional<TopicSettings>> describe_topic(const std::string& name) override;
  SqlResult<void> create_topic(const std::string& name, const TopicSettings& settings) override;
  // A case's records have no other producer.
  bool places_keys_like_java() const override { return true; }
  RegistryPtr registry() override { return registry_; }

  // `entries` are a case's `topics`, and must outlive this object.
  Result<void> declare(const Json& entries);
  // Creates the topic that a CREATE reads, and registers the declared schemas that it may use. Schemas without a given
  // id are thereby numbered in the order of the statements.
  Result<void> prepare_for(const Statement& statement);

  std::map<std::string, Topic>& topics() { return topics_; }

 private:
  Result<void> register_schemas(const Json& entry, const Statement* user);
  Result<serde::SchemaText> with_references(const std::string& format, const Json& schema, const Json& references);

  std::map<std::string, Topic> topics_;
  std::shared_ptr<serde::MemoryRegistry> registry_ = serde::MemoryRegistry::create();
  std::span<const Json> declared_;
};

// "keySchema" or "valueSchema" for "Schema".
std::string member_of(RecordPart part, const char* suffix);
// A schema may be given as JSON or as a string.
std::string schema_source_text(const Json& schema, serde::Format format);

// Keeps only the text of an error.
template <class T, class E>
Result<T> as_failure(std::expected<T, E> result) {
  if (!result) return failure(result.error().text);
  if constexpr (std::is_void_v<T>) {
    return {};
  } else {
    return std::move(*result);
  }
}

}  // namespace highwater::sql
