#include "sql/pull/key_ranges.h"

#include <doctest/doctest.h>
#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <random>

#include "sql/execution/keyed_state.h"
#include "sql/plan/layout.h"
#include "sql/plan/rules.h"
#include "sql/pull/pull_tree.h"
#include "sql/pull/sort_plan.h"
#include "sql/syntax/parser.h"
#include "sql/types/collation.h"
#include "sql/types/conversion.h"
#include "sql/types/database_type.h"

namespace highwater::sql {
namespace {

// In the literal, # stands for a digit, ~ for a sign, and @ for some text.
struct KeySample {
  std::string literal;
  std::string collation = {};
  std::string database_type = {};
};

const KeySample key_samples[] = {{"(# > 4)"},
                                 {"~##"},
                                 {"~#00000000#"},
                                 {"CAST(~#.# AS SMALLINT)"},
                                 {"CAST(~#0#.#0 AS DECIMAL(8, 2))"},
                                 {"CAST('~#e~#0' AS DOUBLE)"},
                                 {"'@@'"},
                                 {"'@@'", "sv-x-icu"},
                                 {"'@@'", "und-u-ks-level1-x-icu-loose"},
                                 {"'@@'", "utf8mb4_general_ci"},
                                 {"'l#'", "", "enum of l7,l1,l9,l0,l2,l8,l3,l6,l4,l5"},
                                 {"'@@'", "en-x-icu", "citext"},
                                 {"'@@'", "", "char(9)"},
                                 {"'m#'", "utf8mb4_general_ci", "mysql enum of m7,m1,m9,m0,m2,m8,m3,m6,m4,m5"},
                                 {"'1#.0.#.0/2#'", "", "inet"},
                                 {"ARRAY[~#, #]"},
                                 {"TO_BYTES('@@', 'utf8')"},
                                 {"CAST('19#0-01-1#' AS DATE)"},
                                 {"CAST('0#:00:00.00000#' AS TIME(6))"},
                                 {"CAST('19#0-01-01T00:00:00.00000#' AS TIMESTAMP(6))"},
                                 {"INTERVAL '~1# months ~#0 days'"},
                                 {"CAST('#a000000-0000-0000-0000-00000000000#' AS UUID)"},
                                 {"CAST('[~#.#, \"@\"]' AS JSONB)", "en-x-icu"}};

Query parsed_key_query(const std::string& text, const std::string& zone) {
  CAPTURE(text);
  const SqlResult<Statement> statement = parse_statement({text});
  REQUIRE_MESSAGE(statement, statement.error().text);
  Query query = *statement->query;
  query.session_zone = zone;
  return query;
}

std::string hex_of_key(std::string_view bytes) {
  return fmt::format("{:02x}", fmt::join(std::vector<unsigned char>(bytes.begin(), bytes.end()), ""));
}

// A table T whose key columns A and B have random values and NULL.
struct KeySampleTable {
  std::mt19937 random;
  std::vector<KeySample> samples;
  Catalog catalog;
  std::shared_ptr<Source> table = std::make_shared<Source>(Source{.name = "T", .kind = SourceKind::table});
  std::size_t system_columns = table->readable_columns().size();
  std::multimap<std::string, Row> keys;  // by their bytes

  explicit KeySampleTable(unsigned seed) : random(seed) {
    samples = {key_samples[seed % std::size(key_samples)], key_samples[random() % std::size(key_samples)]};
    for (const std::size_t column : {0U, 1U}) {
      Type type = constant(column).type();
      type = type.with_collation(
          {samples[column].collation, is_text(type) ? Collation::Origin::column : Collation::Origin::database});
      if (const std::string& name = samples[column].database_type; !name.empty())
        type = type.with_database_type(parse_database_type(name));
      table->columns.push_back({column == 0 ? "A" : "B", type, ColumnRole::key});
    }
    catalog.sources["T"] = table;
    const KeyOrder order(*table);
    for (Row key(2); keys.size() < 60;) {
      for (const std::size_t column : {0U, 1U})
        if (column == 1 || random() % 3 == 0)
          key[column] = random() % 12 == 0 ? Value()
                                           : canonical_value(*constant(column).constant(),
                                                             table->columns[column].type.database_type());
      std::string bytes;
      order.append(&key, bytes);
      keys.emplace(bytes, key);
    }
  }

  std::string literal(std::size_t column) {
    const char* texts[] = {"", "a", "A", "b", "z", "ä", "å", " ", "a ", "\uFFFD", "😀"};
    std::string text;
    for (const char sign : samples[column].literal) {
      text += sign == '#'   ? std::to_string(random() % 10)
              : sign == '~' ? std::string(random() % 2, '-')
              : sign == '@' ? texts[random() % std::size(texts)]
                            : std::string(1, sign);
    }
    return text;
  }

  BoundExpr constant(std::size_t column) {
    const Query query = parsed_key_query("SELECT " + literal(column) + " FROM T", "UTC");
    const SqlResult<BoundExpr> bound = bind_expression(*query.select[0].expr, {.rules = postgres_expression_rules()});
    REQUIRE_MESSAGE(bound, bound.error().text);
    REQUIRE_MESSAGE(bound->constant() != nullptr, samples[column].literal);
    return *bound;
  }

  std::string condition(int depth) {
    if (depth > 0)
      return fmt::format("({} {} {})", condition(depth - 1), random() % 3 == 0 ? "OR" : "AND", condition(0));
    const std::size_t column = random() % 4 == 0 ? 1 : 0;
    const char* forms[] = {"{0} = {1}",  "{0} < {1}",  "{0} <= {1}",        "{1} < {0}",
                           "{0} >= {1}", "{0} <> {1}", "{0} IN ({1}, {2})", "{0} BETWEEN {1} AND {2}"};
    if (samples[column].literal == "'@@'" && random() % 6 == 0)
      return fmt::format("{} LIKE {}", table->columns[column].name, random() % 2 == 0 ? "'a%'" : "'ä_'");
    return fmt::format(fmt::runtime(forms[random() % std::size(forms)]), table->columns[column].name, literal(column),
                       literal(column));
  }

  Row readable(const Row& key) const {
    Row row(system_columns);
    row.insert(row.end(), key.begin(), key.end());
    return row;
  }
};

TEST_CASE("the bytes of keys compare as their values do") {
  for (unsigned seed = 0; seed < 3 * std::size(key_samples); ++seed) {
    const KeySampleTable sample(seed);
    INFO(sample.samples[0].literal, sample.samples[0].collation, " ", sample.samples[1].literal);
    if (std::ranges::any_of(sample.table->columns, is_mysql_enum, &Column::type)) continue;  // `<` has another order
    Layout layout;
    for (const char* name : {"A", "B", "C", "D"})
      layout.add(make_column("", name), sample.table->columns[layout.size() % 2].type);
    Scope scope = layout.scope(sample.catalog);
    scope.rules = postgres_expression_rules();
    if (const std::string name = default_collation(sample.table->columns); !name.empty()) scope.rules.collation = name;
    const Query query = parsed_key_query(
        "SELECT A < C OR (A IS NOT NULL AND C IS NULL) OR (A IS NOT DISTINCT FROM C AND (B < D OR (B IS NOT NULL AND D "
        "IS NULL))) FROM T",
        "UTC");
    const BoundExpr precedes = bind_expression(*query.select[0].expr, scope).value();
    std::string error;
    for (const auto& [first_bytes, first] : sample.keys) {
      for (const auto& [second_bytes, second] : sample.keys)
        if (precedes.test(Row{first[0], first[1], second[0], second[1]}, error) != (first_bytes < second_bytes))
          FAIL("differs: ", first_bytes, " ", second_bytes);
    }
    CHECK(error.empty());
  }
}

TEST_CASE("a query has the same first rows if it reads only its ranges, in both dialects") {
  const char* orders[] = {"A", "A DESC", "A, B", "A DESC, B DESC", "A, B DESC", "B", "A NULLS FIRST", "A DESC, B"};
  for (unsigned seed = 0; seed < 2 * std::size(key_samples); ++seed) {
    KeySampleTable sample(seed);
    const KeyOrder order(*sample.table);
    int narrowed = 0;
    for (unsigned turn = 0; turn < 40; ++turn) {
      const std::string zone = turn % 4 == 0 ? "" : "UTC";
      const std::string text =
          fmt::format("SELECT A FROM T WHERE {} ORDER BY {} LIMIT {}", sample.condition(turn % 3 == 0 ? 2 : 0),
                      orders[sample.random() % std::size(orders)], turn % 5 == 0 ? 99 : 3);
      INFO(text, " ", zone, " ", seed);
      const SqlResult<SortPlan> sort = plan_sort(parsed_key_query(text, zone), sample.catalog);
      if (!sort && zone.empty()) continue;  // ksqlDB lacks some of the types
      REQUIRE_MESSAGE(sort, sort.error().text);
      const SqlResult<PullPlan> plan = plan_pull_query(sort->query, sample.catalog, {}, sort->page);
      if (!plan && zone.empty()) continue;
      REQUIRE_MESSAGE(plan, plan.error().text);
      if (!plan->ranges) continue;
      CHECK(plan->ranges->order == order.name());
      std::string error;
      const auto add = [&](const Row& key, SortedRows& rows) {
        Row selected;
        for (const BoundExpr& column : plan->select) selected.push_back(column.evaluate(sample.readable(key), error));
        const bool matches = plan->where.test(sample.readable(key), error);
        if (matches) rows.add(selected);
        return matches;
      };
      SortedRows all(sort->keys, sort->query.limit), found(sort->keys, sort->query.limit);
      for (const auto& [bytes, key] : sample.keys) add(key, all);
      std::size_t read = 0;
      for (const KeyRange& range : plan->ranges->ranges) {
        std::vector<std::pair<std::string, Row>> inside(sample.keys.lower_bound(range.from),
                                                        sample.keys.upper_bound(range.to));
        if (plan->ranges->limit && plan->ranges->limit->descends) std::ranges::reverse(inside);
        RangeCounter counter(order, plan->ranges->limit);
        for (auto entry = inside.begin(); entry != inside.end() && counter.needs(entry->second); ++entry, ++read)
          if (add(entry->second, found)) counter.count(entry->second);
      }
      narrowed += read < 10 ? 1 : 0;
      CHECK(std::ranges::equal(all.take(), found.take(), [&](const Row& first, const Row& second) {
        return !row_precedes(sort->keys, first, second) && !row_precedes(sort->keys, second, first);
      }));
    }
    // Only its order narrows the search for an array.
    CHECK_MESSAGE(narrowed >= (sample.table->columns[0].type.is_nested() ? 1 : 3), sample.samples[0].literal);
  }
}

// Reads only the ranges of each scan.
class KeySampleHost final : public PullHost {
 public:
  explicit KeySampleHost(const KeySampleTable& sample) : sample_(sample), order_(*sample.table) {}

  // The first column as text, or the error.
  std::string run(const std::string& text, const std::string& zone) {
    SqlResult<PullTree> planned = plan_pull_tree(parsed_key_query(text, zone), sample_.catalog, {});
    if (!planned) return planned.error().text;
    tree_ = std::move(*planned);
    visited = 0;
    std::string result;
    PullState state(*this);
    tree_.rows(state, [&](RowView row) {
      result += value_text(row[0], tree_.columns[0].type);
      return true;
    });
    return state.is_ok() ? result : state.result().error().text;
  }

  SqlResult<void> read(std::size_t scan, const RowVisitor& visit) override {
    const PullPlan& plan = tree_.scans.at(scan);
    const KeyRanges wanted = plan.ranges.value_or(KeyRanges{.ranges = {KeyRange()}});
    for (const KeyRange& range : wanted.ranges) {
      std::vector<std::pair<std::string, Row>> inside(sample_.keys.lower_bound(range.from),
                                                      sample_.keys.upper_bound(range.to));
      if (wanted.limit && wanted.limit->descends) std::ranges::reverse(inside);
      RangeCounter counter(order_, wanted.limit);
      for (auto entry = inside.begin(); entry != inside.end() && counter.needs(entry->second); ++entry, ++visited) {
        const Row readable = sample_.readable(entry->second);
        std::string error;
        if (plan.where && !plan.where.test(readable, error)) continue;
        Row row;
        for (const BoundExpr& column : plan.select) row.push_back(column.evaluate(readable, error));
        counter.count(entry->second);
        if (!visit(row)) return {};
      }
    }
    return {};
  }
  bool tick() override { return true; }
  bool resize(std::size_t /*bytes*/) override { return true; }
  SqlResult<SpillFilePtr> open_spill_file() override { return unavailable("There is no disk."); }

  std::size_t visited = 0;

 private:
  const KeySampleTable& sample_;
  KeyOrder order_;
  PullTree tree_;
};

TEST_CASE("MIN and MAX of a key read few rows, and have the result of all rows") {
  for (unsigned seed = 0; seed < 2 * std::size(key_samples); ++seed) {
    KeySampleTable sample(seed);
    KeySampleHost host(sample);
    for (unsigned turn = 0; turn < 16; ++turn) {
      const std::string zone = turn % 4 == 3 ? "" : "UTC";
      const std::string call = fmt::format("{}({})", turn % 2 == 0 ? "MIN" : "MAX", turn % 5 == 4 ? "B" : "A");
      const std::string rest = turn < 2 ? "FROM T" : "FROM T WHERE " + sample.condition(turn % 3 == 0 ? 1 : 0);
      INFO(call, " ", rest, " ", zone, " ", seed);
      // The count needs all rows.
      const std::string expected = host.run(fmt::format("SELECT {}, COUNT(*) {}", call, rest), zone);
      CHECK(host.run(fmt::format("SELECT {} {}", call, rest), zone) == expected);
      const Type& type = sample.table->columns[0].type;
      if (turn < 2 && !type.is_nested() && !is_mysql_enum(type)) CHECK(host.visited < sample.keys.size());
    }
  }
}

TEST_CASE("MIN and MAX of a key read few rows also together, and in a subquery") {
  const KeySampleTable sample(1);
  KeySampleHost host(sample);
  for (const char* text : {"SELECT MAX(A) - MIN(A) FROM T", "SELECT (SELECT MAX(A) FROM T) - (SELECT MIN(A) FROM T)"}) {
    const std::string expected = host.run("SELECT MAX(A + 0) - MIN(A + 0) FROM T", "UTC");
    CHECK(host.run(text, "UTC") == expected);
    CHECK(host.visited < sample.keys.size() / 2);
  }
}

TEST_CASE("the bytes of an order do not change under its name") {
  const KeyOrder order({.columns = *parse_schema("A INT KEY, B STRING KEY, C ARRAY<STRING> KEY, D DOUBLE KEY")});
  const Row key{Value::int32(-2), Value::string("é"), Value::array({Value::string("a"), Value()}), Value()};
  std::string bytes;
  order.append(&key, bytes);
  CHECK(order.name() == "1; INTEGER  ; STRING  C; ARRAY<STRING>  C; STRING  C; DOUBLE  ");
  CHECK(hex_of_key(bytes) == "007ffffffffffffffe00c3a90000003130303631213200000100");
  // If this fails, raise key_order_version. The weights of collations are left out, since the name covers them.
  std::string all, digest;
  for (unsigned seed = 0; seed < std::size(key_samples); ++seed) {
    KeySampleTable sample(seed);
    const Type type = sample.table->columns[0].type.with_collation({});
    const KeyOrder of_type({.columns = {{"A", type, ColumnRole::key}}});
    sample.random.seed(seed);
    for (int count = 0; count < 20; ++count) of_type.append_column(0, *sample.constant(0).constant(), all);
  }
  append_digest(digest, all);
  CHECK(hex_of_key(digest) == "3887a377f244e9b7f7cbdfb8ad726e1f");
}

}  // namespace
}  // namespace highwater::sql
