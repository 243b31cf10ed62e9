#include "connect/connectors/web/elasticsearch/documents.h"

#include <fmt/core.h>
#include <highwater/serde/codec.h>

#include <algorithm>

#include "common/foundation/base/utf8.h"
#include "common/foundation/base/whole_number.h"
#include "common/http/message.h"
#include "connect/api/change_headers.h"
#include "connect/api/lists.h"
#include "connect/connectors/web/elasticsearch/document_ids.h"

namespace highwater::connect::elasticsearch {
namespace {

constexpr std::size_t max_index_bytes = 255;
constexpr std::string_view upsert_start = R"({"doc_as_upsert":true,"doc":)";
// A truncate event tells a document that was written again by its version, which an equal one would keep.
constexpr std::string_view forced_upsert_start = R"({"doc_as_upsert":true,"detect_noop":false,"doc":)";

void append_document(std::string& out, const Value& value, const Schema& schema, const DocumentOptions& options,
                     const FieldForm& form) {
  if (append_converted(out, value, schema, form.kind)) return;
  if (!schema || value.type() != schema.type() || !serde::is_container(value.type()))
    return serde::append_json(out, value, schema);
  const bool is_object = value.type() == Type::map ? map_is_object(schema, options) : value.type() == Type::structure;
  out += is_object ? '{' : '[';
  for (std::size_t i = 0; i < value.size(); ++i) {
    if (i > 0) out += ',';
    if (value.type() == Type::array) {
      append_document(out, value[i], schema.element(), options, form);
    } else if (value.type() == Type::structure) {
      append_json_string(out, schema.fields()[i].name);
      append_document(out += ':', value[i], schema.fields()[i].schema, options, form.member(i));
    } else if (is_object) {
      append_json_string(out, value.key(i).as_string());
      append_document(out += ':', value.value(i), schema.value(), options, {});
    } else {
      append_document(out += R"({"key":)", value.key(i), schema.key(), options, form.member(0));
      append_document(out += R"(,"value":)", value.value(i), schema.value(), options, form.member(1));
      out += '}';
    }
  }
  out += is_object ? '}' : ']';
}

Result<std::int64_t> version_of(const Record& record, const std::string& header_name) {
  if (header_name.empty()) return record.origin->offset;
  std::optional<std::int64_t> number;
  for (const Header& header : record.headers) {
    if (header.key != header_name) continue;
    const Value& value = header.value.value;
    number = serde::is_integer(value.type()) ? value.as_int() : whole_number<std::int64_t>(value.as_string());
  }
  if (!number || *number < 0) return failure(fmt::format("the header {} has no version number", header_name));
  return *number;
}

void set_document(Action& action, const Json& document) {
  action.lines.resize(action.lines.find('\n') + 1);
  action.lines += action.upsert_start;
  document.dump_to(action.lines);
  action.lines += action.is_versioned ? "\n" : "}\n";
}

}  // namespace

void unwrap_event(Record& record, const DocumentOptions& options) {
  if (!options.is_copy || record.value.value.is_null() || !options.uses_keys_of(record.topic) ||
      !cdc::is_envelope(record.value))
    return;
  auto event = cdc::read_envelope(record.value, cdc::Key::same);
  if (!event || event->operation == cdc::Operation::truncate) return;
  if (std::ranges::count(record.headers, source_block_header, &Header::key) == 0)
    record.headers.push_back({std::string(source_block_header), cdc::member_named(record.value, "source")});
  record.value = event->operation == cdc::Operation::remove ? TypedValue() : std::move(event->row);
}

bool map_is_object(const Schema& schema, const DocumentOptions& options) {
  return !schema || (options.compacts_maps && schema.key().type() == Type::string);
}

Result<std::string> index_name(std::string_view topic) {
  std::string name = http::to_lower(topic.substr(0, max_index_bytes));
  if (name.starts_with('-') || name.starts_with('_')) name.erase(0, 1);
  if (name == ".") return "dot";
  if (name == "..") return "dotdot";
  if (name.empty() || name.find_first_of("\\/*?\"<>| ,#:") != std::string::npos || name.find_first_of("-_+") == 0)
    return failure(fmt::format("the topic {} cannot be the name of an index", printable(topic)));
  return name;
}

Result<std::string> index_of(const Record& record, const DocumentOptions& options) {
  return index_name(value_or_default(options.indexes, record.topic, record.topic));
}

Result<IndexMap> parse_index_map(const std::vector<std::string>& entries) {
  IndexMap indexes;
  for (const std::string& entry : entries) {
    const auto parts = http::split_list(entry, ':');
    if (parts.size() != 2 || !index_name(parts[1]) || !indexes.emplace(parts[0], parts[1]).second)
      return failure("expected TOPIC:INDEX with a valid index name, once for each topic");
  }
  return indexes;
}

Result<Action> make_action(const Record& record, const DocumentOptions& options, const FieldForm& forms) {
  const Value& value = record.value.value;
  if (!value.is_null() && value.type() != Type::structure && value.type() != Type::map) {
    return failure(fmt::format("a value of type {} cannot be a document; for JSON, use JsonConverter",
                               serde::type_name(value.type())));
  }
  HW_ASSIGN(auto index, index_of(record, options));
  Action action{.record = &record, .index = std::move(index)};
  const bool uses_key = value.is_null() || options.uses_keys_of(record.topic);
  if (uses_key) {
    HW_ASSIGN(action.id, id_of_key(record.key));
  } else if (!options.generates_ids || options.upserts) {
    action.id = fmt::format("{}+{}+{}", record.origin->topic, record.origin->partition, record.origin->offset);
  }

  const bool is_update = options.upserts && !value.is_null();
  std::string& out = action.lines;
  out = value.is_null() ? R"({"delete":)" : is_update ? R"({"update":)" : R"({"index":)";
  append_json_string(out += R"({"_index":)", action.index);
  if (!action.id.empty()) append_json_string(out += R"(,"_id":)", action.id);
  action.is_versioned = uses_key && !options.upserts;  // the update API has no external versions
  if (action.is_versioned) {
    HW_ASSIGN(const auto number, version_of(record, options.version_header));
    out += fmt::format(R"(,"version_type":"external","version":{})", number);
  }
  out += "}}\n";
  if (value.is_null()) return action;
  if (is_update) action.upsert_start = options.truncates ? forced_upsert_start : upsert_start;
  out += action.upsert_start;
  append_document(out, value, record.value.schema, options, forms);
  out += is_update ? "}\n" : "\n";
  return action;
}

// These are for actions whose id is a key, of which only upserts have no version.
Json document_of(const Action& action) {
  Json body = Json::parse(std::string_view(action.lines).substr(action.lines.find('\n') + 1)).value_or(Json());
  if (action.is_versioned) return body;
  return body["doc"];
}

void fill_unavailable(Action& action, const Json& former) {
  Json document = document_of(action);
  const auto filled = std::erase_if(action.unavailable, [&](const std::string& name) {
    Json* own = document.find(name);
    // Where the source had a long value, null is not the one.
    if (own == nullptr ||
        (action.marks_delete ? !former.contains(name) : former[name].is_null() || former[name] == *own))
      return false;
    *own = former[name];
    return true;
  });
  if (filled > 0) set_document(action, document);
}

void omit_unavailable(Action& action) {
  Json document = document_of(action);
  for (const std::string& name : action.unavailable) document.erase(name);
  if (document.is_object()) set_document(action, document);
}

const Json& item_in(const Json& element) {
  return element.members().empty() ? element : element.members().front().value;
}

namespace {

// Of a 400: it is the cluster or the index that refuses, as it would any document or any new field.
bool blames_index(const Json& error) {
  constexpr std::string_view types[] = {"validation_exception", "index_creation_exception", "illegal_state_exception",
                                        "invalid_index_name_exception", "routing_missing_exception"};
  constexpr std::string_view beginnings[] = {"no write index is defined", "pipeline with id", "Limit of total fields",
                                             "only write ops with an op_type of create",
                                             "Validation Failed: 1: this action would add"};
  for (const Json* cause = &error; cause->is_object(); cause = &(*cause)["caused_by"]) {
    const auto begins_reason = [&](std::string_view words) { return (*cause)["reason"].text().starts_with(words); };
    if (std::ranges::count(types, (*cause)["type"].text()) > 0 || std::ranges::any_of(beginnings, begins_reason))
      return true;
  }
  return false;
}

}  // namespace

Outcome outcome_of(const Action& action, const Json& item) {
  const std::int64_t status = item["status"].as_int().value_or(0);
  const std::string& type = item["error"]["type"].text();
  if (!item.contains("error")) return status == 0 ? Outcome::fail : Outcome::done;  // also a delete that found nothing
  if (status == 409) return action.is_versioned ? Outcome::done : Outcome::retry;
  if (status == 404 && action.record->value.value.is_null()) return Outcome::done;
  if (status == 429 || status >= 500 || type == "cluster_block_exception" || type == "index_closed_exception")
    return Outcome::retry;
  return status == 400 && !blames_index(item["error"]) ? Outcome::reject : Outcome::fail;
}

}  // namespace highwater::connect::elasticsearch
