#include "sql/engine/captured_types.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <ostream>
#include <utility>

#include "sql/engine/engine.h"
#include "sql/engine/rebuild.h"
#include "sql/syntax/parser.h"
#include "sql/types/collation.h"
#include "sql/types/database_type.h"

namespace highwater::sql {
namespace {

Type enum_of(const char* labels) {
  return Type(TypeKind::string).with_database_type({.kind = DatabaseType::Kind::enumeration, .labels = labels});
}

struct CapturedFixture final : Environment {
  SqlResult<std::optional<TopicSettings>> describe_topic(const std::string&) override { return TopicSettings(); }
  SqlResult<void> create_topic(const std::string&, const TopicSettings&) override { return {}; }
  RegistryPtr registry() override { return nullptr; }
  SqlResult<std::optional<Columns>> captured_columns(const Source& source) override {
    Columns columns = source.columns;
    for (std::size_t i = 0; i < columns.size(); ++i) columns[i].type = types.at(i);
    return columns;
  }

  Command prepare(const std::string& text) {
    return engine.prepare(parse_statement({text}).value(), {}, *this).value();
  }
  Command declare() {
    return prepare(
        "CREATE OR REPLACE TABLE t (id STRING PRIMARY KEY, attrs STRING, seats INT, mood STRING) WITH "
        "(kafka_topic='t', format='JSON', envelope='DEBEZIUM');");
  }
  void apply(const Json& command) { REQUIRE(engine.apply(Command::from_json(command).value())); }
  std::size_t count_captured(const char* name) const {
    const Columns& columns = engine.catalog().find_source(name)->columns;
    return static_cast<std::size_t>(std::ranges::count_if(columns, is_captured_type, &Column::type));
  }

  Engine engine;
  std::vector<Type> types{uuid_type(), jsonb_type(), smallint_type(), enum_of("sad,glad")};
};

}  // namespace

TEST_CASE("a captured table of 1.3.0 learns its types and the order of its enums when it is replaced") {
  CapturedFixture fixture;
  Json earlier = fixture.declare().to_json();
  earlier.find("source")->set("databaseTypes", Json::object({{"ID", "uuid"}, {"ATTRS", "opaque"}, {"MOOD", "enum"}}));
  fixture.apply(earlier);
  CHECK(!has_labels(fixture.engine.catalog().find_source("T")->find("MOOD")->type));
  fixture.apply(fixture.declare().to_json());
  CHECK(fixture.count_captured("T") == 4);
  CHECK(is_jsonb(fixture.engine.catalog().find_source("T")->find("ATTRS")->type));
  CHECK(has_labels(fixture.engine.catalog().find_source("T")->find("MOOD")->type));
}

TEST_CASE("a query whose rules compare an enum as text advises a new view") {
  CapturedFixture fixture;
  fixture.apply(fixture.declare().to_json());
  const auto advises_view = [&](const std::string& create, const std::string& name, bool is_earlier = false) {
    Command command = fixture.prepare(create + " " + name + " AS SELECT id, seats FROM t WHERE mood > 'sad';");
    command.layout.has_text_types = command.layout.has_utf16_order = is_earlier;
    fixture.apply(command.to_json());
    return std::ranges::any_of(captured_input_warnings(*fixture.engine.query_of(name)->plan), [](const auto& warning) {
      return warning.contains("MOOD of T") && warning.contains("create a new materialized view");
    });
  };
  CHECK(!advises_view("CREATE TABLE", "PLAIN"));
  CHECK(advises_view("CREATE MATERIALIZED VIEW", "EARLIER", true));
  CHECK(advises_view("CREATE OR REPLACE MATERIALIZED VIEW", "EARLIER"));
  CHECK(!advises_view("CREATE MATERIALIZED VIEW", "FRESH"));
}

TEST_CASE("other versions of the collation libraries rebuild only the views that have their keys") {
  CapturedFixture fixture;
  fixture.types[1] = Type(TypeKind::string).with_collation({"en-x-icu"});
  fixture.apply(fixture.declare().to_json());
  const Command copy = fixture.prepare("CREATE MATERIALIZED VIEW copied AS SELECT id, attrs FROM t;");
  CHECK(!copy.properties.contains(collation_versions_property));
  Command command = fixture.prepare("CREATE MATERIALIZED VIEW ends AS SELECT MAX(attrs) AS m FROM t;");
  CHECK(std::exchange(command.properties.at(collation_versions_property), "ICU 1") == collation_library_versions());
  fixture.apply(command.to_json());
  const auto lacking = [&] { return find_inexact_input(fixture.engine.query_of("ENDS")->latest(), fixture.engine); };
  CHECK(lacking().contains("ICU"));
  const Command renewal =
      fixture.engine.prepare_renewal(command.query_id, RenewalCause::inexact_state, fixture, Effects::perform).value();
  CHECK(renewal.rebuilds);
  fixture.apply(renewal.to_json());
  CHECK(lacking().empty());
}

TEST_CASE("a table stops for a converted column, also if its database drops another one") {
  CapturedFixture fixture;
  fixture.apply(fixture
                    .prepare("CREATE SOURCE TABLE t (id STRING PRIMARY KEY, attrs STRING, seats INT, mood STRING) WITH "
                             "(kafka_topic='t', format='JSON', envelope='DEBEZIUM');")
                    .to_json());
  const auto changed = std::make_shared<Source>(*fixture.engine.catalog().find_source("T"));
  const auto describe = [&] {
    changed->described = changed->columns;
    fixture.apply(Command{.source = changed}.to_json());
    return fixture.engine.query_of("T")->is_frozen;
  };
  CHECK(!describe());
  changed->columns.pop_back();
  CHECK(!describe());
  changed->columns.back().type = TypeKind::boolean;
  CHECK(describe());
}

TEST_CASE("a new label renews the readers of an enum, and rebuilds only those that order it") {
  CapturedFixture fixture;
  fixture.apply(fixture.declare().to_json());
  for (const char* text : {"CREATE MATERIALIZED VIEW counts AS SELECT mood, COUNT(*) AS n FROM t GROUP BY mood;",
                           "CREATE MATERIALIZED VIEW best AS SELECT seats, MAX(mood) AS mood FROM t GROUP BY seats;"})
    fixture.apply(fixture.prepare(text).to_json());
  CHECK(fixture.count_captured("BEST") == 2);
  const Source table = *fixture.engine.catalog().find_source("T");
  CHECK(!with_new_types(table, {{"MOOD", enum_of("sad")}}));
  CHECK(!with_new_types(table, table.columns));
  CHECK(with_new_types(table, {{"MOOD", enum_of("glad,sad")}}));
  const auto changed = std::make_shared<Source>(with_new_types(table, {{"MOOD", enum_of("sad,calm,glad")}}).value());
  fixture.apply(Command{.source = changed}.to_json());
  for (const std::string name : {"COUNTS", "BEST"}) {
    const PersistentQuery& query = *fixture.engine.query_of(name);
    CHECK(find_widened_input(query, fixture.engine) == "MOOD of T");
    const Command renewal =
        fixture.engine.prepare_renewal(query.id, RenewalCause::wider_column, fixture, Effects::perform).value();
    CHECK(renewal.rebuilds == (name == "BEST"));
    CHECK(renewal.source->find("MOOD")->type.database_type().labels == "sad,calm,glad");
  }
}

}  // namespace highwater::sql
