// For tests: a State that applies the records of each change at once.
#pragma once

#include <doctest/doctest.h>

#include <string>
#include <string_view>
#include <vector>

#include "registry/operations/registration.h"

namespace highwater::registry {

// JSON with single quotes.
inline Json json(std::string text) {
  for (char& letter : text) letter = letter == '\'' ? '"' : letter;
  return Json::parse(text).value();
}

inline Json schema_body(std::string_view type, std::string_view text) {
  return Json::object(
      {{"schemaType", type}, {"schema", type == "PROTOBUF" ? std::string(text) : json(std::string(text)).dump()}});
}

template <class T>
int code_of(const Outcome<T>& outcome) {
  return outcome ? 0 : static_cast<int>(outcome.error().code);
}

struct TestRegistry {
  State state{{.compatibility = "NONE"}};
  std::vector<Record> log = {};

  Outcome<Json> commit(const Outcome<Change>& change) {
    if (!change) return std::unexpected(change.error());
    for (const Record& record : change->records) {
      REQUIRE(state.apply(record.key, record.value, 0));
      log.push_back(record);
    }
    return change->response;
  }

  Outcome<Json> add(const std::string& subject, const Json& body) {
    return commit(register_schema(state, SchemaRequest::read(subject, body).value()));
  }

  Outcome<Json> look_up(const std::string& subject, const Json& body) const {
    return look_up_schema(state, SchemaRequest::read(subject, body).value(), Show::live);
  }

  // As another registry would have written it.
  bool load(const VersionKey& key, Id id, Json value) {
    value.set("id", id);
    log.push_back({schema_key(key), value.dump()});
    return state.apply(log.back().key, log.back().value, 0).has_value();
  }
};

}  // namespace highwater::registry
