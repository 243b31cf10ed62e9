// A queue in an operator's store, beside its KeyedState (docs/dev/formats/sql.md). It needs no scan.
#pragma once

#include <highwater/streams/graph.h>

#include <cstdint>
#include <string>
#include <string_view>

namespace highwater::sql {

class StoredQueue {
 public:
  // No key of a KeyedState begins with it and a letter.
  static constexpr char tag = '\xfd';

  // The letter tells the queues of a store apart.
  StoredQueue(streams::StateStore& store, char letter);

  bool empty() const { return head_ == tail_; }
  void push(std::string_view item);
  // These three require an item.
  std::string front();
  void replace_front(std::string_view item) { put(head_, &item); }
  void pop();

 private:
  std::string key_of(std::int64_t number) const;
  void put(std::int64_t number, const std::string_view* item);
  void save_bounds();

  streams::StateStore& store_;
  std::string prefix_;
  std::int64_t head_ = 0;  // the items have the numbers from head_ up to tail_
  std::int64_t tail_ = 0;
};

}  // namespace highwater::sql
