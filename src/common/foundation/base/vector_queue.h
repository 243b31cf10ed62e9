// A queue for objects of which there are many, such as partitions. Unlike std::deque, which allocates about 600 bytes
// when it is constructed, it holds no memory before its first element and at most `kept_bytes_max` while it is empty.
// Adding an element invalidates references; removing one from either end leaves those to the others valid.
#pragma once

#include <cstddef>
#include <utility>
#include <vector>

namespace highwater {

template <class T>
class VectorQueue {
 public:
  static constexpr std::size_t kept_bytes_max = 256;

  VectorQueue() = default;
  VectorQueue(const VectorQueue&) = default;
  VectorQueue& operator=(const VectorQueue&) = default;
  VectorQueue(VectorQueue&& other) noexcept
      : all_(std::exchange(other.all_, {})), first_(std::exchange(other.first_, 0)) {}
  VectorQueue& operator=(VectorQueue&& other) noexcept {
    all_ = std::exchange(other.all_, {});
    first_ = std::exchange(other.first_, 0);
    return *this;
  }
  ~VectorQueue() = default;

  bool empty() const { return first_ == all_.size(); }
  std::size_t size() const { return all_.size() - first_; }
  std::size_t capacity() const { return all_.capacity(); }
  T* begin() { return all_.data() + first_; }
  T* end() { return all_.data() + all_.size(); }
  const T* begin() const { return all_.data() + first_; }
  const T* end() const { return all_.data() + all_.size(); }
  T& front() { return all_[first_]; }
  T& back() { return all_.back(); }
  const T& front() const { return all_[first_]; }
  const T& back() const { return all_.back(); }
  T& operator[](std::size_t index) { return all_[first_ + index]; }
  const T& operator[](std::size_t index) const { return all_[first_ + index]; }

  // Amortized constant time: elements move to the front only when that frees at least half of the space.
  void push_back(T value) {
    if (all_.size() == all_.capacity() && first_ >= size()) {
      all_.erase(all_.begin(), place_of(begin()));
      first_ = 0;
    }
    all_.push_back(std::move(value));
  }
  void insert(const T* before, T value) { all_.insert(place_of(before), std::move(value)); }

  void pop_front() {
    all_[first_++] = T{};
    if (empty()) clear();
  }
  void pop_back() {
    all_.pop_back();
    if (empty()) clear();
  }
  // Linear in the number of removed elements if they are at either end.
  void erase(const T* from, const T* to) {
    if (from == begin()) {
      for (auto count = to - from; count > 0; --count) pop_front();
    } else {
      all_.erase(place_of(from), place_of(to));
    }
  }
  // Returns how many were removed.
  template <class Predicate>
  std::size_t erase_if(Predicate is_removed) {
    T* kept_end = begin();
    for (T& one : *this) {
      if (is_removed(one)) continue;
      if (&one != kept_end) *kept_end = std::move(one);
      ++kept_end;
    }
    const auto count = static_cast<std::size_t>(end() - kept_end);
    erase(kept_end, end());
    return count;
  }
  void clear() {
    first_ = 0;
    all_.clear();
    if (all_.capacity() * sizeof(T) > kept_bytes_max) all_ = std::vector<T>();
  }

 private:
  auto place_of(const T* element) { return all_.begin() + (element - all_.data()); }

  std::vector<T> all_;  // those before first_ have been removed
  std::size_t first_ = 0;
};

}  // namespace highwater
