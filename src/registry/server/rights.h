// Rights per subject, from the cluster's topic ACLs: see services::topic_of_subject(). Contexts belong to the cluster.
#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "registry/state/error.h"
#include "service/host/user.h"

namespace highwater::registry {

// All but may_read_cached() may block. Do not hold a Store::View meanwhile.
class Rights {
 public:
  explicit Rights(services::UserPtr user) : user_(std::move(user)) {}

  bool are_unlimited() const { return user_->is_anonymous(); }
  // Every user may read the config and mode of a context.
  Outcome<void> to_read(std::string_view scope) const;
  Outcome<void> to_register(std::string_view subject) const;
  Outcome<void> to_delete(std::string_view subject) const;
  Outcome<void> to_configure(std::string_view scope) const;
  Outcome<void> to_import() const;
  // The right that could set the subject's level to NONE anyway.
  Outcome<void> to_skip_check(std::string_view subject) const;

  Outcome<std::vector<std::string>> readable(std::vector<std::string> subjects) const;
  bool may_read_cached(std::string_view subject) const;

 private:
  Outcome<void> require(api::AclOperation operation, std::string_view scope) const;

  services::UserPtr user_;
};

}  // namespace highwater::registry
