// Finds, creates, changes and deletes associations, by the rules of Confluent's registry.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "registry/operations/change.h"
#include "registry/operations/registration.h"

namespace highwater::registry {

// An empty member matches all.
struct AssociationFilter {
  std::string resource_name = {};
  std::string resource_namespace = {};  // "-" also matches all
  std::string resource_id = {};
  std::string resource_type = {};  // but empty means "topic"
  std::string subject = {};
  std::vector<std::string> types = {};
  std::string lifecycle = {};
};
std::vector<Association> find_associations(const State& state, const AssociationFilter& filter);

enum class IfExists : std::uint8_t { refuse, update };  // an equal association is never refused
enum class Cascade : std::uint8_t { no, yes };          // yes: a strong association takes its subject with it

// One association of a request. What is not given keeps its value or gets the default.
struct AssociationRequest {
  AssociationKey key;
  std::string resource_id;
  std::optional<bool> is_strong, is_frozen;
  std::optional<SchemaRequest> schema;  // to register under the subject first
  IfExists if_exists = IfExists::refuse;

  // `resource` has the members resourceName and so on, and `item` is an element of its list `associations`. The subject
  // is qualified with `context`, and follows an alias.
  static Outcome<AssociationRequest> read(const State& state, const Json& resource, const Json& item,
                                          std::string_view context);
};

// The requests are for one resource. The schemas must be registered before the records are written; those that are not
// yet registered are checked. The response lists the associations.
Outcome<Change> put_associations(const State& state, std::span<const AssociationRequest> requests);
Outcome<Change> delete_associations(const State& state, std::span<const Association> associations, Cascade cascade);

// An element of a response's list `associations`.
Json summarize(const Association& association);
std::unexpected<Error> invalid_association(std::string_view reason);

}  // namespace highwater::registry
