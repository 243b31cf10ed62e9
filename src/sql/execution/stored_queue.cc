#include "sql/execution/stored_queue.h"

#include "sql/execution/keyed_state.h"

namespace highwater::sql {

StoredQueue::StoredQueue(streams::StateStore& store, char letter) : store_(store), prefix_{tag, letter} {
  const std::string_view key = prefix_;
  std::string_view bounds = text_at(store_.get(&key));
  head_ = take_number(bounds);
  tail_ = take_number(bounds);
}

std::string StoredQueue::key_of(std::int64_t number) const {
  std::string key = prefix_;
  append_number(key, number);
  return key;
}

void StoredQueue::put(std::int64_t number, const std::string_view* item) {
  const std::string text = key_of(number);
  const std::string_view key = text;
  store_.put(&key, item);
}

void StoredQueue::save_bounds() {
  if (empty()) head_ = tail_ = 0;
  std::string text;
  append_number(text, head_);
  append_number(text, tail_);
  const std::string_view key = prefix_, bounds = text;
  store_.put(&key, empty() ? nullptr : &bounds);
}

void StoredQueue::push(std::string_view item) {
  put(tail_++, &item);
  save_bounds();
}

std::string StoredQueue::front() {
  const std::string text = key_of(head_);
  const std::string_view key = text;
  return std::string(text_at(store_.get(&key)));
}

void StoredQueue::pop() {
  put(head_++, nullptr);
  save_bounds();
}

}  // namespace highwater::sql
