// Debezium's ByLogicalTableRouter, which sends the events of several tables, such as shards, to one topic.
#include <unordered_map>

#include "common/foundation/base/try.h"
#include "connect/api/value_text.h"
#include "connect/runtime/transforms/change_event.h"
#include "connect/runtime/transforms/rewriter.h"

namespace highwater::connect {
namespace {

constexpr std::size_t max_routes = 1000;

class ByLogicalTableRouter final : public Transform {
 public:
  explicit ByLogicalTableRouter(Config& config)
      : topics_(config, "topic.regex", "topic.replacement"),
        identifiers_(config, "key.field.regex", "key.field.replacement"),
        key_field_(config.flag("key.enforce.uniqueness") ? config.text("key.field.name") : ""),
        adjusts_names_(config.text("schema.name.adjustment.mode") == "avro") {
    if (!config.text("key.field.regex").empty() && config.text("key.field.replacement").empty())
      config.reject("key.field.replacement", "key.field.regex needs it");
    if (config.text("key.field.name").empty()) config.reject("key.field.name", "it must not be empty");
  }

  Result<Verdict> apply(Record& record) override {
    HW_ASSIGN(Route* const route, route_of(record.topic));
    if (route->topic.empty()) return Verdict::keep;
    if (!record.key.value.is_null()) HW_TRY(change_key(record.key, *route));
    if (is_change_event(record.value)) {
      if (route->envelope.from != record.value.schema)
        route->envelope = {record.value.schema, envelope_schema(record.value.schema, route->topic)};
      record.value.schema = route->envelope.to;
    }
    record.topic = route->topic;
    return Verdict::keep;
  }

 private:
  struct Change {
    Schema from, to;
  };
  struct Route {
    std::string topic;  // empty: the records stay as they are
    Value identifier;
    Change key, envelope;  // the last of each
  };

  Result<Route*> route_of(const std::string& topic) {
    if (const auto found = routes_.find(topic); found != routes_.end()) return &found->second;
    HW_ASSIGN(const auto routed, topics_.rewrite(topic));
    HW_ASSIGN(const auto identifier, identifiers_.rewrite(topic));
    if (routes_.size() == max_routes) routes_.clear();
    return &(routes_[topic] = {routed.value_or(""), Value::string(identifier.value_or(topic))});
  }

  Result<void> change_key(TypedValue& key, Route& route) const {
    if (key.schema.type() != Type::structure) return failure("the key is not a struct with a schema");
    if (route.key.from != key.schema) {
      if (key.schema.field_index(key_field_)) return failure("the key has the field " + key_field_ + " already");
      std::vector<serde::Field> fields(key.schema.fields().begin(), key.schema.fields().end());
      if (!key_field_.empty()) fields.push_back({key_field_, Type::string});
      route.key = {key.schema, named(key.schema.with_fields(std::move(fields)), route.topic + ".Key")};
    }
    key.schema = route.key.to;
    if (key_field_.empty()) return {};
    std::vector<Value> values(key.value.items().begin(), key.value.items().end());
    values.push_back(route.identifier);
    key.value = Value::structure(std::move(values));
    return {};
  }

  Schema envelope_schema(const Schema& envelope, const std::string& topic) const {
    std::vector<serde::Field> fields(envelope.fields().begin(), envelope.fields().end());
    for (serde::Field& field : fields)
      if (field.name == "before" || field.name == "after") field.schema = named(field.schema, topic + ".Value");
    return named(envelope.with_fields(std::move(fields)), topic + ".Envelope");
  }

  Schema named(const Schema& schema, const std::string& name) const {
    return schema.with_name(adjusts_names_ ? avro_full_name(name) : name);
  }

  Rewriter topics_, identifiers_;
  std::string key_field_;  // empty: keys get none
  bool adjusts_names_;
  std::unordered_map<std::string, Route> routes_;  // by the original topic
};

}  // namespace

void add_logical_table_router(std::vector<TransformClass>& classes) {
  using enum KeyType;
  classes.push_back(
      {"io.debezium.transforms.ByLogicalTableRouter",
       {{"topic.regex", string, required, "Regex that must match the whole topic name."},
        {"topic.replacement", string, required, "The new topic, with $1 for the first group."},
        {"key.enforce.uniqueness", boolean, "true", "Add a key field that identifies the source table."},
        {"key.field.name", string, "__dbz__physicalTableIdentifier", "Name of the added key field."},
        {"key.field.regex", string, unset, "Regex applied to the original topic name to derive the key field."},
        {"key.field.replacement", string, unset, "The key field's value, with $1 for the first group."},
        {"schema.name.adjustment.mode", string, "none", "Make the names of schemas valid in Avro.", "none,avro"},
        {"logical.table.cache.size", unused, unset, "The cache has a fixed size."}},
       create_transform<ByLogicalTableRouter>});
}

}  // namespace highwater::connect
