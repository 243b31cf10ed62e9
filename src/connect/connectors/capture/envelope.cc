#include "connect/connectors/capture/envelope.h"

#include "connect/connectors/capture/semantic_types.h"

namespace highwater::connect::capture {
namespace {

// The release whose events these equal.
constexpr std::string_view debezium_release = "3.2.0.Final";

std::int64_t nanoseconds(std::int64_t time_us) {
  return static_cast<std::int64_t>(static_cast<std::uint64_t>(time_us) * 1000);
}

}  // namespace

Schema source_schema(std::string_view connector, const std::vector<serde::Field>& own) {
  const Schema number = Schema(Type::int64).optional();
  const Schema phase = enum_schema("true,first,first_in_data_collection,last_in_data_collection,last,false,incremental")
                           .optional()
                           .with_default(Value::string("false"));
  std::vector<serde::Field> fields{{"version", Type::string},
                                   {"connector", Type::string},
                                   {"name", Type::string},
                                   {"ts_ms", Type::int64},
                                   {"snapshot", phase},
                                   {"db", Type::string},
                                   {"sequence", Schema(Type::string).optional()},
                                   {"ts_us", number},
                                   {"ts_ns", number}};
  fields.insert(fields.end(), own.begin(), own.end());
  return Schema::structure(std::move(fields))
      .with_name("io.debezium.connector." + std::string(connector) + ".Source")
      .with_version(1);
}

Value source_block(const Schema& schema, std::string_view connector, std::string_view prefix,
                   std::string_view database) {
  Value block = Value::container(Type::structure, schema.fields().size());
  const auto fields = block.mutable_items();
  fields[source_field::release] = Value::string(debezium_release);
  fields[source_field::connector] = Value::string(connector);
  fields[source_field::server] = Value::string(prefix);
  fields[source_field::snapshot] = Value::string("false");  // no converter replaces null in a change event
  fields[source_field::db] = Value::string(database);
  return block;
}

void set_source_time(std::span<Value> source, std::int64_t time_us) {
  source[source_field::ts_ms] = Value::int64(time_us / 1000);
  source[source_field::ts_us] = Value::int64(time_us);
  source[source_field::ts_ns] = Value::int64(nanoseconds(time_us));
}

Schema envelope_schema(const std::string& name, const Schema& row, const Schema& source) {
  const Schema number = Schema(Type::int64).optional();
  const Schema transaction =
      Schema::structure({{"id", Type::string}, {"total_order", Type::int64}, {"data_collection_order", Type::int64}})
          .optional()
          .with_name("event.block")
          .with_version(1);
  return Schema::structure({{"before", row},
                            {"after", row},
                            {"source", source},
                            {"transaction", transaction},
                            {"op", Type::string},
                            {"ts_ms", number},
                            {"ts_us", number},
                            {"ts_ns", number}})
      .with_name(name + ".Envelope")
      .with_version(2);
}

Value envelope(char operation, Value before, Value after, Value source, std::int64_t now_us) {
  Value event = Value::container(Type::structure, envelope_field::count);
  const auto fields = event.mutable_items();
  fields[envelope_field::before] = std::move(before);
  fields[envelope_field::after] = std::move(after);
  fields[envelope_field::source] = std::move(source);
  fields[envelope_field::op] = Value::string({&operation, 1});
  fields[envelope_field::ts_ms] = Value::int64(now_us / 1000);
  fields[envelope_field::ts_us] = Value::int64(now_us);
  fields[envelope_field::ts_ns] = Value::int64(nanoseconds(now_us));
  return event;
}

}  // namespace highwater::connect::capture
