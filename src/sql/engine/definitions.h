// Turns a CREATE or an ALTER into a complete definition: applies defaults, infers columns and checks the topic.
#pragma once

#include <optional>

#include "sql/engine/engine.h"

namespace highwater::sql {

struct Definition {
  Source source;
  std::optional<TopicSettings> new_topic;
};

struct DefinitionContext {
  const Catalog& catalog;
  const Properties& properties;
  Environment& environment;
  Effects effects;
  StateLayout layout;
  bool takes_new_types = false;  // a replacement does not write its times in their earlier form
  bool needs_new_topic = false;  // a view's rows no longer fit the records in its topic
};

// Only reads from the environment.
SqlResult<Definition> define(const Statement& statement, const DefinitionContext& context);

// Registers the schemas, records their ids in the definition, and creates the topic.
SqlResult<void> create_resources(Definition& definition, Environment& environment);

}  // namespace highwater::sql
