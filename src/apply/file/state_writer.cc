#include "apply/file/state_writer.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>

#include "apply/file/acl_words.h"
#include "common/foundation/base/utf8.h"

// yaml-cpp's emitter is not used: its literal blocks change the ends of texts, and it leaves `no` and `1e3` without
// quotes, which other YAML tools then read as another type.
namespace highwater::declared {
namespace {

using kafka::Acl;

bool can_be_plain(std::string_view text) {
  constexpr std::string_view reserved[] = {"null", "true", "false", "yes", "no", "on", "off", "y", "n"};
  std::string lower;
  for (const char character : text) {
    const auto letter = static_cast<unsigned char>(character);
    if (std::isalnum(letter) == 0 && !std::string_view("._-/:@=").contains(static_cast<char>(letter))) return false;
    lower += static_cast<char>(std::tolower(letter));
  }
  return !text.empty() &&
         (std::isalpha(static_cast<unsigned char>(text[0])) != 0 || text[0] == '_' || text[0] == '/') &&
         !text.ends_with(':') && std::ranges::find(reserved, lower) == std::end(reserved);
}

bool is_printable(std::string_view text, std::string_view also) {
  return std::ranges::all_of(text,
                             [&](char letter) { return (letter >= ' ' && letter <= '~') || also.contains(letter); });
}

std::string scalar(std::string_view text) {
  if (can_be_plain(text)) return std::string(text);
  if (is_printable(text, "") && !text.contains('\'')) return fmt::format("'{}'", text);
  std::string quoted = "\"";
  while (!text.empty()) {
    const CodePoint point = first_code_point(text).value_or(CodePoint{0xFFFD, 1});
    if (point.value == '"' || point.value == '\\') quoted += '\\';
    if (point.value == '\n') {
      quoted += "\\n";
    } else if (point.value < ' ' || (point.value > '~' && point.value <= 0xA0) ||
               (point.value >= 0x2000 && point.value <= 0x202F) || point.value == 0xFEFF) {
      quoted += fmt::format("\\u{:04X}", point.value);
    } else {
      append_utf8(quoted, point.value);
    }
    text.remove_prefix(point.bytes);
  }
  return quoted + '"';
}

bool can_be_block(std::string_view text) {
  return text.ends_with('\n') && !text.ends_with("\n\n") && !text.contains(" \n") && text[0] != ' ' &&
         text[0] != '\n' && is_printable(text, "\n");
}

bool is_nested(const Json& value) {
  return value.size() > 0 && (value.is_object() || std::ranges::any_of(value.items(), &Json::is_object));
}

std::string inline_text(const Json& value) {
  if (value.is_string()) return scalar(value.text());
  if (!value.is_array()) return value.dump();
  std::vector<std::string> items;
  for (const Json& item : value.items()) items.push_back(inline_text(item));
  return fmt::format("[{}]", fmt::join(items, ", "));
}

// The line has begun, with a key and its colon or with the dash of an item.
void write(const Json& value, const std::string& indent, bool is_item, std::string& out) {
  if (value.is_string() && can_be_block(value.text())) {
    out += " |\n";
    for (std::string_view rest = value.text(); !rest.empty(); rest.remove_prefix(rest.find('\n') + 1))
      out.append(rest[0] == '\n' ? "" : indent).append(rest.substr(0, rest.find('\n') + 1));
    return;
  }
  if (!is_nested(value)) {
    out.append(" ").append(inline_text(value)).append("\n");
    return;
  }
  std::string start = is_item ? " " : "\n" + indent;
  for (const Json& item : value.items()) {
    out.append(std::exchange(start, indent)).append("-");
    write(item, indent + "  ", true, out);
  }
  for (const auto& [key, member] : value.members()) {
    out.append(std::exchange(start, indent)).append(scalar(key)).append(":");
    write(member, indent + "  ", false, out);
  }
}

Json values_json(const Values& values) {
  Json json = Json::object();
  for (const auto& [key, value] : values) {
    // These need no quotes, because reading gives the same text.
    const bool is_short = value.text.size() < 16 && !value.text.contains('+');
    const Json typed = is_short ? Json::parse(value.text).value_or(Json()) : Json();
    json.add(key, (typed.is_bool() || typed.as_int()) && typed.dump() == value.text ? typed : Json(value.text));
  }
  return json;
}

Json topics_json(const State& state) {
  Json json = Json::object();
  for (const auto& [name, topic] : state.topics) {
    Json& entry = json.add(name, Json::object());
    if (topic.partitions) entry.add("partitions", *topic.partitions);
    if (topic.replicas) entry.add("replicas", *topic.replicas);
    if (!topic.config.empty()) entry.add("config", values_json(topic.config));
  }
  return json;
}

Json groups_json(const State& state) {
  Json json = Json::object();
  for (const auto& [name, group] : state.groups) json.add(name, Json::object({{"config", values_json(group.config)}}));
  return json;
}

Json users_json(const State& state) {
  Json json = Json::object();
  for (const auto& [name, user] : state.users) {
    Json mechanisms = Json::array();
    std::int32_t iterations = 0;
    for (const auto& [mechanism, count] : user.mechanisms) {
      mechanisms.push(mechanism);
      iterations = std::max(iterations, count.value_or(0));
    }
    Json& entry = json.add(name, Json::object({{"password", user.password.text}, {"mechanisms", mechanisms}}));
    const auto has_most = [&](const auto& mechanism) { return mechanism.second == iterations; };
    if (std::ranges::all_of(user.mechanisms, has_most)) entry.add("iterations", iterations);
  }
  return json;
}

Json acls_json(const State& state) {
  Json json = Json::array();
  std::optional<Acl> previous;
  for (const auto& [acl, place] : state.acls) {
    if (previous) previous->operation = acl.operation;
    const char* const permission = acl.permission == Acl::Permission::allow ? "allow" : "deny";
    if (std::exchange(previous, acl) != acl) {
      Json& entry = json.push(Json::object({{"principal", acl.principal}, {permission, Json::array()}}));
      entry.add(word_of(acl.resource), acl.resource == Acl::Resource::cluster ? Json(true) : Json(acl.name));
      if (acl.pattern == Acl::Pattern::prefixed) entry.add("pattern", "prefixed");
      if (acl.host != "*") entry.add("host", acl.host);
    }
    json.items().back().find(permission)->push(word_of(acl.operation));
  }
  return json;
}

Json quotas_json(const State& state) {
  Json json = Json::array();
  for (const auto& [entity, quota] : state.quotas) {
    Json& entry = json.push(Json::object());
    for (const auto& [type, name] : entity) entry.add(type, name.value_or(std::string(default_entity)));
    for (const auto& [key, limit] : quota.limits) entry.add(key, Json::number(fmt::format("{}", limit)));
  }
  return json;
}

Json schemas_json(const State& state) {
  Json json = Json::object();
  for (const auto& [name, subject] : state.subjects) {
    Json& entry = json.add(name, Json::object());
    if (subject.config.members.size() > 0) entry.add("config", subject.config.members);
    Json& versions = entry.add("versions", Json::array());
    for (const SchemaVersion& version : subject.versions) {
      Json& item = versions.push(Json::object({{"type", version.type}, {"schema", version.text}}));
      Json references = Json::array();
      for (const SchemaReference& reference : version.references)
        references.push(
            Json::object({{"name", reference.name}, {"subject", reference.subject}, {"version", reference.version}}));
      if (references.size() > 0) item.add("references", references);
      if (!version.metadata.is_null()) item.add("metadata", version.metadata);
      if (!version.rule_set.is_null()) item.add("ruleSet", version.rule_set);
    }
  }
  return json;
}

Json connectors_json(const State& state) {
  Json json = Json::object();
  for (const auto& [name, connector] : state.connectors) {
    Json& entry = json.add(name, Json::object());
    if (connector.state) entry.add("state", *connector.state);
    if (!connector.owner.empty()) entry.add("owner", connector.owner);
    if (!connector.cluster.empty()) entry.add("cluster", connector.cluster);
    entry.add("config", values_json(connector.config));
  }
  return json;
}

Json sql_json(const State& state) {
  Json json = Json::array();
  for (const Script& script : state.sql) {
    Json& entry = json.push(Json::object({{"statements", script.text}}));
    if (!script.owner.empty()) entry.add("owner", script.owner);
  }
  return json;
}

}  // namespace

std::string to_yaml(const State& state) {
  std::string out;
  const auto add = [&](const std::string& section, const Json& value) {
    if (!state.sections.contains(section)) return;
    out.append(out.empty() ? "" : "\n").append(section).append(":");
    write(value, "  ", false, out);
  };
  Json scope = Json::array();
  for (const std::string& entry : state.scope.entries()) scope.push(entry);
  if (state.scope.is_given()) out = fmt::format("scope: {}\n", inline_text(scope));
  add("settings", values_json(state.settings));
  add("topics", topics_json(state));
  add("groups", groups_json(state));
  add("users", users_json(state));
  add("acls", acls_json(state));
  add("quotas", quotas_json(state));
  add("registry", state.registry.members);
  add("schemas", schemas_json(state));
  add("connectors", connectors_json(state));
  add("sql", sql_json(state));
  return out;
}

}  // namespace highwater::declared
