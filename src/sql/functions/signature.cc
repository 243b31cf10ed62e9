#include "sql/functions/signature.h"

#include <algorithm>
#include <map>

#include "sql/types/conversion.h"
#include "sql/types/database_type.h"
#include "sql/types/interval_value.h"

namespace highwater::sql {
namespace {

std::string_view element_pattern(std::string_view pattern) {
  const std::size_t start = pattern.find(pattern.starts_with("MAP") ? ',' : '<') + 1;
  return pattern.substr(start, pattern.size() - start - 1);
}

std::string_view key_pattern(std::string_view pattern) { return pattern.substr(4, pattern.find(',') - 4); }

std::optional<Type> concrete_type(std::string_view pattern) {
  if (pattern.ends_with("REGEX") || pattern == "PATTERN" || pattern == "ZONE") return TypeKind::string;
  if (pattern == "INTERVAL") return duration_type();
  if (pattern == "JSON") return json_text_type();
  if (pattern == "JSONB") return jsonb_type();
  if (pattern == "PATH") return Type::array(TypeKind::string);
  if (pattern == "FRACTION") return TypeKind::float64;
  if (pattern == "UNIT") return TypeKind::bigint;
  for (int kind = 0; kind < static_cast<int>(TypeKind::array); ++kind) {
    if (pattern == kind_name(static_cast<TypeKind>(kind)) && pattern != "DECIMAL") return static_cast<TypeKind>(kind);
  }
  return std::nullopt;
}

class TypeVariables {
 public:
  bool unify(std::string_view pattern, const Type& type) {
    if (pattern == "INTERVAL") return is_interval_type(type);
    if (type.is(TypeKind::null) || pattern == "ANY" || (pattern == "PATH" && type.is(TypeKind::string))) return true;
    if (pattern.starts_with("JSON") && (is_uuid(type) || is_enum(type) || is_address(type))) return false;
    if (pattern.starts_with("ARRAY<"))
      return type.is(TypeKind::array) && unify(element_pattern(pattern), type.element());
    if (pattern.starts_with("MAP<")) {
      return type.is(TypeKind::map) && unify(key_pattern(pattern), type.key()) &&
             unify(element_pattern(pattern), type.element());
    }
    if (const auto concrete = concrete_type(pattern)) return can_assign(type, *concrete);
    if ((pattern == "NUMBER" && !type.is_numeric()) || (pattern == "PRIMITIVE" && type.is_nested()) ||
        (pattern == "ORDERING" && !type.is(TypeKind::structure)) ||
        (pattern == "DECIMAL" && !type.is(TypeKind::decimal)) ||
        (pattern == "TEXT" && !type.is(TypeKind::string) && !type.is(TypeKind::bytes))) {
      return false;
    }
    Type& bound = bound_[pattern];
    if (const auto common = common_type(bound, type)) {
      bound = *common;
    } else if (type.is_temporal() && bound.is(TypeKind::string)) {
      bound = type;
    }
    return can_assign(type, bound);
  }

  Type substitute(std::string_view pattern) const {
    if (pattern.starts_with("ARRAY<")) return Type::array(substitute(element_pattern(pattern)));
    if (pattern.starts_with("MAP<"))
      return Type::map(substitute(key_pattern(pattern)), substitute(element_pattern(pattern)));
    if (const auto found = bound_.find(pattern); found != bound_.end()) return found->second;
    return concrete_type(pattern).value_or(pattern == "NUMBER" ? TypeKind::integer : TypeKind::string);
  }

 private:
  std::map<std::string_view, Type> bound_;
};

}  // namespace

std::vector<std::string_view> parameter_patterns(std::string_view signature) {
  std::string_view rest = signature.substr(0, signature.find(')')).substr(signature.find('(') + 1);
  std::vector<std::string_view> patterns;
  while (!rest.empty()) {
    patterns.push_back(rest.substr(0, rest.find(", ")));
    rest.remove_prefix(std::min(rest.size(), patterns.back().size() + 2));
  }
  return patterns;
}

std::optional<SignatureMatch> match_signature(std::string_view signature, std::span<const Argument> arguments) {
  SignatureMatch match;
  const std::vector<std::string_view> patterns = parameter_patterns(signature);
  for (std::size_t i = 0; i < patterns.size(); ++i) {
    const std::string_view pattern = patterns[i];
    if (pattern.ends_with("...")) {
      while (match.parameters.size() + patterns.size() - i <= arguments.size())
        match.parameters.push_back(pattern.substr(0, pattern.size() - 3));
    } else if (!pattern.starts_with('[')) {
      match.parameters.push_back(pattern);
    } else if (i < arguments.size()) {
      match.parameters.push_back(pattern.substr(1, pattern.size() - 2));
    }
  }
  if (match.parameters.size() != arguments.size()) return std::nullopt;
  TypeVariables variables;
  for (std::size_t i = 0; i < arguments.size(); ++i) {
    if (arguments[i].is_unit != (match.parameters[i] == "UNIT") ||
        !variables.unify(match.parameters[i], arguments[i].type))
      return std::nullopt;
  }
  for (std::size_t i = 0; i < arguments.size(); ++i) {
    match.types.push_back(match.parameters[i] == "ANY" || match.parameters[i] == "INTERVAL"
                              ? arguments[i].type
                              : variables.substitute(match.parameters[i]));
  }
  match.result = variables.substitute(result_pattern(signature));
  return match;
}

}  // namespace highwater::sql
