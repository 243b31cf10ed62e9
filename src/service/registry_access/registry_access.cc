#include "service/registry_access/registry_access.h"

#include <fmt/core.h>

#include <algorithm>
#include <functional>
#include <map>
#include <mutex>

#include "common/foundation/base/cache_capacity.h"
#include "common/foundation/base/check.h"
#include "common/foundation/base/try.h"
#include "serde/registry/errors.h"
#include "serde/registry/subject_index.h"
#include "service/host/cluster_user.h"
#include "service/host/subject_topic.h"

namespace highwater::services {

// Remembers the subjects of schemas, so that a query or an insert with a known schema does not wait for the registry.
class SchemaSubjects {
 public:
  explicit SchemaSubjects(std::shared_ptr<serde::SubjectIndex> index) : index_(std::move(index)) {}

  serde::SubjectIndex& index() const { return *index_; }

  std::vector<std::string> find(const std::string& schema) const {
    const std::lock_guard lock(mutex_);
    const auto found = known_.find(schema);
    return found == known_.end() ? std::vector<std::string>() : found->second;
  }

  void store(const std::string& schema, const std::string& subject) {
    const std::lock_guard lock(mutex_);
    if (count_ >= cache_capacity(max_subjects)) {
      known_.clear();
      count_ = 0;
    }
    std::vector<std::string>& subjects = known_[schema];
    if (std::ranges::count(subjects, subject) > 0) return;
    subjects.push_back(subject);
    ++count_;
  }

 private:
  static constexpr std::size_t max_subjects = 10'000;

  std::shared_ptr<serde::SubjectIndex> index_;
  mutable std::mutex mutex_;
  std::map<std::string, std::vector<std::string>> known_;  // only subjects that gave some user the right
  std::size_t count_ = 0;
};

namespace {

using serde::RegisteredSchema;
using serde::SchemaText;
using RegistryPtr = RegistryAccess::RegistryPtr;

std::unexpected<serde::Error> registry_denial(std::string text) {
  return serde::error_of(serde::Error::Kind::denied, std::move(text), serde::registry_code::forbidden);
}

class UserRegistry final : public serde::Registry {
 public:
  UserRegistry(RegistryPtr inner, std::shared_ptr<SchemaSubjects> subjects, UserPtr user)
      : inner_(std::move(inner)), subjects_(std::move(subjects)), user_(std::move(user)) {}

  serde::Result<RegisteredSchema> by_id(std::int32_t id, std::string_view subject) override {
    HW_TRY(require_schema(fmt::format("{}{}{}", id, subject.empty() ? "" : " in ", subject),
                          [&] { return subjects_->index().subjects_of_id(id, subject); }));
    return inner_->by_id(id, subject);
  }

  serde::Result<RegisteredSchema> by_guid(std::string_view guid) override {
    HW_TRY(require_schema(std::string(guid), [&] { return subjects_->index().subjects_of_guid(guid); }));
    return inner_->by_guid(guid);
  }

  serde::Result<RegisteredSchema> by_version(std::string_view subject, int version) override {
    HW_TRY(require_subject(api::AclOperation::describe, subject));
    return inner_->by_version(subject, version);
  }

  serde::Result<RegisteredSchema> lookup(std::string_view subject, const SchemaText& schema) override {
    HW_TRY(require_subject(api::AclOperation::describe, subject));
    return inner_->lookup(subject, schema);
  }

  serde::Result<RegisteredSchema> add(std::string_view subject, const SchemaText& schema) override {
    const auto allowed = require_subject(api::AclOperation::write, subject);
    if (allowed) return inner_->add(subject, schema);
    // Adding a version that exists changes nothing.
    auto existing = lookup(subject, schema);
    if (existing || existing.error().is_retriable()) return existing;
    return std::unexpected(allowed.error());
  }

  serde::Result<std::vector<std::string>> incompatibilities(std::string_view subject,
                                                            const SchemaText& schema) override {
    HW_TRY(require_subject(api::AclOperation::describe, subject));
    return inner_->incompatibilities(subject, schema);
  }

  serde::Result<std::vector<std::string>> subjects() override {
    HW_ASSIGN(const auto all, inner_->subjects());
    return readable(all);
  }

  serde::Result<void> remove_subject(std::string_view subject) override {
    HW_TRY(require_subject(api::AclOperation::remove, subject));
    return inner_->remove_subject(subject);
  }

  void cancel() override { inner_->cancel(); }

 private:
  using Subjects = serde::Result<std::vector<std::string>>;

  serde::Result<SchemaText> text_of(std::string_view subject, int version) override {
    HW_ASSIGN(const RegisteredSchema found, by_version(subject, version));
    return SchemaText{found.schema->format(), found.schema->canonical(), found.references};
  }

  serde::Result<void> require_subject(api::AclOperation operation, std::string_view subject) const {
    HW_ASSIGN(const std::string target, subjects_->index().resolve_alias(subject));
    const Permission permission{operation, api::AclResource::topic, topic_of_subject(target)};
    const Result<bool> allowed = user_->may(permission);
    if (!allowed) return serde::error_of(serde::Error::Kind::unreachable, allowed.error().text);
    if (!*allowed) return registry_denial(denial_message(*user_, permission));
    return {};
  }

  Subjects readable(const std::vector<std::string>& all) const {
    std::vector<std::string> topics;
    topics.reserve(all.size());
    for (const std::string& subject : all) topics.emplace_back(topic_of_subject(subject));
    const auto allowed = user_->may_each(api::AclOperation::describe, api::AclResource::topic, topics);
    if (!allowed) return serde::error_of(serde::Error::Kind::unreachable, allowed.error().text);
    std::vector<std::string> kept;
    for (std::size_t i = 0; i < all.size(); ++i)
      if ((*allowed)[i]) kept.push_back(all[i]);
    return kept;
  }

  serde::Result<void> require_schema(const std::string& schema, const std::function<Subjects()>& fetch) const {
    HW_ASSIGN(std::vector<std::string> own, readable(subjects_->find(schema)));
    if (!own.empty()) return {};
    HW_ASSIGN(const auto current, fetch());
    HW_ASSIGN(own, readable(current));
    if (own.empty())
      return registry_denial(fmt::format("{} needs DESCRIBE on at least one topic whose subject uses schema {}.",
                                         user_->principal(), schema));
    subjects_->store(schema, own.front());
    return {};
  }

  RegistryPtr inner_;
  std::shared_ptr<SchemaSubjects> subjects_;
  UserPtr user_;
};

}  // namespace

RegistryAccess::RegistryAccess(RegistryPtr registry) : registry_(std::move(registry)) {
  if (!registry_) return;
  auto index = std::dynamic_pointer_cast<serde::SubjectIndex>(registry_);
  HW_CHECK(index != nullptr);
  subjects_ = std::make_shared<SchemaSubjects>(std::move(index));
}

RegistryAccess::RegistryPtr RegistryAccess::for_user(const UserPtr& user) const {
  if (!registry_ || user->acts_as_service()) return registry_;
  return std::make_shared<UserRegistry>(registry_, subjects_, user);
}

}  // namespace highwater::services
