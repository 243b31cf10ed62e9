#include "connect/verify/probe.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "common/foundation/base/try.h"
#include "common/foundation/base/whole_number.h"
#include "common/http/message.h"

namespace highwater::connect::verify {
namespace {

constexpr std::string_view marker_prefix = "\x01verify ";

// What they do depends only on names. A mask removes the marker, so its column is not compared.
constexpr std::string_view structural_transforms =
    "ByLogicalTableRouter,DebeziumTransform,DropHeaders,ExtractField,ExtractNewRecordState,Filter,Flatten,HeaderFrom,"
    "HoistField,InsertField,InsertHeader,MaskField,ReadToInsertEvent,RegexRouter,ReplaceField,SetSchemaMetadata,"
    "UnwrapFromEnvelope,ValueToKey";

void mark_converted(Value& value) {
  if (auto marker = Marker::of(value)) {
    marker->is_converted = true;
    value = marker->value();
  }
  if (serde::is_container(value.type())) std::ranges::for_each(value.mutable_items(), mark_converted);
}

// A name that is empty stands for the whole value.
void mark_fields(TypedValue& target, const std::vector<std::string>& names) {
  for (const std::string& name : names) {
    const auto index = target.schema.field_index(name);
    if (name.empty()) mark_converted(target.value);
    if (index && !target.value.is_null()) mark_converted(target.value.mutable_items()[*index]);
  }
}

std::vector<std::string> cast_fields(const Config& config) {
  return map_items(config.list("spec"), [](std::string_view entry) {
    return std::string(entry.contains(':') ? trim(entry.substr(0, entry.find(':'))) : "");
  });
}

Result<Verdict> apply_step(const TransformConfig& step, Record& record, std::string& doubt) {
  if (step.predicate.type != nullptr) {
    Config settings = step.predicate.config;
    HW_ASSIGN(const bool holds, step.predicate.type->create(settings)->test(record));
    if (holds == step.negates) return Verdict::keep;
  }
  Config settings = step.transform.config;
  const std::string_view full_name = step.transform.type->name;
  const std::string_view with_part = full_name.substr(full_name.rfind('.') + 1);
  const std::string_view name = with_part.substr(0, with_part.find('$'));
  TypedValue& target = with_part.ends_with("$Key") ? record.key : record.value;
  if (name == "Filter" && name != with_part) {
    doubt = fmt::format("the transform {} drops records by their content", step.alias);
  } else if (name == "Cast" || name == "TimestampConverter") {
    mark_fields(target, name == "Cast" ? cast_fields(settings) : std::vector{settings.text("field")});
  } else if (std::ranges::count(http::split_list(structural_transforms), name) > 0) {
    auto verdict = step.transform.type->create(settings)->apply(record);
    if (!verdict) return failure(fmt::format("the transform {} fails: {}", step.alias, verdict.error().text));
    return verdict;
  } else {
    return failure(fmt::format("the effect of the transform {} ({}) depends on each record", step.alias, name));
  }
  return Verdict::keep;
}

Result<Verdict> apply_steps(const ConnectorConfig& config, Record& record, std::string& doubt) {
  if (config.type->is_sink()) record.origin = std::make_shared<kafka::Received>();
  record.timestamp = record.partition = 0;
  for (const TransformConfig& step : config.transforms) {
    HW_ASSIGN(const Verdict verdict, apply_step(step, record, doubt));
    if (verdict == Verdict::drop) return verdict;
  }
  return Verdict::keep;
}

}  // namespace

std::optional<Marker> Marker::of(const Value& value) {
  const std::string_view text = value.type() == Type::string ? value.as_string() : "";
  if (!text.starts_with(marker_prefix)) return std::nullopt;
  const auto number = whole_number<std::size_t>(text.substr(marker_prefix.size()));
  if (!number) return std::nullopt;
  return Marker{*number / 4, (*number & 2) != 0, (*number & 1) != 0};
}

Value Marker::value() const {
  return Value::string(
      fmt::format("{}{}", marker_prefix, (4 * column) + (is_from_key ? 2 : 0) + (is_converted ? 1 : 0)));
}

std::vector<Marker> markers_in(const Value& value) {
  std::vector<Marker> markers;
  if (const auto marker = Marker::of(value)) markers.push_back(*marker);
  for (const Value& item : value.items()) std::ranges::copy(markers_in(item), std::back_inserter(markers));
  return markers;
}

Result<void> apply_transforms(const ConnectorConfig& config, Probe& probe) {
  if (!probe.write) return {};
  HW_ASSIGN(const Verdict verdict, apply_steps(config, *probe.write, probe.doubt));
  if (verdict == Verdict::drop) probe.write.reset();
  std::vector<Record> kept;
  for (Record& record : probe.removal)
    if (apply_steps(config, record, probe.doubt) == Verdict::keep) kept.push_back(std::move(record));
  probe.removal = std::move(kept);
  return {};
}

std::optional<std::vector<std::string>> path_to_column(const TypedValue& value, std::size_t column) {
  if (const auto marker = Marker::of(value.value); marker && marker->column == column)
    return std::vector<std::string>();
  for (std::size_t i = 0; i < std::min(value.schema.fields().size(), value.value.size()); ++i) {
    const serde::Field& field = value.schema.fields()[i];
    auto path = path_to_column({field.schema, value.value[i]}, column);
    if (!path) continue;
    path->insert(path->begin(), field.name);
    return path;
  }
  return std::nullopt;
}

std::optional<TypedValue> value_at(TypedValue value, const std::vector<std::string>& path) {
  for (const std::string& name : path) {
    const auto index = value.value.type() == Type::structure ? value.schema.field_index(name) : std::nullopt;
    const Value* entry = value.value.type() == Type::map ? value.value.find(name) : nullptr;
    if (!index && entry == nullptr) return std::nullopt;
    value = index ? TypedValue{value.schema.fields()[*index].schema, value.value[*index]} : TypedValue{{}, *entry};
  }
  return value;
}

}  // namespace highwater::connect::verify
