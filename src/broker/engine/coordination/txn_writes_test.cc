// What a producer is told whose transaction or connection ends while it writes.
#include "broker/engine/coordination/txn_writes.h"

#include <doctest/doctest.h>

#include <array>
#include <optional>
#include <string>
#include <vector>

#include "broker/engine/coordination/marker.h"
#include "broker/engine/test_node/test_rig.h"

namespace highwater::engine {
namespace {

using api::ErrorCode;

constexpr ProducerId producer = 77;

Slice transactional_batch(const std::string& value, std::int32_t sequence) {
  records::BatchOptions options;
  options.producer_id = producer;
  options.producer_epoch = 0;
  options.base_sequence = sequence;
  options.transactional = true;
  return test_batch({value}, 1000, options);
}

io::Task<ErrorCode> append(PartitionRouter& partitions, AppendPart part) {
  std::vector<AppendPart> parts;
  parts.push_back(std::move(part));
  auto appending = partitions.append(std::move(parts), {});
  const std::vector<AppendOutcome> outcomes = co_await std::move(appending);
  co_return outcomes.front().error;
}

io::Task<void> write(TxnWrites& writes, TopicPartition partition, std::optional<ErrorCode>& told) {
  TxnWriter who{"t", {producer, 0}, ClientSupport::new_errors};
  std::vector<AppendPart> parts;
  parts.push_back({partition, transactional_batch("second", 1)});
  const AppendOptions options;
  const std::vector<AppendOutcome> outcomes = co_await writes.append(std::move(who), std::move(parts), options);
  told = outcomes.front().error;
}

}  // namespace

TEST_CASE("a write whose transaction ends on its way is to be tried again") {
  Rig rig;
  rig.run(
      [](TestNode& node) -> io::Task<void> {
        co_await node.start(8, 0);
        // On another core: then there is time between the question whether the transaction is open, and the append.
        std::int32_t index = 0;
        while (&node.host_of(index) != &node.host(1)) ++index;
        const TopicPartition partition = test_partition(index);
        const metadata::ImageHandle image = std::make_shared<const metadata::MetadataImage>();
        TxnPeers peers(node.reactor(), image, {});
        TxnDoor door({node.cores(), 0, test_node_id, {}, image, peers});
        TxnWrites writes({node.reactor(), node.router(), door, image}, {});

        AppendPart first{partition, transactional_batch("first", 0)};
        first.right.verification = Verification::waived;
        CHECK(co_await append(node.router(), std::move(first)) == ErrorCode::none);

        std::optional<ErrorCode> told;
        node.tasks.spawn(write(writes, partition, told));
        const Marker end{.producer_id = producer, .producer_epoch = 0, .coordinator_epoch = 0};
        AppendPart marker{partition, Slice::copy_of(batch_of(end, 1000))};
        marker.right.origin = records::AppendOrigin::coordinator;
        CHECK(co_await append(node.router(), std::move(marker)) == ErrorCode::none);
        while (!told) co_await pause(node, Duration::from_ms(1));
        CHECK(*told == ErrorCode::not_enough_replicas);
      },
      2);
}

TEST_CASE("a producer can write again after its connection has closed with writes in line") {
  Rig rig;
  rig.run(
      [](TestNode& node) -> io::Task<void> {
        co_await node.start(8, 0);
        // On another core, so that the first write keeps the turn while it asks.
        std::int32_t index = 0;
        while (&node.host_of(index) != &node.host(1)) ++index;
        const TopicPartition partition = test_partition(index);
        const metadata::ImageHandle image = std::make_shared<const metadata::MetadataImage>();
        TxnPeers peers(node.reactor(), image, {});
        TxnDoor door({node.cores(), 0, test_node_id, {}, image, peers});
        TxnWrites writes({node.reactor(), node.router(), door, image}, {});

        AppendPart first{partition, transactional_batch("first", 0)};
        first.right.verification = Verification::waived;
        CHECK(co_await append(node.router(), std::move(first)) == ErrorCode::none);

        std::optional<ErrorCode> told;
        std::array<std::optional<io::TaskGroup>, 3> requests;
        for (auto& request : requests) request.emplace(node.reactor().ready()).spawn(write(writes, partition, told));
        CHECK(writes.is_waiting(producer));
        // The second request gets the turn, and ends before it runs again. The third is from a new connection.
        requests[0].reset();
        requests[1].reset();
        co_await pause(node, Duration::from_seconds(1));
        CHECK(told == ErrorCode::none);
        CHECK(!writes.is_waiting(producer));
      },
      2);
}

}  // namespace highwater::engine
