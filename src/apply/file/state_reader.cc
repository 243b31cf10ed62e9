#include "apply/file/state_reader.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <set>
#include <system_error>

#include "apply/file/acl_words.h"
#include "common/foundation/base/try.h"

namespace highwater::declared {
namespace {

namespace fs = std::filesystem;

constexpr std::size_t max_files = 100'000;

bool has_extension(const fs::path& path, std::string_view extension) {
  return is_same_word(path.extension().string(), extension);
}

Result<std::vector<std::string>> files_of(const std::string& path) {
  std::error_code error;
  if (!fs::is_directory(path, error)) return std::vector{path};
  std::vector<std::string> files;
  for (fs::recursive_directory_iterator entry(path, fs::directory_options::follow_directory_symlink, error);
       !error && entry != fs::end(entry); entry.increment(error)) {
    const fs::path& found = entry->path();
    // Such as .git, and the ..data folders of a mounted ConfigMap.
    if (found.filename().string().starts_with('.')) {
      entry.disable_recursion_pending();
    } else if (has_extension(found, ".yaml") || has_extension(found, ".yml") || has_extension(found, ".json") ||
               has_extension(found, ".sql")) {
      files.push_back(found);
    }
    if (files.size() > max_files) return failure(path + " has more than 100,000 files");
  }
  if (error) return failure(fmt::format("Cannot read {}: {}", path, error.message()));
  std::ranges::sort(files);
  return files;
}

Result<std::vector<Node>> read_documents(const std::string& file) {
  HW_ASSIGN(const std::string text, read_text_file(file));
  return parse_yaml(text, file == "-" ? "standard input" : file);
}

// So that two paths of one file are equal.
std::string identity_of(const std::string& path) {
  std::error_code error;
  const fs::path canonical = path == "-" ? fs::path(path) : fs::weakly_canonical(path, error);
  return error ? path : canonical.string();
}

bool is_resource(const Node& document) { return document.has("kind") || document.has("apiVersion"); }

// A directory may also hold schemas, and the JSON of other tools.
bool is_declaration(const Node& document) {
  if (document.kind == Node::Kind::list) return std::ranges::any_of(document.children, is_resource);
  return is_resource(document) ||
         std::ranges::any_of(NodeReader::Words{"scope", "settings", "topics", "minimum-replicas", "groups", "users",
                                               "acls", "quotas", "registry", "schemas", "connectors", "sql"},
                             [&](std::string_view key) { return document.has(key); }) ||
         (document.has("owner") && document.children.size() == 1);
}

class FileSetReader {
 public:
  explicit FileSetReader(Findings& findings) : findings_(findings), reader_(findings) {}

  State read(std::span<const std::string> paths) {
    std::vector<std::string> found_json;
    std::vector<std::string> found_sql;
    for (const std::string& path : paths) {
      const auto files = files_of(path);
      if (!files) findings_.error("", files.error().text);
      for (const std::string& file : files.value_or(std::vector<std::string>())) {
        if (file != path && has_extension(file, ".json")) {
          found_json.push_back(file);
        } else if (file != path && has_extension(file, ".sql")) {
          found_sql.push_back(file);
        } else {
          read_file(file, false);
        }
      }
    }
    // Last, when it is known which of them are schemas.
    for (const std::string& file : state_.included_files) seen_.insert(identity_of(file));
    for (const std::string& file : found_json) read_file(file, true);
    for (const std::string& file : state_.included_files) seen_.insert(identity_of(file));
    for (const std::string& file : found_sql)
      if (seen_.insert(identity_of(file)).second)
        findings_.note(file, "this SQL file is skipped. To apply it, list it in a YAML file as sql: [{file: NAME}]");
    std::vector<std::string> kinds;
    for (const auto& [kind, count] : context_.skipped_kinds) kinds.push_back(fmt::format("{} ({})", kind, count));
    if (!kinds.empty())
      findings_.note("", fmt::format("resources of these kinds are skipped: {}", fmt::join(kinds, ", ")));
    // Such as the empty output of a failed `helm template`, beside a file with the scope.
    if (state_.sections.empty() && !state_.has_strimzi_resources && findings_.errors.empty())
      findings_.error("", fmt::format("{} declares nothing", fmt::join(paths, " with ")));
    return std::move(state_);
  }

 private:
  void read_file(const std::string& file, bool may_be_other) {
    if (!seen_.insert(identity_of(file)).second) return;
    const auto documents = read_documents(file);
    if (!documents) return findings_.error("", documents.error().text);
    if (file == "-" && documents->empty()) return findings_.error("", "standard input declares nothing");
    for (const Node& document : *documents) {
      if (may_be_other && !is_declaration(document)) {
        reader_.note(document,
                     "this document is skipped, because it has neither a 'kind' nor a section such as 'topics'");
      } else if (is_resource(document)) {
        read_kubernetes_document(reader_, document, context_, state_);
      } else {
        read_own_document(reader_, document, fs::path(file).parent_path(), state_);
      }
    }
  }

  Findings& findings_;
  NodeReader reader_;
  ResourceContext context_;
  State state_;
  std::set<std::string> seen_;
};

std::string acl_refusal(const Scope& scope, const kafka::Acl& acl) {
  const std::string object = "the ACL " + text_of(acl);
  const bool allows = acl.permission == kafka::Acl::Permission::allow;
  if (is_shared_resource(acl))
    return scope.refusal(object,
                         scope.covers_principal(acl.principal) ? cluster_entry : std::string_view(acl.principal));
  const std::string text = fmt::format("{} is outside the scope ({}): move it to the set of files that manages that {}",
                                       object, fmt::join(scope.entries(), ", "), word_of(acl.resource));
  return allows ? fmt::format(
                      "{}. You can instead add {} to the scope of these files. Do not do so if another set of files "
                      "manages the ACL's resource and is applied with --prune acls, because applying that set would "
                      "remove this ACL",
                      text, acl.principal)
                : text;
}

}  // namespace

void check_scope(const State& state, Findings& findings) {
  const Scope& scope = state.scope;
  const auto check_each = [&](const auto& objects, std::string_view kind, auto covers) {
    for (const auto& [name, object] : objects)
      if (!(scope.*covers)(name)) findings.error(object.place, scope.refusal(fmt::format("{} {}", kind, name), name));
  };
  check_each(state.topics, "topic", &Scope::covers_name);
  check_each(state.groups, "group", &Scope::covers_name);
  check_each(state.users, "user", &Scope::covers_user);
  check_each(state.subjects, "subject", &Scope::covers_subject);
  check_each(state.connectors, "connector", &Scope::covers_name);
  for (const auto& [principal, place] : state.kafka_principals)
    if (!principal.starts_with("User:CN=") && !state.users.contains(principal.substr(principal.find(':') + 1)) &&
        !scope.covers_principal(principal) && !scope.covers_user("CN=" + principal.substr(principal.find(':') + 1)))
      findings.error(place, scope.refusal("this user", principal.substr(principal.find(':') + 1)));
  Place previous;
  for (const auto& [acl, place] : state.acls)
    if (!scope.covers(acl) && std::exchange(previous, place) != place) findings.error(place, acl_refusal(scope, acl));
  for (const auto& [entity, quota] : state.quotas)
    if (!scope.covers(entity))
      findings.error(quota.place, scope.refusal("this quota", "its user or client, or <cluster>,"));
  if (scope.covers_cluster()) return;
  if (state.sections.contains("settings"))
    findings.error(state.settings.empty() ? "" : state.settings.begin()->second.place,
                   scope.refusal("the section 'settings'", cluster_entry));
  if (state.sections.contains("registry"))
    findings.error(state.registry.place, scope.refusal("the section 'registry'", cluster_entry));
}

State read_state(std::span<const std::string> paths, const Scope& limit, Findings& findings) {
  State state = FileSetReader(findings).read(paths);
  for (const std::string& entry : state.scope.entries())
    if (!limit.includes(entry))
      findings.error("",
                     fmt::format("the 'scope' section of the files lists {}, which --scope does not include", entry));
  if (!state.scope.is_given()) state.scope = limit;
  // Such files have no way to say that the last resource of a kind is gone.
  if (state.has_strimzi_resources && state.scope.is_given())
    for (const std::string_view section : strimzi_sections) state.sections.emplace(section);
  check_scope(state, findings);
  return state;
}

}  // namespace highwater::declared
