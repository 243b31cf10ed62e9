#include "registry/server/request_members.h"

#include <fmt/core.h>

namespace highwater::registry {
namespace {

constexpr const char* metadata = "{tags properties sensitive}";
constexpr const char* tag_changes = "{schemaEntity{entityPath entityType} tags}";

std::string rule_set() {
  return fmt::format("{{migrationRules{0} domainRules{0} encodingRules{0} enableAt}}",
                     "{name doc kind mode type tags params expr onSuccess onFailure disabled}");
}

}  // namespace

// The last five only describe a stored version. Clients and migration scripts send them back with its schema.
std::string schema_members() {
  return fmt::format(
      "schema schemaType references{{name subject version}} metadata{0} ruleSet{1} id version schemaTagsToAdd{2} "
      "schemaTagsToRemove{2} propagateSchemaTags subject guid ts deleted schemaTags",
      metadata, rule_set(), tag_changes);
}

std::string tagging_members() {
  return fmt::format("newVersion tagsToAdd{2} tagsToRemove{2} metadata{0} ruleSet{1} rulesToMerge{1} rulesToRemove",
                     metadata, rule_set(), tag_changes);
}

std::string config_members() {
  return fmt::format(
      "compatibility compatibilityLevel compatibilityPolicy compatibilityGroup alias aliasForDeks normalize "
      "validateFields validateRules validateNewSchemas defaultMetadata{0} overrideMetadata{0} defaultRuleSet{1} "
      "overrideRuleSet{1}",
      metadata, rule_set());
}

std::string resource_members(const std::string& of_item) {
  return fmt::format(
      "resourceName resourceNamespace resourceId resourceType associations{{subject associationType lifecycle frozen "
      "normalize schema{{{}}} {}}}",
      schema_members(), of_item);
}

}  // namespace highwater::registry
