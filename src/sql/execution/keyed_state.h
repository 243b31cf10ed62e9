// The store of a relational operator: entries of bytes under a key, which may expire with the key's window
// (docs/dev/formats/sql.md).
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "sql/execution/row_change.h"
#include "sql/plan/relational_steps.h"

namespace highwater::sql {

class KeyedState {
 public:
  // Returns false to stop.
  using Visitor = std::function<bool(std::string_view name, std::string_view value)>;

  static streams::StoreSpec spec(std::string name);
  KeyedState(streams::ProcessorContext& context, std::string_view store, std::optional<Expiry> expiry);

  // Chooses the key of the following calls. Returns false if its window has expired.
  bool open(const Row& key);
  bool open(const Row& key, std::int64_t window_bound);

  // No stored value is empty, so that stands for a missing one. Valid until the next call.
  std::string_view get(std::string_view name);
  // An empty value deletes.
  void put(std::string_view name, std::string_view value);
  // In order, from `name` to the last name with the same first byte.
  void scan(std::string_view name, const Visitor& visit);
  // Deletes all entries of the key.
  void clear();
  // Fails the query if the bytes are no such row.
  const Row& decode(std::string_view bytes, std::size_t width, Row& row);

 private:
  void expire_before(std::int64_t horizon);
  std::string_view full_name(std::string_view name);

  streams::ProcessorContext& context_;
  streams::StateStore& store_;
  std::optional<Expiry> expiry_;
  std::int64_t horizon_ = 0;  // earlier windows are deleted
  std::string key_;           // the open key, then the last name
  std::size_t key_size_ = 0;
};

// A key or a value of such a store. Null gives an empty text.
std::string_view text_at(const void* object);

// Numbers are not negative. Reading past the end gives zeros and empty texts.
void append_number(std::string& out, std::int64_t number);
std::int64_t take_number(std::string_view& in);
void append_text(std::string& out, std::string_view text);
std::string_view take_text(std::string_view& in);
// The row may be null. take_row() fails the query if the bytes are no such row.
void append_row(std::string& out, const Row* row);
const Row* take_row(std::string_view& in, std::size_t width, Row& row, streams::ProcessorContext& context);

// 128 bits that stand for a row's bytes.
void append_digest(std::string& out, std::string_view bytes);
// Bytes that sort as compare_values() does, whatever follows them.
void append_ordered(std::string& out, const serde::Value& value, SortOrder order);

// Keeps the state of a window for as much longer as the input may be delayed.
template <class Step>
Step with_delay(Step step, const streams::Graph& graph, streams::NodeId input) {
  if (step.expiry) step.expiry->lifetime += graph.disorder(input).count();
  return step;
}

// Each task gets an Operator, constructed from its context and copies of the arguments. An empty name gives no store.
// Its process() takes a RowChange, or the Event if the objects of the input are no rows.
template <class Operator, class... Arguments>
streams::NodeId add_operator(streams::Graph& graph, streams::NodeId input, const std::string& store,
                             Arguments... arguments) {
  const auto create = [... held = std::move(arguments)](streams::ProcessorContext& context) {
    return [own = std::make_shared<Operator>(context, held...)](const streams::Event& event) {
      if constexpr (requires(Operator& it) { it.process(RowChange()); }) {
        own->process(RowChange::of(event));
      } else {
        own->process(event);
      }
    };
  };
  if (store.empty()) return graph.process(input, create);
  return graph.process(input, create, {KeyedState::spec(store)});
}

}  // namespace highwater::sql
