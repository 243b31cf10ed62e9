"""The differences between Apache Kafka's answers and ours that are wanted, each with its reason. At most 30.

An entry names the API by key, the path of the difference as a regular expression, and may look at the request and at
both values. Whatever is not listed here is a bug of ours or an entry to be argued for."""

import re
from dataclasses import dataclass
from typing import Callable, Optional

from tests.broker.differential.nodes import CLOSED, SILENT, WAITING


@dataclass
class ExpectedDifference:
    key: Optional[int]  # None: any
    path: str
    reason: str
    # Sees the request, both values at the path, and both answers.
    when: Callable = lambda request, apache, ours, answers: True
    ends: bool = False  # the nodes hold different things afterwards: the sequence ends here

    def matches(self, request, difference, answers):
        path, apache, ours = difference
        return (self.key in (None, request.key) and re.fullmatch(self.path, path) is not None
                and bool(self.when(request, apache, ours, answers)))


GROUP_KEYS = {8, 9, 10, 11, 12, 13, 14, 15, 16, 42, 47, 68, 69}
OWN_KEY = r"(highwater\..*|confluent\..*|log\.durability)"


def names_a_partition_twice(request):
    places = [(str(topic.get("Name", topic.get("TopicId"))), partition["Index"])
              for topic in request.value["TopicData"] for partition in topic["PartitionData"] or []]
    return len(set(places)) < len(places)


def names_partitions_of_no_id(request):
    topics = request.value["Topics"]
    return (request.version >= 13 and any(topic["TopicId"] == bytes(16) for topic in topics)
            and sum(len(topic["Partitions"]) for topic in topics) > 1)


def only_unknown_ids(answer):
    return all(partition["ErrorCode"] == 100 for topic in answer["Responses"] for partition in topic["Partitions"])


def names_a_resource_twice(request):
    names = [(one["ResourceType"], one["ResourceName"]) for one in request.value["Resources"]]
    return len(set(names)) < len(names)


def is_never_answered(request):
    if request.key == 33:
        return names_a_resource_twice(request)
    return request.value.get("Transactions") == [] if request.key == 24 else request.key == 0 and "'Records': None" in str(request.value)


def session_elsewhere(request, apache, ours, answers):
    return (request.reconnected and request.value.get("SessionId", 0) != 0
            and any(answer.get("ErrorCode") in (70, 71) for answer in answers))


def session_off_the_table(request):
    """Apache spreads sessions over eight tables by the size of their ids, and has none for the largest and the negative."""
    session = request.value.get("SessionId", 0)
    return isinstance(session, int) and not 0 <= session < (2**31 - 1) // 8 * 8


def of_a_logger(request, apache, ours, answers):
    """Entries of this kind carry the source that only loggers have."""
    dynamic_logger = 6
    return any(isinstance(one, dict) and one.get("ConfigSource") == dynamic_logger
               or isinstance(one, list) and any(entry.get("ConfigSource") == dynamic_logger for entry in one if isinstance(entry, dict))
               for one in (apache, ours))


def finds_behind_the_start(request, answers):
    """Of every partition for which Apache alone found nothing, a record at or after the time was asked for and found."""
    asked = {(topic["Name"], one["PartitionIndex"]): one["Timestamp"] for topic in request.value["Topics"] for one in topic["Partitions"]}
    apache, ours = ({(topic["Name"], one["PartitionIndex"]): one for topic in answer["Topics"] for one in topic["Partitions"]}
                    for answer in answers)
    found_alone = {place: one["Timestamp"] for place, one in ours.items() if one["Offset"] != -1 and apache[place]["Offset"] == -1}
    return all(asked[place] >= 0 and (time == "now" or time >= asked[place]) for place, time in found_alone.items())


def is_subscription(metadata):
    return metadata in (None, b"") or isinstance(metadata, bytes) and metadata[:4] == b"\0" * 4


def fails_over_a_group(request, apache):
    """Its coordinator met an exception that nobody foresaw."""
    return request.key in GROUP_KEYS and isinstance(apache, dict) and any(
        one.get("ErrorCode") == -1 for one in [apache, *apache.get("Groups", [])])


def marks_for_nobody(request):
    markers = [one for one in request.value["Markers"] if isinstance(one, dict)]
    return any(isinstance(one[name], int) and one[name] < -1 for one in markers for name in ("ProducerId", "ProducerEpoch"))


def adds_a_partition_twice(request):
    transactions = request.value.get("Transactions") or [{"Topics": request.value.get("V3AndBelowTopics") or []}]
    added = [topic["Partitions"] for one in transactions if isinstance(one, dict) for topic in one["Topics"] if isinstance(topic, dict)]
    return any(isinstance(indexes, list) and len(set(indexes)) < len(indexes) for indexes in added)


def protocols_of(request):
    protocols = request.value.get("Protocols") if request.key == 11 else None
    return protocols if isinstance(protocols, list) and all(isinstance(one, dict) for one in protocols) else []


def names_a_protocol_twice(request):
    protocols = protocols_of(request)
    return len({str(one["Name"]) for one in protocols}) < len(protocols)


def joins_oddly(request):
    """With a subscription that is none, or naming a protocol twice."""
    return names_a_protocol_twice(request) or not all(is_subscription(one["Metadata"]) for one in protocols_of(request))


UNWRITTEN = {"Empty", "PreparingRebalance", "CompletingRebalance"}


def shown_before_written(request, answers):
    """Every group of which the answers differ is one that may have no record yet, and is not there for Apache."""
    if request.key not in (15, 16, 69) or not all(isinstance(answer, dict) for answer in answers):
        return False
    theirs, ours = ({group["GroupId"]: group for group in answer["Groups"]} for answer in answers)
    different = [name for name in ours if theirs.get(name) != ours[name]]
    absent = [name for name in different if name not in theirs or theirs[name].get("GroupState") in ("Dead", "")]
    return different == absent and theirs.keys() <= ours.keys() and all(
        ours[name].get("GroupState", "Empty") in UNWRITTEN or str(ours[name].get("ErrorMessage")).endswith("is not a consumer group.") for name in different)


WANTED = [
    ExpectedDifference(None, rf".*Configs\.{OWN_KEY}", "our own settings are shown beside Kafka's",
           lambda request, apache, ours, answers: apache == "absent"),
    ExpectedDifference(None, r"answer", "a negative length other than -1 is refused by closing, as where nothing may be null; Apache takes it as null",
           lambda request, apache, ours, answers: ours == CLOSED and any(sign in one for one in request.mangled for sign in ("Raw(fffffffe)", "Raw(ffffffff0f)", ", of a null"))),
    ExpectedDifference(32, r"answer\.Results.*\.Configs.*", "each node shows the loggers that it has", of_a_logger),
    ExpectedDifference(None, r"answer", "Apache never answers a resource that is named twice, null records, or an empty list of transactions: its handler fails",
           lambda request, apache, ours, answers: apache == SILENT and is_never_answered(request)),
    ExpectedDifference(None, r".*\.Documentation", "the documentation of settings is in our words",
           lambda request, apache, ours, answers: bool(apache) and bool(ours)),
    ExpectedDifference(0, r"answer\.Responses.*", "of a partition that is named twice we take the last records; Apache appends those that may be sent and answers for the others",
           lambda request, apache, ours, answers: names_a_partition_twice(request), ends=True),
    ExpectedDifference(None, r".*\.(Records\[\d+\]\.packed\.(length|crc|payload)|PartitionSize)",
           "of a batch that the topic's codec made anew two compressors write other bytes, and the logs with such batches have other sizes",
           lambda request, apache, ours, answers: request.key == 1 or request.key == 35 and request.repacked and 0.5 < (apache + 1) / (ours + 1) < 2),
    ExpectedDifference(1, r".*\.Records\[#\]", "we send whole batches only; Apache fills the rest of the bytes asked for with the begin of the next",
           lambda request, apache, ours, answers: ours == [] and all("part_of_a_batch" in one for one in apache)),
    ExpectedDifference(1, r"answer\..*", "a session id that Apache's tables have no room for fails the request (UNKNOWN_SERVER_ERROR); we know no such session",
           lambda request, apache, ours, answers: answers[0].get("ErrorCode") == -1 and session_off_the_table(request),
           ends=True),
    ExpectedDifference(1, r"answer\..*", "a fetch session belongs to a core, and a new connection may come to another one",
           session_elsewhere),
    ExpectedDifference(1, r".*\.ErrorCode", "in a session we answer a topic that went away by its id, Apache by the name that it still remembers",
           lambda request, apache, ours, answers: apache in (3, 103) and ours == 100 and request.value.get("SessionId", 0) != 0),
    ExpectedDifference(1, r"answer\..*", "for Apache a topic that came again is there under the name that a session remembers, and so an unknown isolation level fails the request",
           lambda request, apache, ours, answers: answers[0].get("ErrorCode") == -1 and request.value.get("IsolationLevel") not in (0, 1)
           and request.value.get("SessionId", 0) != 0 and only_unknown_ids(answers[1]), ends=True),
    ExpectedDifference(1, r"answer\..*", "the topic id zero beside another partition fails Apache's whole answer, as a null pointer; we say UNKNOWN_TOPIC_ID of it",
           lambda request, apache, ours, answers: answers[0].get("ErrorCode") == -1 and names_partitions_of_no_id(request), ends=True),
    ExpectedDifference(1, r".*\.AbortedTransactions", "without records there is no difference between no list and an empty one",
           lambda request, apache, ours, answers: not apache and not ours),
    ExpectedDifference(2, r"answer\.Topics.*\.(Offset|Timestamp|LeaderEpoch)", "by time Apache looks into one segment, and finds nothing when the log starts behind the only records in it that are late enough; we look on",
           lambda request, apache, ours, answers: apache == -1 and not request.mangled and request.frame_seed is None and finds_behind_the_start(request, answers)),
    ExpectedDifference(None, r"answer\..*", "what is known of a client instance goes with its connection; Apache may throttle it for what came over an earlier one",
           lambda request, apache, ours, answers: request.key in (71, 72) and bool(request.mangled) and answers[0].get("ErrorCode") == 89),
    ExpectedDifference(22, r"answer\..*", "an epoch that was never given is refused; Apache first aborts the open transaction, which raises the epoch to that one",
           lambda request, apache, ours, answers: [one.get("ErrorCode") for one in answers] in ([0, 47], [0, 90]) and request.about is not None
           and request.value.get("ProducerEpoch") == request.about.epoch + 1, ends=True),
    ExpectedDifference(24, r"answer\.Results.*\.ResultsByPartition\[#\]", "of a partition that is named twice Apache tells the same twice, and we once",
           lambda request, apache, ours, answers: adds_a_partition_twice(request) and apache == ours == []),
    ExpectedDifference(27, r"answer\.Markers.*\.ErrorCode", "we refuse a marker with any negative producer id or epoch; Apache refuses only -1, and writes the others",
           lambda request, apache, ours, answers: ours == -1 and marks_for_nobody(request), ends=True),
    ExpectedDifference(75, r"answer\..*", "Apache fails the whole request over an empty topic name, as a null pointer; we say INVALID_TOPIC_EXCEPTION",
           lambda request, apache, ours, answers: any(topic["ErrorCode"] == -1 and topic["Name"] == "" for topic in answers[0]["Topics"])),
    ExpectedDifference(75, r"answer\.NextCursor", "Apache adds beyond the largest index and goes on at a negative one",
           lambda request, apache, ours, answers: isinstance(apache, dict) and apache["PartitionIndex"] < 0),
    ExpectedDifference(None, r"answer\.Responses.*\.ErrorMessage", "of listeners that cannot be, a running node says what a starting one says: which one, and what to write",
           lambda request, apache, ours, answers: request.key in (33, 44) and str(apache).startswith(("Error creating broker listeners", "Unable to parse a listener name"))),
    ExpectedDifference(14, r"answer", "who leaves while its own sync waits is told so there too; Apache never answers that one",
           lambda request, apache, ours, answers: apache == WAITING and isinstance(ours, dict) and ours["ErrorCode"] == 25),
    ExpectedDifference(None, r"answer\.Groups.*", "a group is seen as soon as someone is let in; Apache shows it when its coordinator has written a record, of any group",
           lambda request, apache, ours, answers: shown_before_written(request, answers)),
    ExpectedDifference(11, r"answer.*", "a member whose subscription is none never gets an answer from Apache, and one that names a protocol twice counts twice there or gets none",
           lambda request, apache, ours, answers: joins_oddly(request) and (apache in (SILENT, WAITING) or names_a_protocol_twice(request)), ends=True),
    ExpectedDifference(None, r"answer\..*", "Apache's coordinator fails over what it did not foresee (a subscription that is none, members without a common protocol, a member epoch without a member)",
           lambda request, apache, ours, answers: fails_over_a_group(request, answers[0]), ends=True),
]

assert len(WANTED) <= 30
