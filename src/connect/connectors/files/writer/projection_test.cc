#include "connect/connectors/files/writer/projection.h"

#include <doctest/doctest.h>
#include <highwater/serde/codec.h>

#include "connect/connectors/files/writer/file_encoder.h"
#include "connect/connectors/files/writer/file_sink.h"

namespace highwater::connect::storage {
namespace {

const Schema older = Schema::structure({{"ids", Schema::array(Type::int32)}});
const Schema newer = Schema::structure(
    {{"note", Schema(Type::string).with_default(Value::string("none"))}, {"ids", Schema::array(Type::int64)}});

TEST_CASE("a value is projected only where nothing of it is lost") {
  REQUIRE(can_project(older, newer));
  const Value projected = project(Value::structure({Value::array({Value::int32(1)})}), older, newer);
  CHECK(serde::to_json(projected, newer) == R"({"note":"none","ids":[1]})");
  CHECK(projected[1][0].type() == Type::int64);
  CHECK_FALSE(can_project(newer, older));
  CHECK_FALSE(can_project(older, newer.with_name("Other")));
  CHECK_FALSE(can_project(Schema::structure({}), older));
  CHECK_FALSE(can_project(Schema(Type::int32).optional(), Type::int32));
  CHECK_FALSE(can_project(Type::int64, Type::float64));
  CHECK_FALSE(can_project(Schema::decimal(5, 2), Schema::decimal(5, 1)));
}

TEST_CASE("schema.compatibility decides whether an Avro file takes another schema") {
  const auto accepts = [](const char* compatibility, const Schema& file, const Schema& record) {
    const FileFormat format(Config(with_file_sink_keys({{"format.class"}}),
                                   {{"format.class", "a.AvroFormat"}, {"schema.compatibility", compatibility}}));
    return FileEncoder::create(format, file)->accepts(record);
  };
  CHECK_FALSE(accepts("NONE", newer, older));
  CHECK(accepts("BACKWARD", newer, older));
  CHECK(accepts("FULL", newer.with_version(2), older.with_version(1)));
  CHECK_FALSE(accepts("BACKWARD", newer.with_version(1), older.with_version(2)));
  CHECK(accepts("FORWARD", newer.with_version(1), older.with_version(2)));
  CHECK_FALSE(accepts("FORWARD", older.with_version(1), newer.with_version(2)));
}

}  // namespace
}  // namespace highwater::connect::storage
