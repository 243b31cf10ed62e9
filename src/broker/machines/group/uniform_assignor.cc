#include "broker/machines/group/uniform_assignor.h"

#include <algorithm>
#include <set>
#include <utility>

namespace highwater::group {

namespace {

constexpr std::int32_t nobody = -1;
// Members with overlapping subscriptions can need many rounds; each of them about halves what is out of balance.
constexpr int rounds_max = 16;

struct Topic {
  Uuid id;
  std::vector<std::int32_t> owners;       // of each partition: index of a member, or nobody
  std::vector<std::int32_t> subscribers;  // indexes of members, ascending
};

struct Place {
  Topic* topic;
  std::size_t partition;
};

// Who owns what, while it changes. Members and topics are numbers here.
class Board {
 public:
  explicit Board(const AssignmentTask& task) : task_(task), load_(task.members.size()) {
    for (const auto& [topic_id, partitions] : task.topics) {
      topics_.push_back({topic_id, std::vector<std::int32_t>(static_cast<std::size_t>(partitions), nobody), {}});
    }
    for (std::size_t member = 0; member < task.members.size(); ++member) {
      for (const Uuid& topic_id : task.subscriptions[task.members[member].subscription]) {
        find(topic_id)->subscribers.push_back(static_cast<std::int32_t>(member));
      }
    }
  }

  std::vector<Topic>& topics() { return topics_; }
  std::int32_t load(std::int32_t member) const { return load_[static_cast<std::size_t>(member)]; }

  void give(Topic& topic, std::size_t partition, std::int32_t to) {
    std::int32_t& owner = topic.owners[partition];
    if (owner != nobody) --load_[static_cast<std::size_t>(owner)];
    if (to != nobody) ++load_[static_cast<std::size_t>(to)];
    owner = to;
  }

  // What the member had, as far as it may and nobody else has it: up to `most` partitions. The others are returned.
  std::vector<Place> keep(std::int32_t member, std::int32_t most) {
    std::vector<Place> given_up;
    for (const Place& place : claims_of(member)) {
      if (owner_of(place) != nobody) continue;
      if (load(member) < most) {
        give(*place.topic, place.partition, member);
      } else {
        given_up.push_back(place);
      }
    }
    return given_up;
  }

  // What no member had.
  std::vector<Place> unclaimed() {
    std::vector<std::vector<bool>> claimed;
    for (const Topic& topic : topics_) claimed.emplace_back(topic.owners.size());
    for (std::size_t member = 0; member < task_.members.size(); ++member) {
      for (const Place& place : claims_of(static_cast<std::int32_t>(member))) {
        claimed[static_cast<std::size_t>(place.topic - topics_.data())][place.partition] = true;
      }
    }
    std::vector<Place> places;
    for (std::size_t topic = 0; topic < topics_.size(); ++topic) {
      for (std::size_t partition = 0; partition < claimed[topic].size(); ++partition) {
        if (!claimed[topic][partition]) places.push_back({&topics_[topic], partition});
      }
    }
    return places;
  }

  static std::int32_t owner_of(const Place& place) { return place.topic->owners[place.partition]; }

  Assignments result() const {
    std::vector<Partitions> owned(task_.members.size());
    for (const Topic& topic : topics_) {
      for (std::size_t partition = 0; partition < topic.owners.size(); ++partition) {
        const std::int32_t owner = topic.owners[partition];
        if (owner == nobody) continue;
        owned[static_cast<std::size_t>(owner)][topic.id].push_back(static_cast<std::int32_t>(partition));
      }
    }
    Assignments assignments;
    for (std::size_t member = 0; member < owned.size(); ++member) {
      const auto& before = task_.members[member].assigned;
      if (before != nullptr && *before == owned[member]) {
        assignments.push_back(before);
      } else {
        assignments.push_back(std::make_shared<const Partitions>(std::move(owned[member])));
      }
    }
    return assignments;
  }

 private:
  // Partitions that exist, of topics to which the member subscribes.
  std::vector<Place> claims_of(std::int32_t member) {
    const auto& who = task_.members[static_cast<std::size_t>(member)];
    std::vector<Place> claims;
    if (who.assigned == nullptr) return claims;
    const auto& subscription = task_.subscriptions[who.subscription];
    for (const auto& [topic_id, partitions] : *who.assigned) {
      if (!std::ranges::binary_search(subscription, topic_id)) continue;
      Topic& topic = *find(topic_id);
      for (const std::int32_t partition : partitions) {
        const auto index = static_cast<std::size_t>(partition);
        if (index < topic.owners.size()) claims.push_back({&topic, index});
      }
    }
    return claims;
  }

  Topic* find(const Uuid& topic_id) { return &*std::ranges::lower_bound(topics_, topic_id, {}, &Topic::id); }

  const AssignmentTask& task_;
  std::vector<Topic> topics_;  // by id
  std::vector<std::int32_t> load_;
};

// All members may have every partition: each keeps what fits into its equal share, and the rest fills the gaps.
void share_equally(Board& board, std::int32_t members) {
  std::int32_t partitions = 0;
  for (const Topic& topic : board.topics()) partitions += static_cast<std::int32_t>(topic.owners.size());
  const std::int32_t share = partitions / members;
  std::int32_t larger_shares = partitions % members;

  // Free partitions are given out in this order: those that nobody had, then those that members give up.
  std::vector<Place> free = board.unclaimed();
  std::vector<std::int32_t> shares;
  for (std::int32_t member = 0; member < members; ++member) {
    const bool may_have_more = larger_shares > 0;
    const std::vector<Place> given_up = board.keep(member, share + (may_have_more ? 1 : 0));
    free.insert(free.end(), given_up.begin(), given_up.end());
    // A larger share is for those who fill it already, unless as many are left as there are members.
    const bool has_more = may_have_more && (board.load(member) > share || members - member <= larger_shares);
    if (has_more) --larger_shares;
    shares.push_back(share + (has_more ? 1 : 0));
  }

  std::int32_t member = 0;
  for (const Place& place : free) {
    if (Board::owner_of(place) != nobody) continue;  // two had it, and one kept it
    while (board.load(member) == shares[static_cast<std::size_t>(member)]) ++member;
    board.give(*place.topic, place.partition, member);
  }
}

// Topics with many partitions for each subscriber first: the others can level out what these leave uneven.
std::vector<Topic*> hardest_first(std::vector<Topic>& topics) {
  std::vector<Topic*> order;
  for (Topic& topic : topics) {
    if (!topic.subscribers.empty()) order.push_back(&topic);
  }
  std::ranges::sort(order, [](const Topic* left, const Topic* right) {
    // left.partitions / left.subscribers > right.partitions / right.subscribers, without fractions
    const std::size_t a = left->owners.size() * right->subscribers.size();
    const std::size_t b = right->owners.size() * left->subscribers.size();
    if (a != b) return a > b;
    return std::pair(left->subscribers.size(), left->id) < std::pair(right->subscribers.size(), right->id);
  });
  return order;
}

// The subscribers of a topic by load. Members whose loads become equal keep the order in which they stood at first.
class Queue {
 public:
  Queue(const Board& board, const Topic& topic) : board_(board), members_(topic.subscribers) {
    std::ranges::sort(members_, {}, [&](std::int32_t member) { return std::pair(board.load(member), member); });
    for (std::size_t place = 0; place < members_.size(); ++place) by_load_.emplace(load(place), place);
  }

  std::int32_t least() const { return members_[by_load_.begin()->second]; }
  // Takes the member out that has least or most, while its load changes.
  std::size_t take_least() { return take(by_load_.begin()); }
  std::size_t take_most() { return take(std::prev(by_load_.end())); }
  void put_back(std::size_t place) { by_load_.emplace(load(place), place); }
  // For a member that was taken out and stays out: the last one moves to its place.
  void close_gap(std::size_t place) {
    const std::size_t last = members_.size() - 1;
    if (place != last) {
      by_load_.erase({load(last), last});
      members_[place] = members_[last];
      put_back(place);
    }
    members_.pop_back();
  }
  std::int32_t member(std::size_t place) const { return members_[place]; }
  bool empty() const { return by_load_.empty(); }

 private:
  using ByLoad = std::set<std::pair<std::int32_t, std::size_t>>;  // load and place in `members_`

  std::int32_t load(std::size_t place) const { return board_.load(members_[place]); }
  std::size_t take(ByLoad::iterator which) {
    const std::size_t place = which->second;
    by_load_.erase(which);
    return place;
  }

  const Board& board_;
  std::vector<std::int32_t> members_;
  ByLoad by_load_;
};

void fill_gaps(Board& board, Topic& topic) {
  if (std::ranges::find(topic.owners, nobody) == topic.owners.end()) return;
  Queue queue(board, topic);
  for (std::size_t partition = 0; partition < topic.owners.size(); ++partition) {
    if (topic.owners[partition] != nobody) continue;
    const std::size_t least = queue.take_least();
    board.give(topic, partition, queue.member(least));
    queue.put_back(least);
  }
}

// Moves partitions of one topic from those who have most to those who have least; whether any moved.
bool level(Board& board, Topic& topic) {
  const auto [least, most] =
      std::ranges::minmax(topic.subscribers, {}, [&](std::int32_t member) { return board.load(member); });
  if (board.load(most) - board.load(least) <= 1) return false;

  std::map<std::int32_t, std::vector<std::size_t>> owned;
  for (std::size_t i = 0; i < topic.owners.size(); ++i) owned[topic.owners[i]].push_back(i);
  Queue queue(board, topic);
  bool moved = false;
  while (!queue.empty()) {
    const std::size_t giver = queue.take_most();
    auto& partitions = owned[queue.member(giver)];
    if (partitions.empty()) {  // has much, but nothing of this topic
      queue.close_gap(giver);
      continue;
    }
    if (queue.empty() || board.load(queue.member(giver)) - board.load(queue.least()) <= 1) break;
    const std::size_t taker = queue.take_least();
    board.give(topic, partitions.back(), queue.member(taker));
    partitions.pop_back();
    queue.put_back(giver);
    queue.put_back(taker);
    moved = true;
  }
  return moved;
}

void share_by_topic(Board& board, std::int32_t members) {
  for (std::int32_t member = 0; member < members; ++member) board.keep(member, INT32_MAX);
  const std::vector<Topic*> topics = hardest_first(board.topics());
  for (Topic* topic : topics) fill_gaps(board, *topic);
  for (int round = 0; round < rounds_max; ++round) {
    bool moved = false;
    for (Topic* topic : topics) moved |= level(board, *topic);
    if (!moved) return;
  }
}

}  // namespace

Assignments assign_uniformly(const AssignmentTask& task) {
  Board board(task);
  const auto members = static_cast<std::int32_t>(task.members.size());
  if (task.subscriptions.size() == 1) {
    share_equally(board, members);
  } else {
    share_by_topic(board, members);
  }
  return board.result();
}

}  // namespace highwater::group
