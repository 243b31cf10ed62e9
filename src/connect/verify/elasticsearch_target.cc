#include "common/foundation/base/whole_number.h"
#include "common/http/url.h"
#include "connect/connectors/web/elasticsearch/mappings.h"
#include "connect/connectors/web/elasticsearch/servers.h"
#include "connect/connectors/web/elasticsearch/sink.h"
#include "connect/verify/connector.h"
#include "connect/verify/target.h"
#include "serde/cdc/members.h"

namespace highwater::connect::verify {
namespace {

using comparison::Kind;

// Documents keep their values as they were written, so all numbers are alike.
Kind kind_of(std::string_view type) {
  const auto is_among = [&](std::string_view types) { return std::ranges::count(http::split_list(types), type) > 0; };
  if (is_among("boolean,byte,short,integer,long,unsigned_long,float,double,scaled_float")) return Kind::integer;
  if (is_among("text,keyword,wildcard,binary")) return Kind::text;
  return type.starts_with("date") ? Kind::instant : Kind::other;
}

comparison::ColumnType type_of(const Json& property) {
  const std::string& type = property["type"].text();
  return {.kind = kind_of(type), .name = type.empty() ? "object" : type, .server = comparison::Server::search};
}

struct Index final : comparison::Table {
  Index(elasticsearch::Servers& cluster, Json stored) : servers(cluster), mapping(std::move(stored)) {
    for (const auto& [field, property] : mapping["properties"].members()) columns.push_back({field, type_of(property)});
  }

  // The mapping nests a name with dots, and omits new fields unless it is dynamic. The documents have both as written.
  void add_unlisted_column(const std::string& column, const comparison::ColumnType& source) override {
    if (std::ranges::count(columns, column, &comparison::Column::name) > 0) return;
    if (const Json& property = elasticsearch::property_in(mapping, column); !property.is_null()) {
      columns.push_back({column, type_of(property)});
    } else if (mapping["enabled"] == false || (mapping.contains("dynamic") && mapping["dynamic"].text() != "true")) {
      // Nothing tells how a time is encoded there.
      const Kind kind = source.kind <= Kind::bytes ? Kind::text : Kind::other;
      columns.push_back({column, {.kind = kind, .name = "unmapped", .server = comparison::Server::search}});
    }
  }

  TaskResult<> scan(std::span<const std::size_t> wanted, const comparison::OnRow& on_row) override {
    std::vector<comparison::Cell> cells(wanted.size());
    std::vector<std::string> texts(wanted.size());
    const auto on_page = [&](std::span<const Json> hits) -> TaskResult<> {
      for (const Json& hit : hits) {
        if (!hit.contains("_source")) return fatal("The index " + name + " does not keep its documents in _source");
        for (std::size_t i = 0; i < cells.size(); ++i) {
          const Json& value = hit["_source"][columns[wanted[i]].name];
          texts[i] = value.is_string() ? value.text() : value.dump();
          if (const auto ms = whole_number<std::int64_t>(texts[i]); ms && columns[wanted[i]].type.kind == Kind::instant)
            comparison::append_timestamp(texts[i].erase(), *ms, 1'000'000);
          cells[i] = value.is_null() ? comparison::Cell() : texts[i];
        }
        HW_TRY(on_row(cells));
      }
      return {};
    };
    return servers.scroll(name, R"({"size":500,"sort":"_doc"})", "The index " + name + " cannot be read", on_page);
  }

  elasticsearch::Servers& servers;
  Json mapping;
};

class SearchTarget final : public Target {
 public:
  SearchTarget(const Config& config, elasticsearch::Servers servers)
      : options_(elasticsearch::document_options(config)), servers_(std::move(servers)) {
    if (options_.ignores_keys || !options_.topics_ignoring_keys.empty()) appends = "the sink ignores keys";
    if (options_.on_tombstone != elasticsearch::OnTombstone::remove)
      deletes_missing = "behavior.on.null.values is not delete";
    creates_tables = adds_columns = is_index = true;
  }

  Result<std::vector<Landing>> landings(const Record& given) override {
    Record record = given;
    elasticsearch::unwrap_event(record, options_);
    const auto& [schema, row] = record.value;
    if (row.is_null() && !deletes_missing.empty()) return {};
    HW_ASSIGN(std::string index, elasticsearch::index_of(record, options_));
    Landing landing{std::move(index), row.is_null()};
    for (std::size_t i = 0; cdc::has_members(row, schema) && i < row.size(); ++i)
      landing.columns.push_back(
          {std::string(cdc::member_of(row, schema, i).name), cdc::member_of(row, schema, i).value});
    return std::vector{std::move(landing)};
  }

  TaskResult<std::shared_ptr<comparison::Table>> open(const std::string& name) override {
    const auto response = servers_.call("GET", "/" + http::escape(name) + "/_mapping");
    if (!response || response->status != 404)
      HW_TRY(elasticsearch::checked_body(response, "The mapping of the index " + name + " cannot be read"));
    auto index = std::make_shared<Index>(servers_, elasticsearch::mapping_in(*response));
    index->name = name;
    return index;
  }

  void complete(comparison::Conversion& conversion) const override {
    if (conversion.encoding == comparison::Encoding::none) conversion.encoding = comparison::Encoding::base64;
  }

 private:
  elasticsearch::DocumentOptions options_;
  elasticsearch::Servers servers_;
};

}  // namespace

TaskResult<std::unique_ptr<Target>> elasticsearch_target(Connector& connector) {
  HW_ASSIGN(auto servers, elasticsearch::Servers::create(connector.config().own, connector));
  return std::make_unique<SearchTarget>(connector.config().own, std::move(servers));
}

}  // namespace highwater::connect::verify
