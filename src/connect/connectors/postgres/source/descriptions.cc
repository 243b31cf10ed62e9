#include "connect/connectors/postgres/source/descriptions.h"

#include <fmt/core.h>

#include <utility>

#include "common/foundation/base/try.h"
#include "connect/connectors/postgres/source/row_evidence.h"

namespace highwater::connect::postgres_source {
namespace {

constexpr std::size_t max_descriptions_per_check = 200;  // each takes three queries

}  // namespace

void Descriptions::begin_check() {
  described_.clear();
  checked_doubts_.clear();
}

void Descriptions::describe(postgres::Connection& connection, const CapturedTable& table, const ColumnState& columns) {
  const std::string name = full_name(table.relation);
  std::string version = fmt::format("{} {} {} {} {} {}", table.relation.id, columns.xmin_hash, columns.labels,
                                    columns.unique_indexes, table.is_published, table.published_columns.dump());
  if (const Description* known = find_value(descriptions_, name); known != nullptr && known->version == version) return;
  descriptions_.erase(name);
  if (described_.size() >= max_descriptions_per_check) return doubt(name);
  described_.insert(name);
  TaskResult<Description> description = read(connection, table);
  if (!description && may_pass(description.error())) return doubt(name);
  // Any other error fails the task once the table has a change.
  Description& known = descriptions_[name] = std::move(description).value_or(Description());
  known.version = std::move(version);
}

TaskResult<Descriptions::Description> Descriptions::read(postgres::Connection& connection, const CapturedTable& table) {
  HW_ASSIGN(const Attributes attributes, list_attributes(connection, table.relation));
  if (attributes.empty()) return {};
  const Relation relation = table.published(attributes);
  HW_ASSIGN(const Table events, describe_table(connection, relation, attributes, options_,
                                               Logger(silent_log_sink(), ""), history_.follow(relation, attributes)));
  std::vector<Record> truncate;
  events.append_truncate({}, truncate);
  return Description{.shape = events.events().shape(relation.schema, relation.name, std::move(truncate.front())),
                     .forms = read_forms(events.events(), attributes)};
}

std::string Descriptions::forms_of(const std::string& table) const {
  const Description* known = find_value(descriptions_, table);
  return known == nullptr ? "" : known->forms;
}

void Descriptions::end_check(const std::set<std::string>& captured, const Visibility& visibility) {
  std::erase_if(descriptions_, [&](const auto& entry) { return !captured.contains(entry.first); });
  std::erase_if(checked_doubts_, [&](const std::string& table) { return !captured.contains(table); });
  std::map<std::string, std::shared_ptr<const TableShape>> shapes;
  for (const auto& [name, description] : descriptions_)
    if (description.shape) shapes.emplace(name, description.shape);
  if (!checked_ || *checked_ != shapes || unsettled_ != checked_doubts_) shapes_.reset();
  checked_ = std::make_shared<Shapes>(std::move(shapes));
  unsettled_ = std::exchange(checked_doubts_, {});
  on_unchanged(visibility);
}

void Descriptions::on_sign(const std::string& table, std::uint32_t transaction) {
  const auto [sign, is_new] = signs_.try_emplace(table);
  if (transaction != 0) sign->second = transaction;
  if (is_new) shapes_.reset();
}

void Descriptions::on_unchanged(const Visibility& visibility) {
  const auto is_seen = [&](const auto& sign) { return sign.second == 0 || !visibility.misses_streamed(sign.second); };
  if (std::erase_if(signs_, is_seen) > 0) shapes_.reset();
}

const TableShapes& Descriptions::shapes() const {
  if (shapes_ || !checked_) return shapes_;
  if (!has_doubts()) return shapes_ = checked_;
  auto shapes = *checked_;
  for (const std::string& table : unsettled_) shapes[table] = nullptr;
  for (const auto& [table, transaction] : signs_) shapes[table] = nullptr;
  return shapes_ = std::make_shared<Shapes>(std::move(shapes));
}

}  // namespace highwater::connect::postgres_source
