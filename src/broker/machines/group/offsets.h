// Committed offsets of all groups of one machine, with those of transactions that are not decided yet. A partition of
// `__consumer_offsets` may hold millions: loading one and keeping it are made to be cheap.
// Kafka: OffsetMetadataManager.
#pragma once

#include <compare>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "broker/machines/group/book.h"
#include "broker/machines/group/classic_groups.h"
#include "broker/machines/group/offset_table.h"
#include "common/protocol/messages/fwd.h"
#include "common/protocol/messages/offset_commit_value.h"
#include "common/protocol/messages/offset_fetch_request.h"
#include "common/protocol/messages/offset_fetch_response.h"

namespace highwater::group {

class Offsets {
 public:
  Offsets(Book& book, ClassicGroups& classic) : book_(book), classic_(classic) {}

  // Topics have names and ids, and partitions exist: the caller knows the cluster.
  void on_commit(RequestId request, const Caller& caller, const messages::OffsetCommitRequest& what, Now now);
  // The offsets count when the transaction is committed (KIP-98, KIP-447).
  void on_transactional_commit(RequestId request, const Caller& caller, const messages::TxnOffsetCommitRequest& what,
                               Now now);
  void on_delete(RequestId request, const messages::OffsetDeleteRequest& what);

  // Offsets of the topics that the request names, or of all topics when it has no list. `stable`: offsets that an open
  // transaction may change are answered with UNSTABLE_OFFSET_COMMIT (KIP-447).
  enum class Wanted : std::uint8_t { newest, stable };
  messages::OffsetFetchResponse::OffsetFetchResponseGroup fetch(
      const messages::OffsetFetchRequest::OffsetFetchRequestGroup& request, Wanted wanted) const;

  // Tombstones for all offsets of a group that is deleted; how many.
  std::size_t delete_all(std::string_view group);
  // Removes the expired offsets of one group. True when the group has no offsets left: it may end if it has no members.
  bool expire(const Group& group, Now now);

  // Topics that are gone take their offsets along, in slices: clean_some() is called until there is nothing to clean.
  void on_image(const metadata::ImageHandle& before);
  bool has_to_clean() const { return !gone_.empty(); }
  void clean_some();

  void replay(const coordination::StoredRecord& record);
  void replay_marker(ProducerId producer, coordination::TransactionEnd end);

  std::size_t size() const { return size_; }
  std::size_t count(std::string_view group) const;
  using Text = CountedString<StateKind::offsets>;
  using Topics = CountedMap<StateKind::offsets, Text, OffsetTable>;
  // Null if the group has no offsets.
  const Topics* committed(std::string_view group) const { return find(group); }

 private:
  using Committed = CommittedOffset;
  using Partitions = OffsetTable;

  struct TextHash {
    using is_transparent = void;
    std::size_t operator()(std::string_view text) const { return std::hash<std::string_view>()(text); }
  };
  struct SameText {
    using is_transparent = void;
    bool operator()(std::string_view left, std::string_view right) const { return left == right; }
  };

  struct Place {
    Text group;
    Text topic;
    std::int32_t partition = 0;

    auto operator<=>(const Place&) const = default;
  };
  struct Pending {
    Committed committed;
    Uuid topic_id;
  };
  struct GoneTopic {
    std::string name;
    Uuid id;
  };

  static Committed committed_of(std::int32_t partition, const messages::OffsetCommitValue& value, Offset written_at);
  ErrorCode check_commit(const Caller& caller, const messages::OffsetCommitRequest& what, Now now);
  ErrorCode check_transactional_commit(const Caller& caller, const messages::TxnOffsetCommitRequest& what) const;
  void put_pending(ProducerId producer, Place place, Pending pending);
  bool metadata_fits(std::string_view metadata) const;

  const Topics* find(std::string_view group) const;
  void need_group(std::string_view group);
  Partitions& partitions_of(std::string_view group, std::string_view topic);
  void put(Partitions& partitions, Committed committed, const Uuid& topic_id);
  bool remove(std::string_view group, std::string_view topic, std::int32_t partition);
  void remove_pending(const Place& place);
  bool is_pending(std::string_view group, std::string_view topic, std::int32_t partition) const;
  bool has_pending(std::string_view group) const;
  // Writes the tombstone and does what it says.
  void bury(std::string_view group, std::string_view topic, std::int32_t partition);
  void clean(const std::string& group);

  Book& book_;
  ClassicGroups& classic_;
  std::unordered_map<Text, Topics, TextHash, SameText, Counted<std::pair<const Text, Topics>, StateKind::offsets>>
      groups_;
  std::size_t size_ = 0;
  Offset last_written_ = no_offset;

  // Of open transactions, by producer.
  CountedMap<StateKind::offsets, ProducerId, CountedMap<StateKind::offsets, Place, Pending>> pending_;
  CountedMap<StateKind::offsets, Place, CountedSet<StateKind::offsets, ProducerId>> open_;

  CountedMap<StateKind::offsets, Text, std::size_t> topic_uses_;  // by groups
  std::vector<GoneTopic> gone_;
  std::string cleaned_up_to_;

  // Records of one request follow each other in the log: where the last one went, and the part of its key that names
  // group and topic. Null after that place was removed.
  Partitions* last_partitions_ = nullptr;
  std::vector<std::uint8_t> last_names_;
};

}  // namespace highwater::group
