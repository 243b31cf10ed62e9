#include "connect/verify/repair/repair.h"

#include <doctest/doctest.h>
#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <deque>
#include <map>
#include <random>

#include "common/foundation/base/try.h"
#include "connect/verify/comparison/rows.h"

namespace highwater::connect::repair {
namespace {

using comparison::Cell;
using comparison::Outcome;
using comparison::Verdict;
using Notes = std::vector<std::string>;

struct StoredRow {
  std::string value;
  std::optional<std::string> parent;

  bool operator==(const StoredRow&) const = default;
};
using Content = std::map<std::string, StoredRow>;

std::string encoded_key(const std::string& id) {
  std::string key;
  comparison::append_key_part(key, id);
  return key;
}

class ContentTable final : public comparison::Table {
 public:
  ContentTable(std::string table_name, std::function<TaskResult<Content>()> read) : read_(std::move(read)) {
    name = std::move(table_name);
    columns = {{"id"}, {"v"}, {"parent"}};
  }

  TaskResult<> scan(std::span<const std::size_t>, const comparison::OnRow& on_row) override {
    HW_ASSIGN(const Content content, read_());
    for (const auto& [id, row] : content) HW_TRY(on_row(std::array<Cell, 3>{id, row.value, row.parent}));
    return {};
  }

 private:
  std::function<TaskResult<Content>()> read_;
};

// Tables with their topics and copies, whose foreign keys cascade. Time passes at each call: the application and
// another writer of the copies write, and the sink applies a random part of each topic.
class Shop final : public comparison::Pace, public Listener {
 public:
  struct Change {
    std::string id;
    std::optional<StoredRow> row;
  };

  class Pipeline final : public Copy {
   public:
    Pipeline(Shop& shop, std::string label, Pipeline* parent)
        : shop_(shop), label_(std::move(label)), parent_(parent) {}

    void write(const std::string& id, std::optional<StoredRow> row) {
      source.erase(id);
      if (row) source[id] = *row;
      topic_.push_back({id, std::move(row)});
    }
    // As if both had happened long ago.
    void add_row(const std::string& id, const StoredRow& row) {
      write(id, copy[id] = row);
      applied_ = topic_.size();
    }
    void lose_delete(const std::string& id) { source.erase(id); }
    void expire_records() { first_retained_ = topic_.size(); }

    void apply_some() {
      for (auto count = shop_.random() % (topic_.size() - applied_ + 1); count > 0; --count) {
        const Change& change = topic_[applied_++];
        if (!change.row) {
          remove(change.id);
        } else if (change.row->parent && !parent_->copy.contains(*change.row->parent)) {
          ++shop_.refusals;
        } else {
          copy[change.id] = *change.row;
        }
      }
    }

    TaskResult<comparison::Plan> plan() override {
      const auto end = [this](const Content& content) {
        return comparison::End{table_of([&content] { return content; }), {{.column = 0}, {.column = 1}, {.column = 2}}};
      };
      return comparison::Plan{
          .columns = {{"id"}, {"v"}, {"parent"}}, .key_count = 1, .sources = {end(source)}, .copy = end(copy)};
    }
    TaskResult<> watch() override {
      watched_ = topic_.size();
      return shop_.step();
    }
    TaskResult<bool> changed_keys(const std::function<void(const std::string&)>& on_key) override {
      for (std::size_t i = watched_; i < topic_.size(); ++i) on_key(encoded_key(topic_[i].id));
      return true;
    }
    TaskResult<> mark() override {
      marked_ = topic_.size();
      return shop_.step();
    }
    TaskResult<std::string> obstacle() override { return applied_ >= marked_ ? "" : fmt::format("at {}", applied_); }
    bool find_other_writers() override { return false; }

    std::string name() const override { return label_; }
    TaskResult<std::string> full_name() override { return label_; }
    TaskResult<Links> links() override {
      Links links{.is_referenced = std::ranges::count(shop_.tables, this, &Pipeline::parent_) > 0};
      if (parent_ != nullptr) links.parents = {parent_->label_};
      return links;
    }
    std::vector<Obstacles> obstacles(const comparison::Plan&) override { return {{trouble}}; }
    TaskResult<> read_sent_rows(comparison::Pace&, const std::function<bool(const std::string&)>& wants,
                                const std::function<void(const SentRow&)>& visit) override {
      for (std::size_t i = first_retained_; i < topic_.size(); ++i)
        if (const auto& [id, row] = topic_[i]; row && wants(encoded_key(id)))
          visit({0, encoded_key(id), {{"v", row->value}, {"parent", row->parent}}});
      return shop_.step();
    }
    TaskResult<std::shared_ptr<comparison::Table>> referenced_rows() override {
      return table_of([this] {
        Content rows = copy;
        std::erase_if(rows, [&](const auto& entry) { return children_of(entry.first).empty(); });
        return rows;
      });
    }
    TaskResult<std::string> request_rows(const comparison::Plan&, std::size_t,
                                         std::span<const comparison::Key> keys) override {
      HW_TRY(shop_.step());
      if (shop_.random() % 4 == 0) return "busy";
      if (!late_trouble.empty()) return fatal(late_trouble);
      ++shop_.requests;
      for (const auto& [id, row] : keys.empty() ? source : Content()) topic_.push_back({id, row});
      for (const comparison::Key& key : keys) {
        const std::string id = key[0].value_or("");
        topic_.push_back({id, source.contains(id) ? std::optional(source[id]) : std::nullopt});
      }
      return "";
    }

    Content source, copy;
    Content others;  // the rows of the other writer
    std::string trouble, late_trouble;
    Outcome outcome;

   private:
    std::shared_ptr<comparison::Table> table_of(std::function<Content()> read) {
      return std::make_shared<ContentTable>(label_, [this, read = std::move(read)] -> TaskResult<Content> {
        HW_TRY(shop_.step());
        return read();
      });
    }

    std::vector<std::pair<Pipeline*, std::string>> children_of(const std::string& id) {
      std::vector<std::pair<Pipeline*, std::string>> children;
      for (Pipeline& table : shop_.tables)
        for (const auto& [child, row] : table.copy)
          if (table.parent_ == this && row.parent == id) children.emplace_back(&table, child);
      return children;
    }

    void remove(const std::string& id) {
      shop_.lost_rows += copy.erase(id) * source.count(id);
      for (const auto& [table, child] : children_of(id)) table->remove(child);
    }

    Shop& shop_;
    std::string label_;
    Pipeline* parent_;
    std::deque<Change> topic_;
    std::size_t first_retained_ = 0, applied_ = 0, watched_ = 0, marked_ = 0;
  };

  explicit Shop(std::uint32_t seed) : random(seed) {}

  Pipeline& add(std::string name, Pipeline* parent = nullptr) {
    return tables.emplace_back(*this, std::move(name), parent);
  }

  void repair(const Settings& settings = {}, const Pipeline* only = nullptr) {
    std::vector<Candidate> candidates;
    for (Pipeline& table : tables) candidates.push_back({&table, only == nullptr || only == &table});
    plan.clear();
    repair_copies(candidates, *this, *this, {.filter_sums = 300}, settings);
  }

  TaskResult<> step() {
    for (Pipeline& table : tables) {
      if (is_busy && random() % 2 == 0) table.write("hot", StoredRow{std::to_string(random() % 3)});
      if (const std::string id = fmt::format("x{}", random() % 5); is_busy && random() % 8 == 0)
        table.copy[id] = table.others[id] = {std::to_string(random())};
      table.apply_some();
    }
    if (is_busy && random() % 40 == 0) return retriable("outage");
    return {};
  }

  TaskResult<> on_read(std::size_t) override { return {}; }
  TaskResult<> pause(Milliseconds) override {
    static_cast<void>(step());
    return {};
  }
  void report(std::string) override {}

  void on_table(std::size_t) override {}
  void on_result(std::size_t table, const Outcome& outcome) override { tables[table].outcome = outcome; }
  void on_plan(std::size_t table, std::size_t stage, const std::string& text) override {
    plan.push_back(fmt::format("{} {}: {}", stage, tables[table].name(), text));
    after_plan();
  }

  std::mt19937 random;
  std::deque<Pipeline> tables;
  bool is_busy = false;
  std::function<void()> after_plan = [] {};
  Notes plan;
  std::size_t requests = 0, refusals = 0, lost_rows = 0;
};

// Row N of a table refers to row N of its parent.
void fill_chain(Shop& shop, int rows) {
  Shop::Pipeline* parent = nullptr;
  for (const char* name : {"customers", "orders", "items"}) {
    Shop::Pipeline& table = shop.add(name, parent);
    for (int i = 0; i < rows; ++i)
      table.add_row(std::to_string(i), {"0", parent != nullptr ? std::optional(std::to_string(i)) : std::nullopt});
    parent = &table;
  }
}

void damage_chain(Shop& shop, const std::string& id) {
  const std::size_t first = shop.random() % 3;
  const auto kind = shop.random() % 5;
  if (kind == 0) shop.tables[first].copy[id].value = "wrong";
  for (std::size_t i = first; i < 3 && kind > 0; ++i) {
    Shop::Pipeline& table = shop.tables[i];
    kind == 1 ? static_cast<void>(table.copy.erase(id)) : table.lose_delete(id);
    // The other writer uses the key again, or has added a child.
    if (kind == 3) table.others[id] = table.copy[id] = {"reused", table.copy[id].parent};
    if (kind == 4) table.others[id] = table.copy[id];
  }
  if (kind == 4) shop.tables[2].others[id] = shop.tables[2].copy[id] = {"child", id};
}

}  // namespace

TEST_CASE("a repair under load and beside another writer restores each row, and harms none") {
  for (std::uint32_t seed = 0; seed < 150; ++seed) {
    CAPTURE(seed);
    Shop shop(seed);
    fill_chain(shop, 20);
    for (int id = 0; id < 20; ++id)
      if (shop.random() % 3 == 0) damage_chain(shop, std::to_string(id));
    shop.is_busy = true;
    shop.repair({.is_dry_run = true});
    CHECK(shop.requests == 0);
    shop.repair();
    CHECK(shop.refusals == 0);
    CHECK(shop.lost_rows == 0);
    for (Shop::Pipeline& table : shop.tables) {
      Content expected = table.source;
      expected.insert(table.others.begin(), table.others.end());
      expected.erase("hot");
      table.copy.erase("hot");
      CHECK(table.copy == expected);
    }
  }
}

TEST_CASE("a dry run shows the plan of the repair") {
  Shop shop(1);
  fill_chain(shop, 3);
  for (std::size_t i = 1; i < 3; ++i) {
    shop.tables[i].copy.erase("0");
    shop.tables[i].lose_delete("1");
  }
  shop.repair({.is_dry_run = true});
  const Notes shown = shop.plan;
  CHECK(shown.size() == 4);
  shop.repair();
  CHECK(shop.plan == shown);
  CHECK(shop.tables[1].outcome.verdict == Verdict::equal);
  CHECK(shop.tables[1].outcome.findings ==
        Notes{"id=0: missing in the copy (repaired)", "id=1: only in the copy (repaired)"});
}

TEST_CASE("a row whose record has expired needs the limit") {
  Shop shop(1);
  Shop::Pipeline& table = shop.add("t");
  for (const char* id : {"1", "2"}) {
    table.add_row(id, {"0"});
    table.lose_delete(id);
  }
  table.expire_records();
  shop.repair({.other_rows_limit = 1});
  CHECK(table.copy.size() == 2);
  CHECK(table.outcome.verdict == Verdict::different);
  CHECK(table.outcome.notes.at(0).contains("--delete-other-rows 2 "));
  shop.after_plan = [&] { table.copy["3"] = {"newer than the plan"}; };
  shop.repair({.other_rows_limit = 2});
  CHECK(table.copy == Content{{"3", {"newer than the plan"}}});
}

TEST_CASE("a row that someone changes after the plan is not deleted") {
  Shop shop(1);
  Shop::Pipeline& table = shop.add("t");
  table.add_row("1", {"0"});
  table.lose_delete("1");
  shop.after_plan = [&] { table.copy["1"].value = "taken over"; };
  shop.repair();
  CHECK(shop.requests == 0);
}

TEST_CASE("a parent is deleted after its child has moved to another") {
  Shop shop(1);
  fill_chain(shop, 2);
  shop.tables[1].source["1"].parent = "0";
  shop.tables[0].lose_delete("1");
  shop.repair();
  CHECK(shop.lost_rows == 0);
  for (const Shop::Pipeline& table : shop.tables) CHECK(table.copy == table.source);
}

TEST_CASE("the parents of a chosen table are repaired as far as it needs them") {
  Shop shop(1);
  fill_chain(shop, 2);
  for (Shop::Pipeline& table : shop.tables) table.copy.erase("1");
  shop.tables[0].copy["stray"] = {"0"};
  shop.repair({.other_rows_limit = 9}, &shop.tables[2]);
  CHECK(shop.refusals == 0);
  CHECK(shop.tables[2].copy == shop.tables[2].source);
  CHECK(shop.tables[0].copy.contains("stray"));
}

TEST_CASE("no child is requested if its parent cannot be sent") {
  for (const bool is_known_first : {true, false}) {
    Shop shop(1);
    fill_chain(shop, 2);
    for (Shop::Pipeline& table : shop.tables) table.copy.erase("1");
    (is_known_first ? shop.tables[0].trouble : shop.tables[0].late_trouble) = "it is paused";
    shop.repair();
    CHECK(shop.requests == 0);
    CHECK(shop.tables[0].outcome.notes == Notes{"cannot be repaired, because it is paused"});
    CHECK(shop.tables[1].outcome.verdict == Verdict::different);
  }
}

TEST_CASE("more rows than fit into memory are sent as a whole, and deleted in several passes") {
  Shop shop(1);
  Shop::Pipeline& table = shop.add("t");
  for (int i = 0; i < 120; ++i) table.add_row(std::to_string(i), {"0"});
  for (int i = 0; i < 100; ++i) table.copy.erase(std::to_string(i));
  for (int i = 100; i < 120; ++i) table.lose_delete(std::to_string(i));
  shop.repair({.kept_bytes = 1000});
  CHECK(std::ranges::count(shop.plan, "1 t: send all rows of t again") == 1);
  CHECK(table.copy == table.source);
  CHECK(table.outcome.repaired == 120);
}

}  // namespace highwater::connect::repair
