#include "connect/connectors/iceberg/sink/changes.h"

#include <algorithm>
#include <map>
#include <numeric>
#include <set>
#include <tuple>
#include <utility>

#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"
#include "connect/api/change_headers.h"
#include "connect/connectors/iceberg/sink/stored_rows.h"
#include "connect/connectors/origins/removals.h"

namespace highwater::connect::iceberg {
namespace {

// Of an entry of the hash table, and of its place in the sorted lists.
constexpr std::size_t change_overhead = 208;
constexpr std::size_t origins_overhead = 256;
// The search for stored keys costs at most a multiple of the commit.
constexpr std::int64_t min_searched_keys = 1000, searched_rows_per_key = 64, searched_deletes_per_key = 2;

Value origin_cell(const origins::Origin& origin) {
  if (origin.name.empty()) return {};
  return Value::structure({Value::string(origin.name), Value::int64(origin.changed_us), Value::int64(origin.sent_us),
                           origin.displaced.empty() ? Value() : Value::string(origin.displaced)});
}

RowOptions for_keys(RowOptions options) {
  options.ignores_unknown_fields = true;
  return options;
}

}  // namespace

DeleteLayout::DeleteLayout(KeyColumns columns, RowOptions options, FileLayout layout)
    : key(std::move(columns)),
      converter(key.root(), for_keys(std::move(options))),
      files(std::make_shared<const FileLayout>(std::move(layout))) {}

std::optional<PartitionSpec> DeleteLayout::spec_for(const TableMetadata& table, const KeyColumns& columns) {
  if (table.specs.size() == 1) {
    auto own = PartitionSpec::parse(table.specs.begin()->second, {.root = columns.root()});
    if (own) return std::move(*own);
  }
  for (const auto& [id, spec] : table.specs)
    if (table.is_unpartitioned(id)) return PartitionSpec{.id = id};
  return std::nullopt;
}

Field origin_column() {
  return {.name = "_highwater_origin",
          .children = {{.name = "name", .kind = Kind::string},
                       {.name = "changed_us", .kind = Kind::int64},
                       {.name = "sent_us", .kind = Kind::int64},
                       {.name = "displaced", .kind = Kind::string}}};
}

bool is_origin_column(const Field& column) {
  const Field own = origin_column();
  return column.name == own.name && std::ranges::equal(column.children, own.children, {}, &Field::kind, &Field::kind);
}

origins::Origin origin_in(const Value& cell) {
  if (cell.is_null() || cell[0].is_null()) return {};
  const auto time_in = [](const Value& number) { return std::clamp<std::int64_t>(number.as_int(), 0, INT64_MAX / 2); };
  return {.name = std::string(cell[0].as_string()),
          .changed_us = time_in(cell[1]),
          .sent_us = time_in(cell[2]),
          .displaced = std::string(cell[3].as_string())};
}

Changes::Changes(CatalogTable& table, DataFiles& rows, std::shared_ptr<const DeleteLayout> layout, Usage& usage,
                 std::optional<std::size_t> origin_column)
    : table_(table),
      rows_(rows),
      layout_(std::move(layout)),
      usage_(usage),
      deletes_(table, layout_->files, usage),
      stored_deletes_(table, layout_->files, usage),
      origin_column_(origin_column) {}

void Changes::store(const Value& key, Change change) {
  const auto [entry, is_added] = changes_.try_emplace(key);
  const std::size_t freed = is_added ? 0 : entry->second.row.memory_bytes();
  const std::size_t overhead = change_overhead + (change.origins ? origins_overhead : 0);
  const std::size_t taken = change.row.memory_bytes() + (is_added ? overhead + key.memory_bytes() : 0);
  bytes_ += taken - freed;
  usage_.bytes += taken - freed;
  entry->second = std::move(change);
}

void Changes::upsert(const Value& key, Value row, std::vector<std::size_t> unchanged, const origins::Origin& origin,
                     const Record& record) {
  Change change{.row = std::move(row), .unchanged = std::move(unchanged), .is_new = truncates_};
  if (origin_column_) {
    const auto found = changes_.find(key);
    change.origins = found != changes_.end() ? found->second.origins : std::make_shared<Origins>();
    std::optional<origins::Origin>& writer = change.origins->writer;
    if (origin.is(change.origins->rival)) change.origins->rival.clear();
    const std::string displaced = writer ? origins::displaced_after(origin, *writer, {}) : "";
    if (writer && !origins::may_write(origin, *writer)) {
      writer->displaced = displaced;
      found->second.row.mutable_items()[*origin_column_] = origin_cell(*writer);
      return;
    }
    // With an insert before it, the commit may move the row here.
    const bool is_update = origin.is_update && (!writer || writer->is_update);
    const bool is_repair = origin.is_repair || (writer && writer->is_repair && origin.is(writer->name));
    // The earliest time counts for an unlisted row.
    if (!writer || !origin.is(writer->name)) change.origins->first_sent_us = origin.sent_us;
    writer = origin;
    writer->displaced = displaced;
    writer->is_update = is_update;
    writer->is_repair = is_repair;
    change.row.mutable_items()[*origin_column_] = origin_cell(*writer);
  }
  if (const auto found = change.unchanged.empty() ? changes_.end() : changes_.find(key); found != changes_.end()) {
    const Change& earlier = found->second;
    change.is_new = earlier.is_new || earlier.row.is_null();
    std::erase_if(change.unchanged, [&](std::size_t column) {
      if (earlier.row.is_null() || std::ranges::count(earlier.unchanged, column) > 0) return false;
      change.row.mutable_items()[column] = earlier.row[column];
      return true;
    });
  }
  if (!change.unchanged.empty())
    change.place =
        std::make_shared<table_copy::Place>(origins::partition_of(record), record.origin->offset, origin.name);
  store(key, std::move(change));
}

void Changes::remove(const Value& key, const origins::Origin& origin) {
  if (!origin_column_) return store(key, {});
  const auto found = changes_.find(key);
  const auto known = found != changes_.end() ? found->second.origins : std::make_shared<Origins>();
  const bool is_writer = known->writer && origins::may_delete(origin, known->writer->name);
  if (std::ranges::count(known->deleters, origin.name, &origins::Origin::name) == 0) {
    known->deleters.push_back(origin);
    if (is_writer) known->deleters.back().sent_us = known->first_sent_us;
  }
  if (origin.is(known->rival)) known->rival.clear();
  const std::string rival(known->writer ? origins::rival_of(*known->writer, {}) : "");
  if (known->writer && !is_writer) {
    if (!origin.is(rival)) return;
    known->writer->displaced.clear();
    found->second.row.mutable_items()[*origin_column_] = origin_cell(*known->writer);
    return;
  }
  // The displaced row is no longer at hand.
  if (!origins::may_delete(origin, rival)) known->rival = origins::displaced_by_both(known->rival, rival, {});
  known->writer.reset();
  store(key, {.origins = known});
}

Changes::Verdict Changes::judge(const Origins& known, origins::Origin owner) const {
  using enum origins::Deletion;
  const auto owner_for = [&](const origins::Origin& change) {
    origins::Origin seen = owner;
    if (owner.name.empty()) seen.displaced = table_origins_.rival_of_rest(change);
    return seen;
  };
  const std::string stored = owner.displaced, rival(origins::rival_of(owner, table_origins_));
  const auto is_rival = [&](const origins::Origin& deleter) { return !rival.empty() && deleter.is(rival); };
  if (std::ranges::any_of(known.deleters, is_rival)) owner.displaced.clear();
  Verdict verdict{.deletion = keeps, .displaced = owner.displaced};
  for (const origins::Origin& deleter : known.deleters) {
    const origins::Deletion deletion =
        is_rival(deleter) ? keeps : origins::deletion_of(deleter, owner_for(deleter), table_origins_);
    if (deletion == removes) return {};
    verdict.deletion = std::max(verdict.deletion, deletion);
  }
  verdict.applies = verdict.deletion == removes_in_doubt;
  if (known.writer) {
    origins::Origin earliest = *known.writer;
    earliest.sent_us = known.first_sent_us;
    verdict = {.applies = origins::may_write(*known.writer, owner),
               .displaced = origins::displaced_by_both(
                   origins::displaced_after(*known.writer, owner_for(earliest), table_origins_),
                   known.writer->displaced, table_origins_)};
  }
  if (!verdict.applies && verdict.displaced != stored) verdict.amended_us = owner.sent_us;
  return verdict;
}

// Nothing changes unless all rows were read, so it may be repeated.
TaskResult<> Changes::amend_rows(const std::string& branch) {
  WantedValues wanted{.column = layout_->key.root().children.front()};
  for (const auto& [key, known] : conditional_)
    if (known->verdict.amended_us) wanted.values.insert(key[0]);
  if (wanted.values.empty()) return {};
  std::vector<std::size_t> columns(rows_.layout().schema.root.children.size());
  std::iota(columns.begin(), columns.end(), 0);
  std::vector<std::pair<Value, Change>> amended;
  HW_TRY(read_stored_rows(table_, branch, rows_.layout().schema, columns, wanted, [&](const Value& stored) {
    const Result<Value> key = layout_->key.key_of(stored);
    const auto found = key ? conditional_.find(*key) : conditional_.end();
    if (found == conditional_.end() || !found->second->verdict.amended_us) return;
    origins::Origin owner = origin_in(stored[*origin_column_]);
    owner.displaced = found->second->verdict.displaced;
    Change& change = amended.emplace_back(*key, Change{.row = stored, .origins = found->second}).second;
    change.row.mutable_items()[*origin_column_] = origin_cell(owner);
  }));
  for (const auto& [key, known] : conditional_)
    if (known->verdict.amended_us) amended_ += changes_.erase(key);
  for (auto& [key, change] : amended) store(key, std::move(change));
  return {};
}

TaskResult<> Changes::visit_owners(const std::string& branch,
                                   const std::function<void(const Value&, Origins&, const origins::Origin&)>& visit) {
  WantedValues wanted{.column = layout_->key.root().children.front()};
  for (const auto& [key, known] : conditional_) wanted.values.insert(key[0]);
  std::vector<std::size_t> columns = layout_->key.top_level_columns();
  columns.push_back(*origin_column_);
  const auto check = [&](const Value& stored) {
    const Result<Value> key = layout_->key.key_of(stored);
    const auto found = key ? conditional_.find(*key) : conditional_.end();
    if (found != conditional_.end()) visit(*key, *std::shared_ptr(found->second), origin_in(stored[*origin_column_]));
  };
  HW_ASSIGN(checked_snapshot_, read_stored_rows(table_, branch, rows_.layout().schema, columns, wanted, check));
  return {};
}

TaskResult<> Changes::keep_rows_of_others(const std::string& branch, const origins::TableOrigins& table,
                                          const OnDelete& on_delete) {
  if (!origin_column_ || truncates_ || changes_.empty()) return {};
  table_origins_ = table;
  for (const auto& [key, change] : changes_) {
    const Origins& known = *change.origins;
    if (!known.rival.empty()) on_delete(origins::Deletion::removes_in_doubt);
    if (std::ranges::count(known.deleters, "", &origins::Origin::name) == 0) conditional_[key] = change.origins;
  }
  if (conditional_.empty()) return {};
  HW_TRY(visit_owners(branch, [&](const Value& key, Origins& known, const origins::Origin& owner) {
    const Verdict verdict = judge(known, owner);
    if (verdict.deletion != origins::Deletion::removes) on_delete(verdict.deletion);
    known.verdict = verdict;
    if (verdict.amended_us) return;
    if (!verdict.applies) {
      conditional_.erase(key);
      changes_.erase(key);
    } else if (known.writer && !verdict.displaced.empty()) {
      known.writer->displaced = verdict.displaced;
      changes_.at(key).row.mutable_items()[*origin_column_] = origin_cell(*known.writer);
    }
  }));
  return amend_rows(branch);
}

TaskResult<bool> Changes::touches_rows_of_others(const std::string& branch, std::optional<std::int64_t> head) {
  if (conditional_.empty() || head == checked_snapshot_) return false;
  bool has_found = false;
  std::size_t amended = 0;
  HW_TRY(visit_owners(branch, [&](const Value& /*key*/, const Origins& known, const origins::Origin& owner) {
    const Verdict now = judge(known, owner);
    has_found = has_found || ((now != Verdict() || known.verdict.amended_us) && now != known.verdict);
    amended += known.verdict.amended_us ? 1U : 0U;
  }));
  return has_found || amended != amended_;
}

void Changes::truncate() {
  changes_.clear();
  usage_.bytes -= std::exchange(bytes_, 0);
  truncates_ = true;
}

bool Changes::remove_lacking(const Record& truncate, std::span<const std::int64_t> boundary) {
  // A re-read keeps the stored rows, which may have the values.
  const bool keeps_rows = !origins::header_text(truncate, reread_begin_header).empty();
  const origins::Origin origin = origins::origin_of(truncate);
  bool has_removed = false;
  for (auto& [key, change] : changes_) {
    if (!change.place || (keeps_rows && !change.is_new) || !change.place->precedes(truncate, origin, boundary))
      continue;
    remove(key, origin);
    has_removed = has_removed || !change.place;
  }
  return has_removed;
}

TaskResult<std::optional<std::string>> Changes::fill_unchanged(const std::string& branch) {
  std::set<std::size_t> wanted;
  for (const auto& [key, change] : changes_)
    if (!change.is_new) wanted.insert(change.unchanged.begin(), change.unchanged.end());
  if (!wanted.empty()) {
    for (const std::size_t column : layout_->key.top_level_columns()) wanted.insert(column);
    HW_TRY(read_unchanged(branch, {wanted.begin(), wanted.end()}));
  }
  std::optional<std::string> lacking;
  for (auto& [key, change] : changes_) {
    if (change.unchanged.empty()) continue;
    change.is_new = true;
    lacking = printable(rows_.layout().schema.root.children[change.unchanged.front()].name);
  }
  return lacking;
}

TaskResult<> Changes::read_unchanged(const std::string& branch, std::vector<std::size_t> columns) {
  WantedValues wanted{.column = layout_->key.root().children.front()};
  for (const auto& [key, change] : changes_)
    if (!change.is_new && !change.unchanged.empty()) wanted.values.insert(key[0]);
  HW_TRY(read_stored_rows(table_, branch, rows_.layout().schema, columns, wanted, [this](const Value& stored) {
    const Result<Value> key = layout_->key.key_of(stored);
    const auto found = key ? changes_.find(*key) : changes_.end();
    if (found == changes_.end() || found->second.is_new || found->second.unchanged.empty()) return;
    Change filled{.row = found->second.row, .origins = found->second.origins};
    for (const std::size_t column : found->second.unchanged) filled.row.mutable_items()[column] = stored[column];
    store(*key, std::move(filled));
  }));
  return {};
}

void Changes::find_stored_keys(const std::string& branch) {
  const std::int64_t count = std::ssize(changes_);
  if (count < min_searched_keys || truncates_) return;
  WantedValues wanted{.column = layout_->key.root().children.front(),
                      .max_rows = searched_rows_per_key * count,
                      .max_deletes = searched_deletes_per_key * count};
  for (const auto& [key, change] : changes_) wanted.values.insert(key[0]);
  const auto visit = [this](const Value& stored) {
    const Result<Value> key = layout_->key.key_of(stored);
    if (const auto found = key ? changes_.find(*key) : changes_.end(); found != changes_.end())
      found->second.is_stored = true;
  };
  // After an error, all keys are deleted.
  searched_snapshot_ =
      read_stored_rows(table_, branch, rows_.layout().schema, layout_->key.top_level_columns(), wanted, visit)
          .value_or(std::nullopt);
}

void Changes::find_replaced_files(const std::string& branch, std::int64_t max_deletes) {
  std::map<std::string, bool> has_rows;  // by manifest
  auto current = has_rows.end();
  const auto visit = [&](const Value& stored) {
    if (current->second) return;
    const Result<Value> key = layout_->key.key_of(stored);
    current->second = !key || !changes_.contains(*key);
  };
  const auto on_file = [&](const std::string& manifest) { current = has_rows.try_emplace(manifest).first; };
  replaced_ = {read_stored_rows(table_, branch, rows_.layout().schema, layout_->key.top_level_columns(),
                                {.max_deletes = max_deletes}, visit, on_file)
                   .value_or(std::nullopt)};
  for (const auto& [manifest, is_needed] : has_rows)
    if (!is_needed) replaced_.manifests.insert(manifest);
}

// By partition, so that one file is open at a time, and then by key, which gives row groups narrow bounds.
Result<void> Changes::sort() {
  for (const auto& [key, change] : std::exchange(changes_, {})) {
    HW_ASSIGN(Value partition, deletes_.layout().spec.partition_of(key));
    if (searched_snapshot_ && change.is_stored) stored_keys_.push_back({partition, key, key});
    if (!truncates_) old_keys_.push_back({std::move(partition), key, key});
    if (change.row.is_null()) continue;
    HW_ASSIGN(partition, rows_.layout().spec.partition_of(change.row));
    new_rows_.push_back({std::move(partition), key, change.row});
  }
  const auto descending = [](const Entry& left, const Entry& right) {
    return std::tie(left.partition, left.key) > std::tie(right.partition, right.key);
  };
  for (Pending* pending : {&new_rows_, &old_keys_, &stored_keys_}) std::ranges::sort(*pending, descending);
  return {};
}

TaskResult<> Changes::write(Pending& pending, DataFiles& files) {
  while (!pending.empty()) {
    const Entry entry = std::move(pending.back());
    pending.pop_back();
    if (const auto appended = files.append(entry.row); !appended)
      return fatal("Cannot write a row: " + appended.error().text);
    HW_TRY(pending.empty() || pending.back().partition != entry.partition ? files.complete_all() : files.upload());
  }
  return {};
}

TaskResult<Append::Deletes> Changes::write(const std::string& branch) {
  find_stored_keys(branch);
  if (const auto sorted = sort(); !sorted) return fatal("Cannot write a row: " + sorted.error().text);
  HW_TRY(write(new_rows_, rows_));
  HW_TRY(write(old_keys_, deletes_));
  HW_TRY(write(stored_keys_, stored_deletes_));
  usage_.bytes -= std::exchange(bytes_, 0);
  HW_ASSIGN(ManifestFile all, deletes_.finish());
  HW_ASSIGN(ManifestFile stored, stored_deletes_.finish());
  return Append::Deletes{.keys = {&deletes_, std::move(all)},
                         .stored_keys = {&stored_deletes_, std::move(stored)},
                         .searched_snapshot = searched_snapshot_,
                         .truncates = truncates_,
                         .replaced = replaced_};
}

}  // namespace highwater::connect::iceberg
