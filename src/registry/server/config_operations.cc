// /config, /mode and /contexts.
#include <algorithm>
#include <iterator>
#include <set>

#include "common/foundation/base/try.h"
#include "registry/operations/configuration.h"
#include "registry/operations/deletion.h"
#include "registry/server/call.h"
#include "registry/server/request_members.h"

namespace highwater::registry {
namespace {

// Flag is an enum with the values no and yes.
template <class Flag>
Flag flag_of(const Call& call, std::string_view name) {
  return call.request.query_flag(name) ? Flag::yes : Flag::no;
}

Inherit inherit_of(const Call& call) {
  return call.request.parameter("subject").empty() ? Inherit::yes : flag_of<Inherit>(call, "defaultToGlobal");
}

Outcome<void> check_mode_change(const Call& call) {
  if (!call.options.can_change_mode) return refuse(Code::not_permitted, "Mode changes are not allowed");
  return call.rights.to_configure(call.scope());
}

Outcome<Json> show_config(const Call& call) {
  if (const auto allowed = call.rights.to_read(call.scope()); !allowed) return std::unexpected(allowed.error());
  return get_config(*call.store.view(), call.scope(), inherit_of(call));
}

Outcome<Json> put_config(const Call& call) {
  if (const auto allowed = call.rights.to_configure(call.scope()); !allowed) return std::unexpected(allowed.error());
  auto body = call.body();
  if (!body) return body;
  // Services follow an alias with their own credentials, so it must not lead them to the subject of someone else.
  if (const std::string& alias = (*body)["alias"].text(); !alias.empty())
    if (const auto allowed = call.rights.to_configure(qualify(alias, context_of(call.scope()))); !allowed)
      return std::unexpected(allowed.error());
  return call.write([&](const State& state) { return update_config(state, call.scope(), *body); });
}

Outcome<Json> remove_config(const Call& call) {
  if (const auto allowed = call.rights.to_configure(call.scope()); !allowed) return std::unexpected(allowed.error());
  return call.write([&](const State& state) { return delete_config(state, call.scope()); });
}

Outcome<Json> show_mode(const Call& call) {
  if (const auto allowed = call.rights.to_read(call.scope()); !allowed) return std::unexpected(allowed.error());
  return get_mode(*call.store.view(), call.scope(), inherit_of(call));
}

Outcome<Json> put_mode(const Call& call) {
  if (const auto allowed = check_mode_change(call); !allowed) return std::unexpected(allowed.error());
  auto body = call.body();
  if (!body) return body;
  const std::string& mode = (*body)["mode"].text();
  if (http::equals_ignoring_case(mode, "IMPORT") || http::equals_ignoring_case(mode, "FORWARD"))
    if (const auto allowed = call.rights.to_import(); !allowed) return std::unexpected(allowed.error());
  const auto force = flag_of<Force>(call, "force");
  return call.write([&](const State& state) { return update_mode(state, call.scope(), *body, force); });
}

Outcome<Json> remove_mode(const Call& call) {
  if (const auto allowed = check_mode_change(call); !allowed) return std::unexpected(allowed.error());
  const auto recursive = flag_of<Recursive>(call, "recursive");
  return call.write([&](const State& state) { return delete_mode(state, call.scope(), recursive); });
}

Outcome<Json> list_contexts(const Call& call) {
  auto names = call.store.view()->contexts();
  const std::string prefix = context_named(call.request.query("contextPrefix").value_or(""));
  std::erase_if(names, [&](const std::string& name) { return !name.starts_with(prefix); });
  if (call.rights.are_unlimited() || call.rights.to_configure(global_scope)) return call.paged(names);
  // A context is shown with one of its subjects, or to a user whose ACL covers all of it.
  auto subjects = call.store.view()->subjects_with_prefix(":*:", Show::all);
  for (const std::string& name : names) subjects.push_back(SubjectName{name, ""}.qualified());
  const auto readable = call.rights.readable(std::move(subjects));
  if (!readable) return std::unexpected(readable.error());
  std::set<std::string_view> visible{default_context};
  for (const std::string& subject : *readable) visible.insert(context_of(subject));
  std::erase_if(names, [&](const std::string& name) { return !visible.contains(name); });
  return call.paged(names);
}

template <class Value>
std::vector<std::string> subjects_among(const State& state, const ByName<Value>& scopes) {
  std::vector<std::string> subjects;
  for (const auto& [scope, value] : scopes)
    if (!state.versions(scope).empty()) subjects.push_back(scope);
  return subjects;
}

// Confluent's API can only be asked for each subject.
Outcome<Json> list_configured_subjects(const Call& call) {
  // A missing subject says as much as a 404, so it must not come from an outdated state.
  if (call.freshness == Freshness::unknown) HW_TRY(call.store.catch_up());
  std::vector<std::string> subjects;
  {
    const auto state = call.store.view();
    subjects = subjects_among(*state, state->configs());
    std::ranges::copy(subjects_among(*state, state->modes()), std::back_inserter(subjects));
  }
  std::ranges::sort(subjects);
  subjects.erase(std::ranges::unique(subjects).begin(), subjects.end());
  const auto readable = call.rights.readable(std::move(subjects));
  if (!readable) return std::unexpected(readable.error());
  return call.paged(*readable);
}

Outcome<Json> remove_context(const Call& call) {
  if (const auto allowed = call.rights.to_configure(call.scope()); !allowed) return std::unexpected(allowed.error());
  const std::string context = context_named(call.request.parameter("context"));
  return call.write([&](const State& state) { return delete_context(state, context); });
}

}  // namespace

std::vector<Operation> config_operations() {
  const http::Accepts inherits{"defaultToGlobal:bool"}, config{.members = config_members()}, mode{"force:bool", "mode"},
      recursive{"recursive:bool"};
  return {
      {"GET", "/config", show_config, inherits},
      {"PUT", "/config", put_config, config},
      {"DELETE", "/config", remove_config},
      {"GET", "/config/{subject}", show_config, inherits},
      {"PUT", "/config/{subject}", put_config, config},
      {"DELETE", "/config/{subject}", remove_config},
      {"GET", "/mode", show_mode, inherits},
      {"PUT", "/mode", put_mode, mode},
      {"DELETE", "/mode", remove_mode, recursive},
      {"GET", "/mode/{subject}", show_mode, inherits},
      {"PUT", "/mode/{subject}", put_mode, mode},
      {"DELETE", "/mode/{subject}", remove_mode, recursive},
      {"GET", "/highwater/configured-subjects", list_configured_subjects},
      {"GET", "/contexts", list_contexts, {"contextPrefix offset limit"}},
      {"DELETE", "/contexts/{context}", remove_context},
  };
}

}  // namespace highwater::registry
