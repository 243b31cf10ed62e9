#include "broker/recovery/bucket/fillers.h"

#include <doctest/doctest.h>

#include <utility>
#include <vector>

#include "broker/engine/log/storage/transactions/txn_index.h"
#include "broker/engine/remote/storage/segment_checker.h"
#include "broker/machines/log/batch_facts.h"
#include "broker/machines/log/producer_snapshot.h"
#include "common/protocol/records/batch_scan.h"

namespace highwater::engine {
namespace {

using Epochs = std::vector<log::EpochEntry>;

log::EpochCache cache_of(const Epochs& entries) {
  log::EpochCache epochs;
  for (const log::EpochEntry& entry : entries) epochs.assign(entry.epoch, entry.start_offset);
  return epochs;
}

log::ProducerEntry open_since(Offset first_offset) {
  log::ProducerEntry entry;
  entry.epoch = 3;
  entry.txn_first_offset = first_offset;
  return entry;
}

ChainLink link_of(Offset begin, Offset end, Offset last_offset) {
  ChainLink link{{}, begin, end};
  link.segment.base_offset = begin;
  link.segment.last_offset = last_offset;
  return link;
}

TEST_CASE("a gap begins where a segment ends with all its records") {
  using Gaps = std::vector<SegmentChain::Gap>;
  CHECK(chain_segments({link_of(0, 10, 9), link_of(20, 30, 29), link_of(40, 50, 49)}).gaps ==
        Gaps{{10, 20, 0}, {30, 40, 1}});
  CHECK(chain_segments({link_of(0, 5, 9), link_of(5, 30, 29)}).segments.size() == 2);
  const SegmentChain cut = chain_segments({link_of(0, 10, 9), link_of(20, 25, 29), link_of(40, 50, 49)});
  CHECK(cut.segments.size() == 2);
  CHECK(cut.gaps == Gaps{{10, 40, 0}});
  CHECK(chain_segments({link_of(20, 25, 29), link_of(40, 50, 49)}).start == 40);
}

TEST_CASE("a filler aborts some transactions and keeps the others open") {
  const tiering::NamedPartition partition{"orders", {Uuid::from_halves(5, 6), 2}};
  const Filler filler{20, 30, 1234, {{7, open_since(11)}, {8, open_since(15)}}, {{9, open_since(17)}}};
  const FillerObjects made = make_filler(partition, filler, cache_of({{0, 0}, {2, 25}, {3, 40}}));
  const SegmentUpload& upload = made.upload;
  SegmentChecker checker(20, 29);
  CHECK(checker.add(upload.log_content.view()).has_value());
  CHECK(checker.finish().has_value());
  std::vector<log::EpochEntry> markers;
  records::for_each_batch(upload.log_content.view(), [&markers](const records::RawBatch& batch) {
    const log::BatchFacts facts = log::facts_of(batch);
    CHECK(facts.marker.value().outcome == log::TxnOutcome::abort);
    markers.push_back({facts.leader_epoch, facts.base_offset});
  });
  CHECK(markers == Epochs{{0, 20}, {0, 21}, {2, 29}});
  TxnIndex aborts;
  REQUIRE(aborts.decode(upload.transaction_index.value().view()));
  CHECK(aborts.entries() == std::vector<AbortedTxn>{{7, 11, 20, 15}, {8, 15, 21, 17}});
  log::ProducerTable producers;
  REQUIRE(log::load_snapshot(upload.producer_snapshot.view(), 30, {}, 0, producers).has_value());
  CHECK(producers.size() == 1);
  CHECK(producers.first_undecided_offset() == 17);
  CHECK(made.segment.epochs == Epochs{{0, 20}, {2, 25}});
  CHECK(made.segment.id != make_filler(partition, {30, 31, 0, {}, {}}, cache_of({{0, 0}})).segment.id);
}

}  // namespace
}  // namespace highwater::engine
