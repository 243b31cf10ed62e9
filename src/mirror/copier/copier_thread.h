// A Copier on an event loop of its own, so that copying neither waits for the task's other work nor delays the
// worker's clients. Thread-safe.
#pragma once

#include <highwater/client.h>

#include <functional>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "client/internal/loop.h"
#include "mirror/copier/copier.h"

namespace highwater::mirror {

class CopierThread {
 public:
  struct Settings {
    kafka::Config source;  // of a consumer
    kafka::Config target;  // of an admin client
    bool follows_deletions = false;
    bool waits_for_release = false;
    std::set<std::string> accepted_losses;
  };
  // Does not connect.
  static kafka::Result<std::shared_ptr<CopierThread>> open(Settings settings);
  ~CopierThread() { stop(); }

  // Runs `work` on the loop and waits for it. Does nothing after stop().
  void with(const std::function<void(Copier&)>& work);
  // Copier::confirm(). Not beside stop().
  bool confirm() { return loop_->wait(copier_->confirm()); }
  // Likewise.
  TopicPrefixes find_prefixes(PrefixQueries queries) { return loop_->wait(copier_->find_prefixes(std::move(queries))); }
  void stop();

 private:
  CopierThread() = default;

  std::unique_ptr<kafka::Loop> loop_;
  std::unique_ptr<Copier> copier_;
};

}  // namespace highwater::mirror
