// The query parameters and body members that a route accepts. The server refuses all others before the handler runs,
// because a request whose misspelled filter or dry-run flag is ignored does more than its sender asked for.
//
//   {.parameters = "limit permanent:bool tag:list", .members = "name config references{name version}"}
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "common/foundation/base/result.h"
#include "common/http/server/request.h"

namespace highwater::http {

// Names are separated by spaces. The name * stands for every other name.
struct Accepts {
  // A parameter has one value. NAME:list may have several, and NAME:bool is true or false in any letter case.
  std::string parameters;
  // Of a JSON body. NAME{...} lists the members of that object, or of each object in that array; the content of a
  // member without braces is not checked. Empty: the route takes no body. A lone *: the body is data, and need not be
  // JSON. With Body::streamed, the handler checks each document itself.
  std::string members;
  int unknown_member_status = 400;
};

class ParameterRules {
 public:
  ParameterRules() = default;
  explicit ParameterRules(std::string_view declaration);
  Result<void> check(const std::vector<Field>& query) const;

 private:
  enum class Kind : std::uint8_t { single, list, boolean };
  struct Rule {
    std::string name;
    Kind kind = Kind::single;
  };

  std::vector<Rule> rules_;
};

class MemberRules {
 public:
  MemberRules() = default;
  explicit MemberRules(std::string_view declaration);
  // Reads the names in one pass, without building a document. Syntax errors are left to the handler's parser.
  Result<void> check(std::string_view body) const;

 private:
  struct Rule {
    std::string name;
    std::vector<Rule> members;  // empty: not checked
  };

  static std::vector<Rule> parse(std::string_view& declaration);
  static Result<const Rule*> find(const std::vector<const Rule*>& path, std::string_view name);

  Rule root_;
};

}  // namespace highwater::http
