// Calls to other nodes that can share a request: while one is under way to a node, what is asked of that node meanwhile
// is gathered for the next. One per core and kind. Kafka: InterBrokerSendThread.
#pragma once

#include <cstddef>
#include <functional>
#include <iterator>
#include <map>
#include <utility>
#include <vector>

#include "common/foundation/base/ids.h"
#include "common/io/reactor.h"
#include "common/io/task.h"

namespace highwater::engine {

template <class Query, class Answer>
class GatheredCalls {
 public:
  static constexpr std::size_t queries_max = 1000;  // in one request

  // Gives as many answers as there are queries, whatever happens to the connection.
  using Send = std::function<io::Task<std::vector<Answer>>(NodeId node, std::vector<Query> queries)>;
  GatheredCalls(io::Reactor& reactor, Send send) : reactor_(reactor), send_(std::move(send)), tasks_(reactor.ready()) {}

  io::Future<Answer> call(NodeId node, Query query) {
    auto [promise, future] = reactor_.template make_future<Answer>();
    Line& line = lines_[node];
    line.queries.push_back(std::move(query));
    line.waiting.push_back(std::move(promise));
    if (!std::exchange(line.is_busy, true)) tasks_.spawn(serve(node, line));
    return std::move(future);
  }

 private:
  struct Line {
    std::vector<Query> queries;
    std::vector<io::Promise<Answer>> waiting;
    bool is_busy = false;
  };

  template <class T>
  static std::vector<T> take_some(std::vector<T>& all) {
    if (all.size() <= queries_max) return std::exchange(all, {});
    const auto end = all.begin() + static_cast<std::ptrdiff_t>(queries_max);
    std::vector<T> some(std::make_move_iterator(all.begin()), std::make_move_iterator(end));
    all.erase(all.begin(), end);
    return some;
  }

  io::Task<void> serve(NodeId node, Line& line) {
    while (!line.queries.empty()) {
      std::vector<Query> queries = take_some(line.queries);
      std::vector<io::Promise<Answer>> waiting = take_some(line.waiting);
      std::vector<Answer> answers = co_await send_(node, std::move(queries));
      for (std::size_t i = 0; i < waiting.size(); ++i) waiting[i].complete(std::move(answers[i]));
    }
    line.is_busy = false;
  }

  io::Reactor& reactor_;
  Send send_;
  std::map<NodeId, Line> lines_;
  io::TaskGroup tasks_;
};

}  // namespace highwater::engine
