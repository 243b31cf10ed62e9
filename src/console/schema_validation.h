// Whether a broker that validates schema ids would take a record. See docs/services/schema-validation.md.
#pragma once

#include <set>
#include <string>
#include <utility>

#include "console/registries.h"
#include "console/topic_rules.h"
#include "toolkit/records/record_text.h"

namespace highwater::console {

// Asks the registry once for each id, as the caller. The arguments outlive it.
class SchemaValidation {
 public:
  SchemaValidation(Registries& registries, const Call& call, const TopicRules& rules)
      : registries_(&registries), call_(&call), rules_(&rules) {}

  kafka::Result<void> check(const kafka::Received& record);

 private:
  kafka::Result<void> check_part(const kafka::Received& record, serde::RecordPart part, const std::string& strategy);
  // `identifier` is an id or a GUID as a record has it. An empty subject stands for any.
  Result<bool> is_registered(std::string_view identifier, const std::string& subject) const;
  Result<Json> find(const std::string& target) const;

  Registries* registries_;
  const Call* call_;
  const TopicRules* rules_;
  std::set<std::pair<serde::RecordPart, std::string>> accepted_;
};

}  // namespace highwater::console
