#include "connect/connectors/web/elasticsearch/index_fields.h"

#include <algorithm>
#include <utility>

#include "common/foundation/base/try.h"
#include "common/http/url.h"
#include "connect/connectors/web/elasticsearch/mappings.h"
#include "serde/cdc/event.h"

namespace highwater::connect::elasticsearch {
namespace {

constexpr int sampled_documents = 10;
constexpr int max_mapping_attempts = 3;

bool counts_days(const Schema& schema) {
  const auto time = cdc::time_type_of(schema);
  return schema.type() == Type::date || (time && time->kind == cdc::TimeType::Kind::date && time->unit_ns > 0);
}

// As mapping_of() names them.
std::vector<serde::Field> properties_of(const Schema& schema) {
  if (schema.type() == Type::map) return {{"key", schema.key()}, {"value", schema.value()}};
  if (schema.type() != Type::structure) return {};
  return {schema.fields().begin(), schema.fields().end()};
}

bool has_forms(const Schema& schema) {
  if (schema.type() == Type::array) return has_forms(schema.element());
  return serde::is_temporal(schema.type()) || point_in_time_of(schema) || cdc::is_variable_decimal(schema) ||
         std::ranges::any_of(properties_of(schema), has_forms, &serde::Field::schema);
}

TaskResult<bool> has_pipeline(Servers& servers, const std::string& index_path, bool if_refused = false) {
  HW_ASSIGN(const http::Response response, servers.call("GET", index_path + "/_settings?flat_settings=true"));
  if (!response.ok()) return if_refused;
  const Json indexes = body_of(response);
  return std::ranges::any_of(indexes.members(), [](const Json::Member& index) {
    const auto names_one = [&](const char* key) {
      const Json& name = index.value["settings"][key];
      return name.is_string() && name.text() != "_none";
    };
    return names_one("index.default_pipeline") || names_one("index.final_pipeline");
  });
}

// What some documents have in a field.
struct FieldSample {
  bool is_refused = false;
  bool has_numbers = false;
  bool has_own_text = false;
  bool has_other_text = false;
  // Numbers that are no whole days as milliseconds: small enough to count days, or not.
  bool has_days = false;
  bool has_timestamps = false;

  void add(const Json& source) {
    if (source.is_string()) (is_own_time_text(source.text()) ? has_own_text : has_other_text) = true;
    has_numbers = has_numbers || source.is_number();
    if (const std::int64_t number = source.as_int().value_or(1); source.is_number() && number % day_ms != 0)
      (std::in_range<std::int32_t>(number) ? has_days : has_timestamps) = true;
    for (const Json& item : source.items()) add(item);
    for (const Json::Member& member : source.members()) add(member.value);
  }
};

class FormSearch {
 public:
  // Whether a field that the mapping lacks is in no document yet.
  enum class Unmapped : std::uint8_t { is_new, may_exist };

  FormSearch(Servers& servers, std::string index_path, IndexFields& fields)
      : servers_(servers), index_path_(std::move(index_path)), fields_(fields) {}

  TaskResult<FieldForm> forms_in(const Schema& schema, const Json& mapping, const std::string& path,
                                 Unmapped unmapped) const {
    if (schema.type() == Type::array) return forms_in(schema.element(), mapping, path, unmapped);
    if (!has_forms(schema)) return FieldForm();
    const bool is_new = mapping.is_null() && unmapped == Unmapped::is_new;
    if (cdc::is_variable_decimal(schema)) return FieldForm{is_new ? Kind::fraction : decimal_form(mapping, path)};
    if (!serde::is_container(schema.type())) {
      HW_ASSIGN(const Kind kind,
                is_new&& point_in_time_of(schema) ? Kind::time_text : time_form(schema, mapping, path));
      return FieldForm{kind};
    }
    if (mapping.contains("dynamic"))
      unmapped = mapping["dynamic"].text() == "true" ? Unmapped::is_new : Unmapped::may_exist;
    if (mapping["enabled"] == false || !is_object_mapping(mapping)) unmapped = Unmapped::may_exist;
    FieldForm form;
    for (const serde::Field& field : properties_of(schema)) {
      HW_ASSIGN(form.members.emplace_back(), forms_in(field.schema, property_in(mapping, field.name),
                                                      path.empty() ? field.name : path + "." + field.name, unmapped));
    }
    return form;
  }

 private:
  using Kind = FieldForm::Kind;

  Kind decimal_form(const Json& mapping, const std::string& path) const {
    if (mapping.is_null()) return Kind::unchanged;
    if (!is_object_mapping(mapping) && !mapping["type"].text().starts_with("flat")) return Kind::number;
    fields_.encoded_decimals.push_back(path);
    return Kind::unchanged;
  }

  TaskResult<Kind> time_form(const Schema& schema, const Json& mapping, const std::string& path) const {
    const auto time = point_in_time_of(schema);
    const std::string &type = mapping["type"].text(), &format = mapping["format"].text();
    const bool is_date = type.starts_with("date"), is_count = serde::is_integer(schema.type());
    if (is_count && (type == "text" || type == "keyword")) {
      HW_ASSIGN(const FieldSample sample, sample_at(path));
      return sample.has_numbers || sample.is_refused ? Kind::unchanged : Kind::time_text;
    }
    const bool takes_milliseconds = is_date && (format.empty() || format.contains("epoch_millis"));
    if (takes_milliseconds && counts_days(schema))
      return changed_at(mapping) ? Kind::milliseconds : days_form(schema, path);
    if (!is_date || !(format.empty() || format.contains("date_optional_time"))) return Kind::unchanged;
    if (!time) return takes_milliseconds ? Kind::safe_number : Kind::unchanged;
    if (!is_count) return Kind::time_text;
    const bool is_right_as_number = takes_milliseconds && time->unit_ns == millisecond_ns;
    HW_ASSIGN(const bool may_be_kept, is_right_as_number ? true : has_pipeline(servers_, index_path_));
    if (!may_be_kept) return Kind::time_text;
    // An ingest pipeline may convert the number itself.
    HW_ASSIGN(const FieldSample sample, sample_at(path));
    const bool is_unused = !sample.is_refused && !sample.has_numbers && !sample.has_other_text;
    if (sample.has_own_text || (is_unused && !is_right_as_number)) return Kind::time_text;
    return is_right_as_number ? Kind::safe_number : Kind::unchanged;
  }

  // Texts and timestamps are from the column's former type, unless an ingest pipeline has made them of days.
  TaskResult<Kind> days_form(const Schema& schema, const std::string& path) const {
    HW_ASSIGN(const FieldSample sample, sample_at(path));
    if (sample.has_own_text && point_in_time_of(schema)) return Kind::time_text;
    const bool has_times = sample.has_timestamps || sample.has_own_text || sample.has_other_text;
    HW_ASSIGN(const bool may_convert, has_times ? has_pipeline(servers_, index_path_, true) : false);
    if (!sample.is_refused && !may_convert && (!sample.has_days || sample.has_timestamps)) return Kind::milliseconds;
    fields_.dates_in_days.push_back(path);
    return Kind::unchanged;
  }

  TaskResult<FieldSample> sample_at(const std::string& path) const {
    const Json query = Json::object({{"size", sampled_documents},
                                     {"timeout", search_timeout},
                                     {"_source", path},
                                     {"query", Json::object({{"exists", Json::object({{"field", path}})}})}});
    HW_ASSIGN(const http::Response response, servers_.call("POST", index_path_ + "/_search", query.dump()));
    if (!response.ok()) return FieldSample{.is_refused = true};
    const Json found = body_of(response);
    HW_TRY(check_complete(found, "an index"));
    FieldSample sample;
    for (const Json& hit : found["hits"]["hits"].items()) sample.add(hit["_source"]);
    return sample;
  }

  Servers& servers_;
  std::string index_path_;
  IndexFields& fields_;
};

}  // namespace

bool IndexFields::matter_for(const Schema& schema) {
  return schema.type() == Type::structure && (cdc::is_captured_schema(schema.name()) || has_forms(schema));
}

TaskResult<IndexFields> IndexFields::read(Servers& servers, const std::string& index, const Schema& schema) {
  const std::string path = "/" + http::escape(index);
  HW_ASSIGN(const http::Response response, servers.call("GET", path + "/_mapping"));
  const Json mapping = mapping_in(response);
  IndexFields fields;
  if (cdc::is_captured_schema(schema.name())) fields.mapping = mapping;
  if (!response.ok()) fields.refusal = web::describe(server, response);
  const auto unmapped = response.ok() ? FormSearch::Unmapped::is_new : FormSearch::Unmapped::may_exist;
  HW_ASSIGN(fields.forms, FormSearch(servers, path, fields).forms_in(schema, mapping, "", unmapped));
  for (std::size_t field = 0; cdc::is_captured_schema(schema.name()) && field < schema.fields().size(); ++field) {
    const auto column = number_column(property_in(mapping, schema.fields()[field].name)["type"].text());
    if (column && !serde::is_integer(schema.fields()[field].schema.type())) fields.numbers.emplace_back(field, *column);
  }
  return fields;
}

std::vector<std::size_t> IndexFields::of_other_kind(const Schema& schema) const {
  std::vector<std::size_t> found;
  for (std::size_t index = 0; !mapping.is_null() && index < schema.fields().size(); ++index) {
    const serde::Field& field = schema.fields()[index];
    if (field.schema && is_other_kind(property_in(mapping, field.name), field.schema)) found.push_back(index);
  }
  return found;
}

std::vector<std::size_t> IndexFields::changed_fields(const Record& record) const {
  const Value& row = record.value.value;
  std::vector<std::size_t> changed = retyped;
  for (const auto& [field, column] : numbers) {
    const auto decimal = cdc::variable_decimal(row[field]);
    if (cdc::changes_as_number(decimal ? Value::decimal(*decimal) : row[field], column) &&
        std::ranges::count(retyped, field) == 0)
      changed.push_back(field);
  }
  // A rebuild repeats the records of the old type.
  std::erase_if(changed, [&](std::size_t field) {
    const auto time_ms = changed_at(property_in(mapping, record.value.schema.fields()[field].name));
    return time_ms && record.timestamp.value_or(0) <= *time_ms;
  });
  return changed;
}

TaskResult<std::string> add_missing_fields(Servers& servers, const std::string& index, const Json& wanted) {
  const std::string path = "/" + http::escape(index);
  std::string refused, refusal;
  // Another task may have added one of the fields with another type.
  for (int attempt = 0; attempt < max_mapping_attempts; ++attempt) {
    HW_ASSIGN(const http::Response stored, servers.call("GET", path + "/_mapping"));
    if (!stored.ok()) return web::describe(server, stored);
    const Json missing = missing_mapping(mapping_in(stored), wanted);
    if (missing.is_null()) return std::string();
    if (missing.dump() == refused) break;
    // A pipeline may give a field another type than the schema has.
    HW_ASSIGN(const bool may_convert, has_pipeline(servers, path));
    if (may_convert) return std::string();
    refused = missing.dump();
    const bool has_several = body_of(stored).members().size() > 1;
    HW_ASSIGN(const http::Response response,
              servers.call("PUT", path + (has_several ? "/_mapping?write_index_only=true" : "/_mapping"), refused));
    if (response.ok()) return std::string();
    refusal = web::describe(server, response);
  }
  return refusal;
}

}  // namespace highwater::connect::elasticsearch
