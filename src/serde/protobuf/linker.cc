#include "serde/protobuf/linker.h"

#include <fmt/core.h>
#include <google/protobuf/descriptor.h>
#include <google/protobuf/stubs/logging.h>

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "common/foundation/base/try.h"
#include "serde/protobuf/builtin_files.h"
#include "serde/protobuf/features.h"

namespace highwater::serde::protobuf {
namespace {

class FirstLinkError final : public pb::DescriptorPool::ErrorCollector {
 public:
  void AddError(const std::string& file, const std::string& element, const pb::Message*, ErrorLocation,
                const std::string& message) override {
    // Current releases compare JSON names exactly, and let proto3 use the open enums of editions.
    // Foreign text: libprotobuf gives its errors no code.
    const bool is_outdated = message.starts_with("The JSON camel-case name") || message.contains("not a proto3 enum");
    has_outdated = has_outdated || is_outdated;
    if (text.empty() && !is_outdated) text = element == file ? message : element + ": " + message;
  }
  std::string text;
  bool has_outdated = false;
};

// Confluent's converter sets map_entry on messages with names that libprotobuf does not accept for it.
void unmark_foreign_entries(pb::DescriptorProto& message) {
  std::set<std::string> proper;
  for (const auto& field : message.field())
    if (field.label() == pb::FieldDescriptorProto::LABEL_REPEATED) proper.insert(entry_name_of(field.name()));
  for (auto& nested : *message.mutable_nested_type()) {
    if (!nested.has_options() || proper.contains(nested.name())) continue;
    nested.mutable_options()->clear_map_entry();
    Options& options = *nested.mutable_options()->mutable_uninterpreted_option();
    const auto found = std::find_if(options.begin(), options.end(), [](const pb::UninterpretedOption& option) {
      return option.name_size() == 1 && option.name(0).name_part() == "map_entry";
    });
    if (found != options.end()) options.erase(found);
  }
}

// An option's name is tried in each enclosing scope. protoc stops at the first scope that has the name's first part.
class OptionNames {
 public:
  OptionNames(const pb::FileDescriptorProto& file, const pb::DescriptorPool& pool, std::string_view prefix)
      : pool_(pool), prefix_(prefix) {
    const std::string scope = file.package().empty() ? "" : file.package() + ".";
    for (const auto& extension : file.extension()) own_.insert(scope + extension.name());
    for (const auto& message : file.message_type()) collect(message, scope);
  }

  void qualify(pb::FileDescriptorProto& file) const {
    const std::string scope = file.package().empty() ? "" : file.package() + ".";
    qualify_own(file, scope);
    qualify_members(file, scope);
    for (auto& message : *file.mutable_message_type()) qualify(message, scope);
    for (auto& service : *file.mutable_service()) {
      qualify_own(service, scope);
      for (auto& method : *service.mutable_method()) qualify_own(method, scope);
    }
  }

 private:
  void collect(const pb::DescriptorProto& message, const std::string& outer) {
    const std::string scope = outer + message.name() + ".";
    for (const auto& extension : message.extension()) own_.insert(scope + extension.name());
    for (const auto& nested : message.nested_type()) collect(nested, scope);
  }

  void qualify(pb::DescriptorProto& message, const std::string& outer) const {
    const std::string scope = outer + message.name() + ".";
    qualify_own(message, outer);
    qualify_members(message, scope);
    for (auto& field : *message.mutable_field()) qualify_own(field, scope);
    for (auto& oneof : *message.mutable_oneof_decl()) qualify_own(oneof, scope);
    for (auto& range : *message.mutable_extension_range()) qualify_own(range, outer);
    for (auto& nested : *message.mutable_nested_type()) qualify(nested, scope);
  }

  template <class Parent>
  void qualify_members(Parent& parent, const std::string& scope) const {
    for (auto& field : *parent.mutable_extension()) qualify_own(field, scope);
    for (auto& enumeration : *parent.mutable_enum_type())
      for_each_element(enumeration, [&](auto& element) { qualify_own(element, scope); });
  }

  template <class Element>
  void qualify_own(Element& element, std::string_view scope) const {
    if (!element.has_options()) return;
    for (auto& option : *element.mutable_options()->mutable_uninterpreted_option())
      for (auto& part : *option.mutable_name())
        if (part.is_extension()) part.set_name_part(full_name(part.name_part(), scope));
  }

  // `scope` is empty or ends with a dot.
  std::string full_name(const std::string& name, std::string_view scope) const {
    if (name.starts_with('.')) return std::string(prefix_) + name.substr(1);
    while (true) {
      const std::string full = std::string(scope) + name;
      if (own_.contains(full) || pool_.FindExtensionByName(full) != nullptr) return std::string(prefix_) + full;
      if (scope.empty()) return name;
      scope.remove_suffix(1);
      scope = scope.substr(0, scope.rfind('.') + 1);
    }
  }

  const pb::DescriptorPool& pool_;
  std::string_view prefix_;
  std::set<std::string> own_;
};

class Linker {
 public:
  Linker(std::span<const Dependency> dependencies, pb::DescriptorPool& pool, Origin origin)
      : pool_(pool), origin_(origin) {
    for (const Dependency& dependency : dependencies) texts_[dependency.name] = dependency.text;
  }

  Result<Linked> build(pb::FileDescriptorProto file, const std::string& name) {
    file.set_name(name);
    select_imports(file);
    for_each_element(file, []<class Element>(Element& element) {
      if constexpr (std::is_same_v<Element, pb::DescriptorProto>) unmark_foreign_entries(element);
    });
    open_.push_back(name);
    for (const std::string& import : file.dependency()) HW_TRY(load(import));
    open_.pop_back();
    qualify_options(file, pool_, ".");
    auto linked = build_loaded(file);
    if (!linked && !open_.empty()) {
      std::string& text = linked.error().text;
      text = invalid_schema(fmt::format("in import \"{}\", {}", name, text.substr(text.find(": ") + 2))).error().text;
    }
    return linked;
  }

 private:
  bool is_available(std::string_view name) const {
    return texts_.contains(name) || builtin_files().FindFileByName(std::string(name)) != nullptr;
  }

  // Generated code lacks the files of `import option`, so clients do not register them.
  void select_imports(pb::FileDescriptorProto& file) const {
    for (const std::string_view name : option_imports(file))
      if (is_available(name)) file.add_dependency(std::string(name));
    for (std::string& name : *file.mutable_dependency())
      if (origin_ == Origin::stored && !is_available(name)) name = "google/protobuf/empty.proto";
    complete_imports(file);
  }

  Result<Linked> build_loaded(pb::FileDescriptorProto& file) {
    Linked linked;
    if (edition_of(file) <= Edition::proto3) {
      HW_TRY(build_in(pool_, file, linked));
      if (linked.file != nullptr) return linked;
    }
    lower_syntax(file);
    pb::DescriptorPool drafts(&pool_);
    HW_TRY(build_in(drafts, file, linked));
    HW_TRY(lower_features(file, *linked.file));
    HW_TRY(build_in(pool_, file, linked));
    return linked;
  }

  // Leaves linked.file null for a proto3 file that fails only by outdated rules.
  Result<void> build_in(pb::DescriptorPool& pool, pb::FileDescriptorProto& file, Linked& linked) const {
    // Confluent also finds the types of indirect imports.
    if (origin_ == Origin::stored) pool.InternalDontEnforceDependencies();
    const auto is_foreign = [](const pb::UninterpretedOption& option) {
      return is_custom_option(option) && !is_confluent_option(option);
    };
    while (true) {
      FirstLinkError error;
      linked.file = pool.BuildFileCollectingErrors(file, &error);
      if (linked.file != nullptr || (error.text.empty() && error.has_outdated && file.syntax() == "proto3")) return {};
      if (remove_options(file, is_foreign) == 0 && remove_options(file, is_custom_option) == 0 &&
          (origin_ != Origin::stored || remove_options(file, has_no_effect_on_records) == 0))
        return invalid_schema(error.text);
      linked.has_all_options = false;
    }
  }

  static bool has_no_effect_on_records(const pb::UninterpretedOption& option) {
    const std::string_view name = option.name_size() > 0 ? std::string_view(option.name(0).name_part()) : "";
    return name != "packed" && name != "features" && name != "map_entry" && name != "allow_alias";
  }

  Result<void> load(const std::string& name) {
    if (std::ranges::find(open_, name) != open_.end())
      return invalid_schema(fmt::format("\"{}\" imports itself through \"{}\".", name, open_.back()));
    if (!loaded_.insert(name).second) return {};
    const auto text = texts_.find(name);
    // Clients register copies of the built-in files, often of a later release than libprotobuf can read.
    const bool is_replaceable = text != texts_.end() && name.starts_with("google/type/");
    if (!is_replaceable && builtin_files().FindFileByName(name) != nullptr) return {};
    if (text == texts_.end())
      return invalid_schema(fmt::format("the import \"{}\" is neither built in nor among the references.", name));
    if (open_.size() > max_depth)
      return invalid_schema(fmt::format("imports are nested more than {} levels deep at \"{}\".", max_depth, name));
    pb::FileDescriptorProto file;
    if (auto parsed = parse_unlinked(text->second, file); !parsed) {
      parsed.error().text += fmt::format(" (in import \"{}\")", name);
      return parsed;
    }
    const auto linked = build(std::move(file), name);
    return linked ? Result<void>() : std::unexpected(linked.error());
  }

  pb::DescriptorPool& pool_;
  Origin origin_;
  std::map<std::string_view, std::string_view> texts_;
  std::set<std::string> loaded_;
  std::vector<std::string> open_;
};

}  // namespace

void complete_imports(pb::FileDescriptorProto& file) {
  std::set<std::string> public_imports;
  for (const int index : file.public_dependency())
    if (index >= 0 && index < file.dependency_size()) public_imports.insert(file.dependency(index));
  std::vector<std::string> imports(file.dependency().begin(), file.dependency().end());
  bool uses_meta = false;
  for_each_element(file, [&](const auto& element) {
    const Options& options = element.options().uninterpreted_option();
    uses_meta = uses_meta || std::any_of(options.begin(), options.end(), is_confluent_option);
  });
  if (uses_meta && file.name() != meta_file) imports.emplace_back(meta_file);
  file.clear_dependency();
  file.clear_public_dependency();
  file.clear_weak_dependency();
  std::set<std::string_view> seen;
  for (const std::string& name : imports) {
    if (!seen.insert(name).second) continue;
    if (public_imports.contains(name)) file.add_public_dependency(file.dependency_size());
    file.add_dependency(name);
  }
}

void qualify_options(pb::FileDescriptorProto& file, const pb::DescriptorPool& pool, std::string_view prefix) {
  OptionNames(file, pool, prefix).qualify(file);
}

Result<Linked> link(const pb::FileDescriptorProto& file, std::span<const Dependency> dependencies,
                    pb::DescriptorPool& pool, Origin origin) {
  const pb::LogSilencer silencer;
  return Linker(dependencies, pool, origin).build(file, "default");
}

}  // namespace highwater::serde::protobuf
