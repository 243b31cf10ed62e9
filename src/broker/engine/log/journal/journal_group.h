// The cores that use one log directory, and which of them write its journals. On a slow disk, one core writes for all,
// so that the cores of a request share their syncs.
#pragma once

#include <atomic>
#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "common/io/reactor.h"

namespace highwater::engine {

class JournalLink;

// Any core may call any method.
class JournalGroup : public std::enable_shared_from_this<JournalGroup> {
 public:
  // `first` writes journal 0, and measures the disk.
  JournalGroup(const std::vector<io::Reactor*>& reactors, std::size_t first);

  std::size_t cores() const { return members_.size(); }
  // 0 until journal 0 exists, and constant afterwards: the live entries of a log are never in two journals.
  std::size_t journals() const { return journals_.load(std::memory_order_acquire); }
  void set_journals(std::size_t count) { journals_.store(count, std::memory_order_release); }
  // The journal that `core` writes if there are enough of them.
  std::size_t number_of(std::size_t core) const { return (core + cores() - first_) % cores(); }
  std::size_t writer_of(std::size_t number) const { return (first_ + number) % cores(); }

  // On `core` itself.
  void set_link(std::size_t core, JournalLink* link) { members_[core].link = link; }
  // Runs `work` on `core`, in the order of the calls. The link is null unless that core's Journal exists.
  void post(std::size_t core, std::move_only_function<void(JournalLink*)> work);
  // Each core calls it once. True for the last one.
  bool note_stopped() { return stopped_.fetch_add(1, std::memory_order_acq_rel) + 1 == cores(); }

 private:
  struct Member {
    io::Reactor* reactor = nullptr;
    JournalLink* link = nullptr;
  };

  std::vector<Member> members_;
  std::size_t first_;
  std::atomic<std::size_t> journals_ = 0;
  std::atomic<std::size_t> stopped_ = 0;
};

// Those of a node. Each is made by the first core that asks for it.
class JournalGroups {
 public:
  std::shared_ptr<JournalGroup> of(const std::string& log_directory, const std::vector<io::Reactor*>& reactors,
                                   std::size_t first);

 private:
  std::mutex mutex_;
  std::map<std::string, std::shared_ptr<JournalGroup>> groups_;
};

}  // namespace highwater::engine
