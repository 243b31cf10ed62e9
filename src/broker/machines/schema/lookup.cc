#include "broker/machines/schema/lookup.h"

#include <fmt/core.h>

#include <algorithm>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/machines/schema/record_names.h"
#include "common/foundation/base/try.h"
#include "common/foundation/json/json.h"

namespace highwater::schema {
namespace {

// The contexts in which one GUID is looked up.
constexpr std::size_t guid_contexts_max = 64;

struct Subject {
  std::string context;  // empty: any
  std::string name;     // empty: any

  static Subject parse(std::string_view text) {
    const std::size_t end = text.starts_with(":.") ? text.find(':', 1) : std::string_view::npos;
    if (end == std::string_view::npos) return {".", std::string(text)};
    return {std::string(text.substr(1, end - 1)), std::string(text.substr(end + 1))};
  }
  bool allows_context(std::string_view other) const { return context.empty() || context == other; }
  // For a URL.
  std::string escaped() const {
    std::string text;
    for (const char c : context.size() <= 1 ? name : fmt::format(":{}:{}", context, name)) {
      const bool is_plain = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-' ||
                            c == '.' || c == '_';
      text += is_plain ? std::string(1, c) : fmt::format("%{:02X}", static_cast<unsigned char>(c));
    }
    return text;
  }
  std::string query() const {
    const std::string text = escaped();
    return text.empty() ? "" : "?subject=" + text;
  }
};

// Null if the registry says that there is no such schema or subject.
Result<Json> body_of(const RegistryResponse& response, const std::string& target, Json::Kind expected) {
  Json body = Json::parse(response.body).value_or(Json());
  if (response.status == 200 && body.kind() == expected) return body;
  if (response.status == 404 && body["error_code"].as_int().value_or(0) / 100 == 404) return Json();
  if (response.status == 200) return failure(fmt::format("GET {}: the response is not from a Schema Registry", target));
  return failure(fmt::format("GET {}: HTTP status {}", target, response.status));
}

Result<Json> get_json(const RegistryGet& get, const std::string& target, Json::Kind expected) {
  HW_ASSIGN(const RegistryResponse response, get(target));
  return body_of(response, target, expected);
}

class Lookup {
 public:
  Lookup(const Policy& policy, const records::SchemaUse& use, const RegistryGet& get)
      : policy_(policy), use_(use), get_(get) {}

  Result<bool> run() const {
    if (policy_.of(use_.field) != Strategy::topic_name) return is_in({policy_.context, ""});
    const Subject subject{policy_.context, subject_of(policy_, use_.field, "")};
    HW_ASSIGN(const bool is_found, is_in(subject));
    if (is_found) return true;
    HW_ASSIGN(const std::optional<Subject> alias, alias_of(subject));
    return alias ? is_in(*alias) : false;
  }

 private:
  Result<bool> is_in(const Subject& wanted) const {
    if (use_.id.kind != records::SchemaId::Kind::guid) return has_number(wanted, use_.id.text());
    HW_ASSIGN(const Json ids, get_json(get_, fmt::format("/schemas/guids/{}/ids", use_.id.text()), Json::Kind::array));
    std::size_t tried = 0;
    for (const Json& entry : ids.items()) {
      const std::string& context = entry["context"].text();
      if (!wanted.allows_context(context)) continue;
      if (++tried > guid_contexts_max)
        return failure(fmt::format("schema {} is in more than {} contexts", use_.id.text(), guid_contexts_max));
      HW_ASSIGN(const bool is_found,
                has_number({context, wanted.name}, std::to_string(entry["id"].as_int().value_or(-1))));
      if (is_found) return true;
    }
    return false;
  }

  Result<bool> has_number(const Subject& wanted, const std::string& number) const {
    const std::string path = "/schemas/ids/" + number;
    HW_ASSIGN(const Json subjects, get_json(get_, path + "/subjects" + wanted.query(), Json::Kind::array));
    if (subjects.items().empty()) return false;
    std::vector<std::string> names = {wanted.name};
    if (wanted.name.empty()) {
      HW_ASSIGN(const Json schema, get_json(get_, path + wanted.query(), Json::Kind::object));
      names = record_names(schema["schemaType"].text(), schema["schema"].text());
      for (std::string& name : names) name = subject_of(policy_, use_.field, name);
      std::ranges::sort(names);
    }
    return std::ranges::any_of(subjects.items(), [&](const Json& item) {
      const Subject found = Subject::parse(item.text());
      return wanted.allows_context(found.context) && std::ranges::binary_search(names, found.name);
    });
  }

  Result<std::optional<Subject>> alias_of(const Subject& subject) const {
    const std::string target = "/config/" + subject.escaped();
    HW_ASSIGN(const RegistryResponse response, get_(target));
    if (response.status == 403) return std::nullopt;  // a user may have the right to read schemas, but not settings
    HW_ASSIGN(const Json config, body_of(response, target, Json::Kind::object));
    const std::string& text = config["alias"].text();
    Subject alias = Subject::parse(text);
    if (alias.name.empty()) return std::nullopt;
    if (!text.starts_with(":.")) alias.context = subject.context;
    return alias;
  }

  const Policy& policy_;
  const records::SchemaUse& use_;
  const RegistryGet& get_;
};

}  // namespace

Result<Registration> look_up(const Policy& policy, const records::SchemaUse& use, const RegistryGet& get) {
  if (use.id.kind == records::SchemaId::Kind::number && static_cast<std::int32_t>(use.id.low) < 0)
    return Registration::unregistered;
  HW_ASSIGN(const bool is_found, Lookup(policy, use, get).run());
  return is_found ? Registration::registered : Registration::unregistered;
}

}  // namespace highwater::schema
