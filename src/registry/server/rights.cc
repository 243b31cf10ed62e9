#include "registry/server/rights.h"

#include "registry/state/subject_name.h"
#include "service/host/cluster_user.h"
#include "service/host/subject_topic.h"

namespace highwater::registry {
namespace {

using api::AclOperation;
using api::AclResource;
using services::topic_of_subject;

bool is_context(std::string_view scope) { return SubjectName::parse(scope).name.empty(); }

Outcome<void> with_reason(Outcome<void> allowed, std::string_view reason) {
  if (!allowed && allowed.error().code == Code::forbidden) allowed.error().message.append(" ").append(reason);
  return allowed;
}

}  // namespace

Outcome<void> Rights::require(AclOperation operation, std::string_view scope) const {
  const services::Permission permission =
      is_context(scope) ? services::Permission{operation, AclResource::cluster, {}}
                        : services::Permission{operation, AclResource::topic, topic_of_subject(scope)};
  const auto allowed = user_->may(permission);
  if (!allowed) return refuse(Code::unavailable, allowed.error().text);
  if (!*allowed) return refuse(Code::forbidden, services::denial_message(*user_, permission));
  return {};
}

Outcome<void> Rights::to_read(std::string_view scope) const {
  return is_context(scope) ? Outcome<void>() : require(AclOperation::describe, scope);
}

Outcome<void> Rights::to_register(std::string_view subject) const { return require(AclOperation::write, subject); }

Outcome<void> Rights::to_delete(std::string_view subject) const { return require(AclOperation::remove, subject); }

Outcome<void> Rights::to_configure(std::string_view scope) const { return require(AclOperation::alter_configs, scope); }

Outcome<void> Rights::to_import() const {
  return with_reason(to_configure(global_scope),
                     "An import requires this permission because it can assign any schema id of the context.");
}

Outcome<void> Rights::to_skip_check(std::string_view subject) const {
  return with_reason(to_configure(subject),
                     "A changed table requires this permission because it skips the compatibility check.");
}

Outcome<std::vector<std::string>> Rights::readable(std::vector<std::string> subjects) const {
  if (are_unlimited()) return subjects;
  std::vector<std::string> topics, kept;
  for (const std::string& subject : subjects) topics.emplace_back(topic_of_subject(subject));
  const auto allowed = user_->may_each(AclOperation::describe, AclResource::topic, topics);
  if (!allowed) return refuse(Code::unavailable, allowed.error().text);
  for (std::size_t i = 0; i < subjects.size(); ++i)
    if ((*allowed)[i]) kept.push_back(std::move(subjects[i]));
  return kept;
}

bool Rights::may_read_cached(std::string_view subject) const {
  return user_->may_cached({AclOperation::describe, AclResource::topic, topic_of_subject(subject)}).value_or(false);
}

}  // namespace highwater::registry
