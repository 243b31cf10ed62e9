"""What producers and consumers see of transactions, in the versions that clients of all ages speak, and after kill -9."""

import unittest
from typing import Any

from tests.harness.cases.node_case import NodeTest
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire import group_client
from tests.harness.wire.group_client import Speaker
from tests.harness.wire.kafka_wire import leader_of
from tests.harness.wire.txn_client import NONE, Producer, find_coordinator, read

API_VERSIONS, OFFSET_FETCH, DESCRIBE, LIST, MARKERS, UPDATE_FEATURES = 18, 9, 65, 66, 27, 57
PRODUCER_FENCED, INVALID_TXN_STATE, INVALID_EPOCH, INVALID_MAPPING, UNSTABLE_OFFSET, INVALID_TIMEOUT, NO_SUCH_ID = 90, 48, 47, 49, 88, 50, 105


class Transactions(NodeTest):
    def setUp(self) -> None:
        super().setUp()
        self.node = self.dev()
        self.meet()

    def meet(self) -> None:
        connection = self.node.connect()
        self.addCleanup(connection.socket.close)
        for topic in ("one", "two"):
            leader_of(connection, topic)
        self.speaker = Speaker(self.node.port)
        self.addCleanup(self.speaker.close)

    def producer(self, identity: str, joins: bool) -> Producer:
        speaker = Speaker(self.node.port)
        self.addCleanup(speaker.close)
        producer = Producer(speaker, identity, joins)
        self.assertEqual(producer.begin(), NONE)
        return producer

    def state_of(self, identity: str) -> Any:
        find_coordinator(self.speaker, identity)

        def told() -> Any:
            state = self.speaker.call(DESCRIBE, 0, {"TransactionalIds": [identity]})["TransactionStates"][0]
            return None if state["ErrorCode"] in group_client.COORDINATOR_ERRORS else state

        return until(PATIENCE, f"the state of {identity}", told)

    def test_api_versions_reach_as_far_as_those_of_apache(self) -> None:
        answer = self.speaker.call(API_VERSIONS, 3, {"ClientSoftwareName": "test", "ClientSoftwareVersion": "1"})
        ranges = {api["ApiKey"]: (api["MinVersion"], api["MaxVersion"]) for api in answer["ApiKeys"]}
        wanted = {22: (0, 5), 24: (0, 5), 25: (0, 4), 26: (0, 5), 27: (1, 2), 28: (0, 6), 65: (0, 0), 66: (0, 2)}
        self.assertEqual({key: ranges.get(key) for key in wanted}, wanted)

    def test_a_transaction_is_seen_as_a_whole_or_not_at_all(self) -> None:
        for joins in (False, True):
            with self.subTest(joins=joins):
                producer = self.producer(f"writer-{joins}", joins)
                before = read(self.speaker, "one")["values"]
                for commits in (True, False, True):
                    value = f"{joins}-{commits}".encode()
                    self.assertEqual(producer.put("one", 0, [value, value]), NONE)
                    self.assertEqual(producer.put("two", 0, [value]), NONE)
                    open_one = read(self.speaker, "one")
                    self.assertEqual(open_one["values"], before)
                    self.assertLess(open_one["stable"], open_one["end"])
                    self.assertEqual(read(self.speaker, "one", committed=False)["values"][-2:], [value, value])
                    self.assertEqual(producer.end(commits), NONE)
                    # The answer does not wait for the markers; the next transaction does.
                    self.assertEqual(producer.put("two", 0, [b"next"]), NONE)
                    self.assertEqual(producer.end(False), NONE)
                    before = before + [value, value] * commits
                    done = read(self.speaker, "one")
                    self.assertEqual(done["values"], before)
                    self.assertEqual(done["stable"], done["end"])

    def test_a_successor_fences_whoever_has_its_id(self) -> None:
        for joins in (False, True):
            with self.subTest(joins=joins):
                old = self.producer(f"zombie-{joins}", joins)
                self.assertEqual(old.put("one", 0, [b"left open"]), NONE)
                new = self.producer(f"zombie-{joins}", joins)
                self.assertGreater(new.epoch, old.epoch)
                self.assertEqual(old.write("one", 0, [b"late"]), INVALID_EPOCH)
                self.assertEqual(old.end(True), PRODUCER_FENCED)
                self.assertEqual(new.put("one", 0, [b"successor"]), NONE)
                self.assertEqual(new.end(True), NONE)
                self.assertNotIn(b"left open", read(self.speaker, "one")["values"])

    def test_a_partition_that_was_not_added_takes_nothing(self) -> None:
        producer = self.producer("careless", False)
        self.assertEqual(producer.add("two", 0), NONE)
        self.assertEqual(producer.write("one", 0, [b"x"]), INVALID_TXN_STATE)
        self.assertEqual(producer.end(False), NONE)
        self.assertEqual(read(self.speaker, "one", committed=False)["values"], [])

    def test_offsets_count_when_their_transaction_is_committed(self) -> None:
        group_client.find_coordinator(self.speaker, "readers")

        def committed(stable: bool) -> tuple[int, int]:
            answer = self.speaker.call(OFFSET_FETCH, 8, {"RequireStable": stable, "Groups": [
                {"GroupId": "readers", "Topics": [{"Name": "one", "PartitionIndexes": [0]}]}]})
            part = answer["Groups"][0]["Topics"][0]["Partitions"][0]
            return part["CommittedOffset"], part["ErrorCode"]

        offset = -1
        for step, (joins, commits) in enumerate([(False, True), (False, False), (True, True), (True, False)]):
            producer = self.producer(f"offsets-{joins}", joins)
            self.assertEqual(producer.put_offset("readers", "one", 0, step), NONE)
            self.assertEqual(committed(stable=False), (offset, NONE))
            self.assertEqual(committed(stable=True), (-1, UNSTABLE_OFFSET))
            self.assertEqual(producer.end(commits), NONE)
            self.assertEqual(producer.put("two", 0, [b"behind the markers"]), NONE)
            self.assertEqual(producer.end(True), NONE)
            offset = step if commits else offset
            self.assertEqual(committed(stable=True), (offset, NONE))

    def test_transactions_go_on_after_kill_9(self) -> None:
        open_one, ended = self.producer("open", True), self.producer("ended", True)
        self.assertEqual(open_one.put("one", 0, [b"first"]), NONE)
        self.assertEqual(ended.put("two", 0, [b"decided"]), NONE)
        self.assertEqual(ended.end(True), NONE)
        self.node.kill()
        self.node = self.dev()
        self.meet()
        for producer in (open_one, ended):
            producer.speaker = Speaker(self.node.port)
            self.addCleanup(producer.speaker.close)
        self.assertEqual(open_one.put("one", 0, [b"second"]), NONE)
        self.assertEqual(open_one.end(True), NONE)
        self.assertEqual(ended.put("two", 0, [b"next"]), NONE)
        self.assertEqual(ended.end(False), NONE)
        self.assertEqual(open_one.put("two", 0, [b"behind the markers"]), NONE)
        self.assertEqual(open_one.end(False), NONE)
        self.assertEqual(read(self.speaker, "one")["values"], [b"first", b"second"])
        self.assertEqual(read(self.speaker, "two")["values"], [b"decided"])

    def test_who_coordinates_tells_what_is_open(self) -> None:
        self.assertEqual(self.state_of("nobody")["ErrorCode"], NO_SUCH_ID)
        producer = self.producer("payments", True)
        self.assertEqual(self.state_of("payments")["TransactionState"], "Empty")
        self.assertEqual(producer.put("one", 0, [b"x"]), NONE)
        state = self.state_of("payments")
        self.assertEqual((state["TransactionState"], state["ProducerId"], state["ProducerEpoch"], state["TransactionTimeoutMs"],
                          state["Topics"]), ("Ongoing", producer.id, producer.epoch, 60_000, [{"Topic": "one", "Partitions": [0]}]))

        def listed(**filters: Any) -> list[str]:
            answer = self.speaker.call(LIST, 2, filters)
            self.assertEqual(answer["ErrorCode"], NONE)
            return [one["TransactionalId"] for one in answer["TransactionStates"]]

        self.assertEqual(listed(StateFilters=["Ongoing"]), ["payments"])
        self.assertEqual(listed(StateFilters=["Empty"]), [])
        self.assertEqual(listed(TransactionalIdPattern="pay.*"), ["payments"])
        self.assertEqual(listed(TransactionalIdPattern="pay"), [])
        self.assertEqual(listed(ProducerIdFilters=[producer.id + 1]), [])
        self.assertEqual(listed(DurationFilter=3_600_000), [])

    def test_offsets_may_be_the_first_that_is_heard_of_a_group(self) -> None:
        """Clients ask for its coordinator, which makes the topic of offsets, only after they have added it."""
        producer = self.producer("assigner", False)
        self.assertEqual(producer.put_offset("unheard of", "one", 0, 7, find=True), NONE)
        self.assertEqual(producer.end(True), NONE)

    def test_a_late_marker_ends_no_later_transaction(self) -> None:
        """Below transaction.version 2 epochs do not tell one from the next; a coordinator that sends a marker again has given up
        the connection before."""
        producer = self.producer("repeated", False)
        speakers = []
        for _ in range(2):  # one after the other is accepted
            speakers.append(Speaker(self.node.port))
            self.addCleanup(speakers[-1].close)
            find_coordinator(speakers[-1], "repeated")
        given_up, newer = speakers
        marker = {"Markers": [{"ProducerId": producer.id, "ProducerEpoch": producer.epoch, "TransactionResult": True, "CoordinatorEpoch": 0,
                               "Topics": [{"Name": "one", "PartitionIndexes": [0]}]}]}
        self.assertEqual(producer.put("one", 0, [b"former"]), NONE)
        answer = newer.call(MARKERS, 1, marker)
        self.assertEqual(answer["Markers"][0]["Topics"][0]["Partitions"], [{"PartitionIndex": 0, "ErrorCode": NONE}])
        self.assertEqual(producer.write("one", 0, [b"later"]), NONE)
        self.assertRaises(ConnectionError, given_up.call, MARKERS, 1, marker)
        seen = read(self.speaker, "one")
        self.assertEqual(seen["values"], [b"former"])
        self.assertLess(seen["stable"], seen["end"])
        self.node.wait_for("arrived on an old connection")
        newer.call(MARKERS, 1, marker)
        self.assertEqual(read(self.speaker, "one")["values"], [b"former", b"later"])

    def test_the_feature_may_go_down_and_up_while_producers_work(self) -> None:
        producers = [self.producer(f"steady-{joins}", joins) for joins in (False, True)]
        for level in (0, 1, 2):
            answer = self.speaker.call(UPDATE_FEATURES, 1, {"timeoutMs": 30_000, "ValidateOnly": False, "FeatureUpdates": [
                {"Feature": "transaction.version", "MaxVersionLevel": level, "UpgradeType": 2 if level == 0 else 1}]})
            self.assertEqual(answer["ErrorCode"], NONE, answer)
            for producer in producers:
                self.assertEqual(producer.put("one", 0, [f"{producer.identity}-{level}".encode()]), NONE)
                self.assertEqual(producer.end(True), NONE)
                self.assertEqual(producer.put("one", 0, [b"left out"]), NONE)
                self.assertEqual(producer.end(False), NONE)
        for producer in producers:
            self.assertEqual(producer.put("two", 0, [b"behind the markers"]), NONE)
        self.assertEqual(sorted(read(self.speaker, "one")["values"]),
                         sorted(f"steady-{joins}-{level}".encode() for joins in (False, True) for level in (0, 1, 2)))

    def test_bad_requests_change_nothing(self) -> None:
        for timeout_ms in (0, -1, 900_001, 2**31 - 1):
            self.assertEqual(Producer(self.speaker, "hasty", True).begin(timeout_ms), INVALID_TIMEOUT)
        self.assertEqual(self.state_of("hasty")["ErrorCode"], NO_SUCH_ID)
        producer = self.producer("sound", True)
        self.assertEqual(producer.end(True), INVALID_TXN_STATE)
        self.assertEqual(producer.end(True, (producer.id + 77, 0)), INVALID_MAPPING)
        self.assertEqual(producer.end(False, (producer.id, producer.epoch + 1)), PRODUCER_FENCED)
        self.assertEqual(self.state_of("sound")["TransactionState"], "Empty")


if __name__ == "__main__":
    unittest.main()
