"""Where Apache's tools may say something else of Highwater, and why."""

import re

OWN_KEYS = "Highwater has configuration keys of its own"
OWN_FEATURE = "Highwater nodes register features of their own, and mark a new cluster"
BOOTSTRAP_FILE = "Highwater formats with the first feature levels in bootstrap.checkpoint, as Apache Kafka 4.3 does"
MADE_ON_DEMAND = "a topic that Metadata makes on demand is in its answer already; Apache's client asks again, with a warning"

CLIENT_LOG = "Apache's client logs what its tool tells too, ours says what a person can do"
CLIENT_WORDS = re.compile(r"\[((Legacy)?AdminClient|Producer|Consumer) clientId=|\(KIP-848\) is production-ready!|Ignoring control record with")

JSON_WORDS = "what is no JSON is told in the words of Apache's parser"
FOLDER = "ours names the directory that is no file"
LATENCY_HELP = "Apache's tool takes --help alone for a missing argument"
CSV_LINE = "ours names the line that is no CSV, Apache's takes it for the name of a topic"
SECRET = "Apache's tool repeats a password in its error"

OWN_KEY = re.compile(r"  (log\.durability|(highwater|confluent)\.[a-z.]+)=")
PASSWORD = re.compile(r"password=secret\]'$")
OWN_FEATURES = re.compile(r'\{"name": "highwater\.(fsync|groups|broker\.role)", "minSupportedVersion": 0, "maxSupportedVersion": 1\}, ')
OWN_MARK = '"highwater.replicates.by.default"'


def without_own_keys(answer):
    status, out, err = answer
    return status, [line for line in out if not OWN_KEY.match(line)], err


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
    hints = [text for text in ours[2] if not text.endswith("(highwater)")]
    reason = SECRET if any(map(PASSWORD.search, err)) else CLIENT_LOG
    err = [PASSWORD.sub("password=[hidden]'", text) for text in err if not CLIENT_WORDS.search(text)]
    return reason, (status, out, err), (*ours[:2], hints)


def without_expected(line, theirs, ours):
    """(reason, theirs, ours) without what may differ."""
    if "kafka-producer-perf-test" in line:
        return MADE_ON_DEMAND, without_asking_again(theirs), ours
    if line.endswith("-0000000000.checkpoint"):
        return BOOTSTRAP_FILE, (theirs[0], [text for text in theirs[1] if '"FEATURE_LEVEL_RECORD"' not in text], theirs[2]), ours
    if "--cluster-metadata-decoder" in line:
        return OWN_FEATURE, theirs, (ours[0], [OWN_FEATURES.sub("", text) for text in ours[1] if OWN_MARK not in text], ours[2])
    return OWN_KEYS, theirs, without_own_keys(ours)


def without_asking_again(answer):
    status, out, err = answer
    return status, out, [line for line in err if "=UNKNOWN_TOPIC_OR_PARTITION}" not in line]
