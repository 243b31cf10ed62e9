// One request to the registry's API as its handler sees it, and the tables of handlers.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/http/server/accepted_input.h"
#include "registry/operations/registration.h"
#include "registry/server/rights.h"
#include "registry/server/store.h"

namespace highwater::registry {

struct ApiOptions {
  bool can_change_mode = true;
  std::size_t default_search_limit = 1000;  // of GET /schemas
  std::size_t max_search_limit = 1000;
};

struct Page {
  std::size_t offset = 0;
  std::size_t limit = SIZE_MAX;

  bool includes(std::size_t index) const { return index >= offset && index - offset < limit; }
};

struct Call {
  const http::Request& request;
  Store& store;
  const ApiOptions& options;
  Rights rights;
  Freshness freshness = Freshness::unknown;

  // A name from the request, in the context of the path /contexts/{context}/... unless it has its own.
  std::string qualified(std::string_view name) const;
  // The path's subject; without one, the context.
  std::string scope() const { return qualified(request.parameter("subject")); }
  // The same, after following an alias.
  std::string subject() const;
  // The parameter subjectPrefix. Without it, all contexts.
  std::string subject_prefix() const;
  Outcome<int> version() const;
  // From the parameters deleted and deletedOnly.
  Show show() const;
  std::string_view format() const { return request.query("format").value_or(""); }
  bool qualifies_references() const {
    return request.query("referenceFormat") == "qualified" || request.query("reference_format") == "qualified";
  }
  // Also reserves the memory for parsing the schema in it.
  Outcome<Json> body() const;
  Outcome<void> reserve_for_parsing(std::string_view schema) const;
  // For a response with so many bytes of schemas or names. It is held as a document and as text.
  Outcome<void> reserve_result(std::size_t bytes) const;

  // Whether the user may read a subject that refers to one of the versions, directly or through others.
  Outcome<bool> may_read_referrer(std::vector<VersionKey> versions) const;
  // Who may read a schema may read what it refers to. With only that right, "latest" is resolved in the result.
  Outcome<VersionKey> readable(VersionKey key) const;

  // Checks that for each reference of the request.
  Outcome<void> authorize_references(SchemaRequest& schema_request) const;

  Outcome<Page> page() const;
  // The requested page of an array.
  Outcome<Json> paged(Json all) const;
  Outcome<Json> paged(std::span<const std::string> all) const;

  // Adds what the parameter findTags asks for to a described schema.
  Outcome<void> add_found_tags(const Schema& schema, Json& object) const;

  Outcome<Json> write(const Store::Decide& decide) const { return store.write(freshness, decide); }
};

// Writes the context out in the references of a described schema.
void qualify_references(Json& schema, std::string_view context);

struct Operation {
  enum class Reply : std::uint8_t { json, multi_status, text };  // text: the content of the returned string

  std::string_view method;
  std::string_view path;
  Outcome<Json> (*handler)(const Call& call);
  http::Accepts accepts;
  Reply reply = Reply::json;
  // Optional. Tried first, on the event loop; returns null if the handler has to respond.
  Json (*shortcut)(const Call& call) = nullptr;
  bool is_changing_post = false;

  bool is_change() const { return method == "POST" ? is_changing_post : method != "GET"; }
};

std::vector<Operation> schema_operations();
std::vector<Operation> subject_operations();
std::vector<Operation> config_operations();
std::vector<Operation> association_operations();

}  // namespace highwater::registry
