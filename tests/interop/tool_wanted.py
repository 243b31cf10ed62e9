"""Where Apache's tools may say something else of Highwater, and why: two exceptions, and APIs that are not built."""

import re

# APIs that kafka-broker-api-versions calls UNSUPPORTED, and what they wait for.
MISSING = {
    "ShareGroupHeartbeat": "share groups",
    "ShareGroupDescribe": "share groups",
    "ShareFetch": "share groups",
    "ShareAcknowledge": "share groups",
    "InitializeShareGroupState": "share groups",
    "ReadShareGroupState": "share groups",
    "WriteShareGroupState": "share groups",
    "DeleteShareGroupState": "share groups",
    "ReadShareGroupStateSummary": "share groups",
    "DescribeShareGroupOffsets": "share groups",
    "AlterShareGroupOffsets": "share groups",
    "DeleteShareGroupOffsets": "share groups",
    "StreamsGroupHeartbeat": "streams groups",
    "StreamsGroupDescribe": "streams groups",
}
OWN_KEYS = "Highwater has configuration keys of its own"
MADE_ON_DEMAND = "a topic that Metadata makes on demand is in its answer already; Apache's client asks again, with a warning"
MISSING_APIS = "APIs that are not built are told as UNSUPPORTED"

CLIENT_LOG = "Apache's client logs what its tool tells too, ours says what a person can do"
CLIENT_WORDS = re.compile(r"\[((Legacy)?AdminClient|Producer|Consumer) clientId=|\(KIP-848\) is production-ready!|Ignoring control record with")

JSON_WORDS = "what is no JSON is told in the words of Apache's parser"
CSV_TRACES = "Apache's tool prints traces of its CSV reader while it tries how many columns there are"
FOLDER = "ours names the directory that is no file"
LATENCY_HELP = "Apache's tool takes --help alone for a missing argument"
CSV_LINE = "ours names the line that is no CSV, Apache's takes it for the name of a topic"

OWN_KEY = re.compile(r"  (log\.durability|highwater\.[a-z.]+)=")
API = re.compile(r"\t(\w+)\((\d+)\): (.*)")


def without_own_keys(answer):
    status, out, err = answer
    return status, [line for line in out if not OWN_KEY.match(line)], err


def without_missing(answer):
    status, out, err = answer
    return status, [line for line in out if not (API.match(line) and API.match(line).group(1) in MISSING)], err


def without_own_words(line, theirs, ours):
    """(reason, theirs, ours) without what Apache's tools say beyond ours."""
    if "--command-config {files} " in line + " ":
        named = [text.replace("FILES: Is a directory", "Is a directory") for text in ours[2]]
        return FOLDER, theirs, (*ours[:2], named)
    if line == "kafka-e2e-latency --help":
        return LATENCY_HELP, theirs[0], ours[0]
    if "not_csv.csv" in line:
        return CSV_LINE, theirs[0], ours[0]
    if "not_json.json" in line:
        return JSON_WORDS, theirs[0], ours[0]
    status, out, err = theirs
    if "--from-file" in line:
        return CSV_TRACES, (status, out, [text for text in err if "fasterxml" not in text and "StringReader" not in text]), ours
    hints = [text for text in ours[2] if not text.endswith("(highwater)")]
    return CLIENT_LOG, (status, out, [text for text in err if not CLIENT_WORDS.search(text)]), (*ours[:2], hints)


def without_wanted(line, theirs, ours):
    """(reason, theirs, ours) without what may differ."""
    if "kafka-broker-api-versions" in line:
        return MISSING_APIS, without_missing(theirs), without_missing(ours)
    if "kafka-producer-perf-test" in line:
        return MADE_ON_DEMAND, without_asking_again(theirs), ours
    return OWN_KEYS, theirs, without_own_keys(ours)


def without_asking_again(answer):
    status, out, err = answer
    return status, out, [line for line in err if "=UNKNOWN_TOPIC_OR_PARTITION}" not in line]


def told_unsupported(answers):
    """The APIs that Highwater calls UNSUPPORTED and Apache does not, at any listener."""
    names = set()
    for line, (_, out, _) in answers:
        if "kafka-broker-api-versions" in line:
            found = (API.match(text) for text in out)
            names |= {match.group(1) for match in found if match and match.group(3).startswith("UNSUPPORTED")}
    return names
