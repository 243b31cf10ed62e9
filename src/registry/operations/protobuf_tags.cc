// The tags of a Protobuf file, which are in the options confluent.message_meta and confluent.field_meta.
#include <google/protobuf/io/tokenizer.h>
#include <google/protobuf/io/zero_copy_stream_impl_lite.h>

#include <algorithm>
#include <string_view>
#include <utility>

#include "registry/operations/tags.h"
#include "serde/protobuf/builtin_files.h"
#include "serde/protobuf/option_text.h"
#include "serde/protobuf/printer.h"
#include "serde/protobuf/syntax.h"

namespace highwater::registry {
namespace {

namespace pb = google::protobuf;
using serde::protobuf::Options;

// The file was tokenized before, so there are none.
class NoErrors final : public pb::io::ErrorCollector {
  void AddError(int /*line*/, int /*column*/, const std::string& /*message*/) override {}
};

// Moves the tags out of the text format of a confluent.Meta, and returns its other fields.
std::string extract_tags(const std::string& meta, Tags& tags) {
  using Tokenizer = pb::io::Tokenizer;
  pb::io::ArrayInputStream input(meta.data(), static_cast<int>(meta.size()));
  NoErrors errors;
  Tokenizer tokens(&input, &errors);
  const auto skip = [&](std::string_view symbol) { return tokens.current().text == symbol && tokens.Next(); };
  std::string rest;
  int depth = 0;
  for (tokens.Next(); tokens.current().type != Tokenizer::TYPE_END;) {
    if (depth > 0 || !skip("tags")) {
      const std::string& text = tokens.current().text;
      if (text == "{" || text == "<") ++depth;
      if (text == "}" || text == ">") --depth;
      rest += text + " ";
      tokens.Next();
      continue;
    }
    skip(":");
    const bool is_list = skip("[");
    while (tokens.current().type == Tokenizer::TYPE_STRING) {
      std::string& tag = tags.emplace_back();
      for (; tokens.current().type == Tokenizer::TYPE_STRING; tokens.Next())
        Tokenizer::ParseStringAppend(tokens.current().text, &tag);
      if (is_list) skip(",");
    }
    if (is_list) skip("]");
    if (!skip(",")) skip(";");
  }
  return rest;
}

class ProtobufWalk {
 public:
  ProtobufWalk(std::string package, const EntityVisitor& visit) : package_(std::move(package)), visit_(visit) {}

  void walk(pb::DescriptorProto& message, const std::string& prefix) {
    if (message.options().map_entry()) return;
    const std::string path = prefix + message.name();
    visit_element(message, EntityType::record, {path});
    for (auto& field : *message.mutable_field()) {
      std::vector<std::string> paths = {path + "." + field.name()};
      if (field.has_oneof_index() && field.oneof_index() < message.oneof_decl_size() &&
          message.oneof_decl(field.oneof_index()).name().size() <= max_path_bytes)
        paths.push_back(path + "." + message.oneof_decl(field.oneof_index()).name() + "." + field.name());
      visit_element(field, EntityType::field, std::move(paths));
    }
    for (auto& nested : *message.mutable_nested_type()) walk(nested, path + ".");
  }

  bool has_added_option() const { return has_added_option_; }

 private:
  // All spellings of the tags are replaced by one list in the option's message.
  template <class Element>
  void visit_element(Element& element, EntityType type, std::vector<std::string> paths) {
    const std::string name = type == EntityType::record ? "confluent.message_meta" : "confluent.field_meta";
    Options others;
    Tags before;
    std::string meta;
    for (const pb::UninterpretedOption& option : element.options().uninterpreted_option()) {
      const bool is_meta = option.name(0).name_part() == name || option.name(0).name_part() == "." + name;
      if (is_meta && option.name_size() == 1) {
        meta += extract_tags(option.aggregate_value(), before);
      } else if (is_meta && option.name(1).name_part() == "tags") {
        before.push_back(option.string_value());
      } else {
        *others.Add() = option;
      }
    }
    if (!package_.empty()) paths.push_back(package_ + "." + paths.front());
    Tags after = before;
    visit_(type, paths, after);
    if (after == before) return;
    for (std::size_t i = 0; i < after.size(); ++i)
      meta += (i == 0 ? "tags: [" : ", ") + serde::protobuf::quote(after[i]) + (i + 1 == after.size() ? "]" : "");
    Options& options = *element.mutable_options()->mutable_uninterpreted_option();
    options.Clear();
    // Before options that set single fields of it, as protoc requires.
    if (!meta.empty()) {
      pb::UninterpretedOption& option = *options.Add();
      option.add_name()->set_name_part(name);
      option.mutable_name(0)->set_is_extension(true);
      option.set_aggregate_value(meta);
      has_added_option_ = true;
    }
    options.MergeFrom(others);
  }

  std::string package_;
  const EntityVisitor& visit_;
  bool has_added_option_ = false;
};

}  // namespace

Outcome<std::string> visit_protobuf_entities(const std::string& text, const EntityVisitor& visit) {
  pb::FileDescriptorProto file;
  if (const auto parsed = serde::protobuf::parse_unlinked(text, file); !parsed)
    return refuse(Code::invalid_schema, parsed.error().text);
  ProtobufWalk walk(file.package(), visit);
  for (auto& message : *file.mutable_message_type()) walk.walk(message, "");
  if (walk.has_added_option() && std::ranges::count(file.dependency(), serde::protobuf::meta_file) == 0)
    file.add_dependency(serde::protobuf::meta_file);
  return serde::protobuf::canonical_text(file);
}

}  // namespace highwater::registry
