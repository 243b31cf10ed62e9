// Debezium's transforms that rewrite a change event: ExtractNewRecordState and ReadToInsertEvent.
#include <algorithm>

#include "common/foundation/base/try.h"
#include "connect/api/change_headers.h"
#include "connect/runtime/transforms/change_event.h"

namespace highwater::connect {
namespace {

// An entry of add.fields or add.headers: FIELD, source.FIELD or transaction.FIELD, optionally followed by :NAME.
struct Addition {
  std::string name;
  std::string block;  // empty for a field of the event itself
  std::string field;
};

std::string block_of(std::string_view field) {
  if (field == "op" || field.starts_with("ts_")) return "";
  return field == "id" || field == "total_order" || field == "data_collection_order" ? "transaction" : "source";
}

std::vector<Addition> read_additions(Config& config, const std::string& key) {
  std::vector<Addition> additions;
  for (const std::string& entry : config.list(key)) {
    const std::string path = entry.substr(0, entry.find(':'));
    const std::string name = path == entry ? replace_all(path, ".", "_") : entry.substr(path.size() + 1);
    const std::size_t dot = path.find('.');
    const std::string field = path.substr(dot + 1);
    const std::string block = dot == std::string::npos ? block_of(field) : path.substr(0, dot);
    if (field.empty() || field.contains('.') || (field != path && block != "source" && block != "transaction"))
      config.reject(key, "expected FIELD, source.FIELD or transaction.FIELD, not " + path);
    additions.push_back({config.text(key + ".prefix") + name, block, field});
  }
  return additions;
}

Result<TypedValue> added_value(const TypedValue& event, const Addition& addition) {
  if (addition.block.empty()) return member(event, addition.field);
  HW_ASSIGN(const TypedValue block, member(event, addition.block));
  // The events of a snapshot belong to no transaction.
  if (const auto index = block.schema.field_index(addition.field); index && block.value.is_null())
    return TypedValue{block.schema.fields()[*index].schema.optional(), {}};
  return member(block, addition.field);
}

class ExtractNewRecordState final : public FieldTransform {
 public:
  explicit ExtractNewRecordState(Config& config)
      : FieldTransform(config, Part::value),
        fields_(read_additions(config, "add.fields")),
        headers_(read_additions(config, "add.headers")) {
    const std::string& mode = config.text("delete.tombstone.handling.mode");
    for (const char* key : {"delete.handling.mode", "drop.tombstones"})
      if (!mode.empty() && config.has(key)) config.warn(key, "has no effect with delete.tombstone.handling.mode");
    const std::string older = mode.empty() ? config.text("delete.handling.mode") : "";
    const bool has_older_keys = mode.empty() && (!older.empty() || config.has("drop.tombstones"));
    if (mode.empty() && !has_older_keys)
      config.warn("delete.tombstone.handling.mode",
                  "is not set, so a delete becomes a tombstone. Debezium before 3.2 dropped deletes. Set it to 'drop' "
                  "for that behavior, or to 'tombstone' to remove this warning");
    drops_deletes_ = has_older_keys ? older.empty() || older == "drop" : mode == "drop";
    rewrites_ = older == "rewrite" || mode.starts_with("rewrite");
    keeps_tombstones_ = mode.empty() ? config.text("drop.tombstones") == "false" : mode == "rewrite-with-tombstone";
  }

  Result<Verdict> apply(Record& record) override {
    if (record.value.value.is_null()) {
      record.headers.insert(record.headers.end(), last_headers_.begin(), last_headers_.end());
      return keeps_tombstones_ ? Verdict::keep : Verdict::drop;
    }
    last_headers_.clear();
    if (!record.value.schema) return failure(needs_schema);
    if (!is_change_event(record.value)) return Verdict::keep;
    const TypedValue event = record.value;
    HW_ASSIGN(const auto operation, member(event, "op"));
    const bool is_delete = operation.value.as_string() == "d";
    if (hides(operation.value.as_string(), record))
      record.headers.push_back({std::string(operation_header), operation});
    if (operation.value.as_string() == "t" || (is_delete && drops_deletes_)) return Verdict::drop;
    HW_ASSIGN(auto row, member(event, is_delete && rewrites_ ? "before" : "after"));
    for (const Addition& header : headers_) {
      HW_ASSIGN(auto value, added_value(event, header));
      record.headers.push_back({header.name, std::move(value)});
      if (is_delete) last_headers_.push_back(record.headers.back());
    }
    record.value = std::move(row);
    if (record.value.value.is_null()) return Verdict::keep;
    record.value.schema = record.value.schema.with_optional(false);
    if (fields_.empty() && !rewrites_) return Verdict::keep;
    return extend(record.value, event, is_delete ? "true" : "false");
  }

 private:
  // Whether a sink could not tell that its table now differs from the source's.
  bool hides(std::string_view operation, const Record& record) const {
    if (operation == "t") return record.origin != nullptr;
    return (operation == "u" || operation == "d") && record.key.value.is_null() &&
           std::ranges::count(fields_, "op", &Addition::field) == 0;
  }

  Result<Verdict> extend(TypedValue& row, const TypedValue& event, std::string_view deleted) {
    if (row.value.type() != Type::structure) return failure("the row of the change event is not a struct");
    HW_ASSIGN(auto fields, read(row));
    // Debezium replaces nulls with defaults only when it rewrites.
    for (std::size_t i = 0; !rewrites_ && i < fields.size(); ++i) fields[i].value = row.value[i];
    if (rewrites_) fields.push_back({"__deleted", Schema(Type::string).optional(), Value::string(deleted)});
    for (const Addition& field : fields_) {
      HW_ASSIGN(const auto value, added_value(event, field));
      fields.push_back({field.name, value.schema.optional(), value.value});
    }
    return write(row, fields);
  }

  std::vector<Addition> fields_;
  std::vector<Addition> headers_;
  std::vector<Header> last_headers_;  // of a delete, for its tombstone
  bool drops_deletes_ = false;
  bool rewrites_ = false;
  bool keeps_tombstones_ = false;
};

class ReadToInsertEvent final : public Transform {
 public:
  explicit ReadToInsertEvent(const Config& /*config*/) {}

  Result<Verdict> apply(Record& record) override {
    if (!is_change_event(record.value)) return Verdict::keep;
    const auto operation = record.value.schema.field_index("op");
    if (operation && record.value.value[*operation] == Value::string("r"))
      record.value.value.mutable_items()[*operation] = Value::string("c");
    return Verdict::keep;
  }
};

}  // namespace

void add_change_event_transforms(std::vector<TransformClass>& classes) {
  using enum KeyType;
  classes.push_back(
      {"io.debezium.transforms.ExtractNewRecordState",
       {{"delete.tombstone.handling.mode", string, unset, "How to handle deletes; default: tombstone.",
         "drop,tombstone,delete-to-tombstone,rewrite,rewrite-with-tombstone"},
        {"delete.handling.mode", string, unset, "Older setting for handling deletes.", "drop,rewrite,none"},
        {"drop.tombstones", boolean, unset, "Older setting for dropping tombstones."},
        {"add.fields", list, unset, "Fields of the event or its source to add to the row."},
        {"add.fields.prefix", string, "__", "Prefix for the names of added fields."},
        {"add.headers", list, unset, "Fields of the event or its source to add as headers."},
        {"add.headers.prefix", string, "__", "Prefix for the names of added headers."},
        null_default_key,
        refused_key("route.by.field", "Use RegexRouter or the outbox EventRouter."),
        refused_key("drop.fields.header.name", "Use ReplaceField."),
        refused_key("add.source.fields", "Use add.fields with source.FIELD."),
        refused_key("operation.header", "Use add.headers=op.", "false"),
        {"drop.fields.", unused, unset,
         "Dropping fields named in a header (drop.fields.header.name) is not supported."}},
       create_transform<ExtractNewRecordState>});
  classes.push_back(classes.back());
  classes.back().name = "io.debezium.transforms.UnwrapFromEnvelope";  // its name before Debezium 0.10
  classes.push_back(
      {"io.debezium.connector.mysql.transforms.ReadToInsertEvent", {}, create_transform<ReadToInsertEvent>});
}

}  // namespace highwater::connect
