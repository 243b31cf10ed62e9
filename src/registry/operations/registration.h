// Registers a schema under a subject, looks it up, and tests it without registering.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "registry/operations/change.h"
#include "registry/operations/parsing.h"
#include "registry/operations/tags.h"

namespace highwater::registry {

struct SchemaRequest {
  std::string subject;
  Schema schema;
  std::optional<Id> id;        // only in the modes IMPORT and FORWARD
  std::optional<int> version;  // in other modes, the next version or -1
  std::optional<Form> form;    // nothing: as the subject's config says
  std::string format;          // of the text in the response
  TagChanges tag_changes;
  bool propagates_tags = false;   // from the latest version
  bool is_changed_table = false;  // see may_follow_table()

  static Outcome<SchemaRequest> read(std::string subject, const Json& body);
};

Outcome<Change> register_schema(const State& state, const SchemaRequest& request);
// Registers that version again, with the tags, metadata and rules that the body of POST .../tags asks for.
Outcome<Change> register_tagged(const State& state, const VersionKey& key, const Json& body);
Outcome<Json> look_up_schema(const State& state, const SchemaRequest& request, Show show);
// The reasons why the schema may not follow that version, or the subject's history.
Outcome<std::vector<std::string>> test_schema(const State& state, const SchemaRequest& request,
                                              std::optional<int> version);

// A version as the API returns it.
Outcome<Json> describe_version(const State& state, std::string_view subject, const NumberedVersion& entry,
                               std::string_view format);

}  // namespace highwater::registry
