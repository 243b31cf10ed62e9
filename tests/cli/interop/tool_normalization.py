"""What tools print, without what differs from node to node and from run to run: ids, times, ports, places, speeds."""

import json
import re

TIMES = [
    (re.compile(r"\d{4}-\d\d-\d\d[ T]\d\d:\d\d:\d\d[.,:]\d+Z?"), "TIME"),
    (re.compile(r"\b1[789]\d{11}\b"), "TIME"),  # milliseconds since 2023
    (re.compile(r"\b\d+ ms ago\b *"), "AGO"),
    (re.compile(r"(?<=^4\.4\.0) \(Commit:[0-9a-f]+\)"), ""),  # of Apache's source
]
# A UUID as Kafka prints it; not the name of an API or of a field.
ID = re.compile(r"(?<![\w.-])(?=[\w-]*[a-z])(?=[\w-]*[A-Z0-9])[\w-]{22}(?![\w-]|\(|\":)")
# One id in 60,000 has no small letter, and a metadata log holds hundreds.
ID_FIELD = re.compile(r'(?<=Id":")[\w-]{22}(?=")')
MEMBER = re.compile(r"\b[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}\b")
# Which thread completes a future decides what stands in a trace.
FRAME = re.compile(r"\s+(at |\.\.\. \d+ (common )?more)")
# How often Apache's client tries a closed port, and when, depends on the load of the machine.
RECONNECT = re.compile(r" clientId=.*\] (Connection to node -1|Bootstrap broker) \S+:NOBODY\b")
# Apache's tool prints these offsets from an unordered set.
ACKNOWLEDGED = re.compile(r'("offsets_acknowledged".*?"offsets":\[)([\d,]+)')
# The metadata log grows by itself, twice a second.
METADATA_END = [
    (re.compile(r"^(HighWatermark: +)\d+"), r"\g<1>END"),
    (re.compile(r"^(1 +\tID\t)\d+ *"), r"\g<1>END"),
]
# A broker reports the end of the metadata log, a controller the end of the batches that it loaded together with the last feature.
FEATURES_END = [(re.compile(r"^(Feature: .*Epoch: )\d+"), r"\g<1>END")]
HASHED = [(re.compile(r"(Topic: .*\tConfigs: )(.*)"), ","), (re.compile(r"(SCRAM credential configs for .* are )(.*)"), ", "),
          (re.compile(r"(Valid replica already elected for partitions )(.*)"), ", "),
          (re.compile(r"(.*Valid (?:states|types) are: )(.*)"), ", "),
          (re.compile(r"(Option .* (?:options|scenarios): \[+)(.*?)\]+$"), "], ["),
          (re.compile(r"(Option combination \"\[\[)(.*?)(?=\]\])"), "], ["),
          (re.compile(r"(ResourceType .* only supports operations \[)(.*?)\]+$"), ", ")]
TABLE = re.compile(r"Option( \(\* = required\))? +Description")
# The sentence below a usage is spread over lines of equal length, with blanks between its words.
USAGE_ERROR = re.compile(r"[\w-]+: +error: ")
OPTION_NAME = re.compile(r"(?<![\w-])--?[A-Za-z][\w-]*")
SUGGESTION = re.compile(r"Didyoumean:.*")
SPEED = re.compile(r"\d+(\.\d+)?")
# Only a run that takes more than five seconds prints this. The summary goes on with percentiles.
PROGRESS = re.compile(r"\d+ records sent, .* ms max latency\.")
LATENCY = re.compile(r"(?<=\t)[\d.E-]+$|(?<=latency: )[\d.]+|(?<= = )\d+")
# Of a transaction: milliseconds since it began, or minutes since its record of 2020.
AGE = re.compile(r"(TIME +\t)\d+ *|(?<=\t)[3-9]\d{6}(?= *$)")
PLACEHOLDER = re.compile(r"(?<=[:,\[])(TIME|PORT|CPORT)\b")
RANDOM_OF_SCRAM = ("salt", "storedKey", "serverKey")
REPEATED = ("REGISTER_BROKER_RECORD", "REGISTER_CONTROLLER_RECORD", "BROKER_REGISTRATION_CHANGE_RECORD")


def normal(command, text, names):
    """The lines of `text`; `names` says what stands for the places and ports of this node."""
    for place, name in names.items():
        text = re.sub(rf"(?<![\w]){re.escape(place)}(?![\w])", name, text)
    for pattern, name in TIMES + [(ID, "ID"), (ID_FIELD, "ID"), (MEMBER, "MEMBER")]:
        text = pattern.sub(name, text)
    lines = [line.rstrip() for line in text.split("\n")]
    if " --help" in command and any(line.startswith("usage: ") for line in lines):
        return options_of_help(lines)
    lines = [line for line in without_help(lines) if line and not FRAME.match(line) and not RECONNECT.search(line)]
    for pattern, name in ends_told(command):
        lines = [pattern.sub(name, line) for line in lines]
    if "kafka-producer-perf-test" in command:
        lines = [SPEED.sub("N", line) if " records sent, " in line else line for line in lines if not PROGRESS.fullmatch(line)]
    if "kafka-e2e-latency" in command:
        lines = [LATENCY.sub("N", line) for line in lines]
    if "kafka-consumer-perf-test" in command:
        lines = [without_speeds(line) if line.startswith("TIME, ") else line for line in lines]
    if "kafka-transactions" in command:
        lines = [AGE.sub(lambda found: f"{found[1] or ''}N", line) for line in lines]
    if "kafka-acls" in command and command.startswith("*"):  # only the first rule has a blank before it, and the order differs
        lines = [line.lstrip(" ") for line in lines]
    if "kafka-verifiable-producer" in command:
        lines = [re.sub(r'("avg_throughput":)[\d.E]+', r"\1N", line) for line in lines]
    if "kafka-verifiable-share-consumer" in command:
        lines = [ACKNOWLEDGED.sub(lambda found: found[1] + ",".join(sorted(found[2].split(","), key=int)), line) for line in lines]
    lines = [sorted_list(line) for line in lines]
    if "--cluster-metadata-decoder" in command:
        return metadata_records(lines)
    return lines


def without_help(lines):
    """Of a table of options their names, of a usage only the error below it: the other words are each tool's own."""
    kept, table, usage = [], False, False
    for number, line in enumerate(lines):
        table = table or TABLE.match(line) is not None
        usage = usage or line.startswith("usage: ")
        if table and line.removeprefix("* ").startswith("--") and not line.startswith("-----"):
            kept.append(line.removeprefix("* ").split(" ")[0])
        elif usage and USAGE_ERROR.match(line):
            return kept + [SUGGESTION.sub("", "".join("".join(lines[number:]).split()))]
        elif not table and not usage:
            kept.append(line)
    return kept


def options_of_help(lines):
    """The names of all options that a help explains, each at the beginning of a line: "--id ID, -i ID" or "--id/-i"."""
    explained = lines[lines.index(""):] if "" in lines else lines  # the usage above names some too
    named = [line.strip().split("  ")[0] for line in explained if line.startswith("  -")]
    return sorted({name for text in named for name in OPTION_NAME.findall(text)})


def without_speeds(line):
    """Of the measures of a consumer: how much it read."""
    return ", ".join(field if place in (0, 1, 2, 4) else "N" for place, field in enumerate(line.split(", ")))


def ends_told(command):
    if "kafka-metadata-quorum" in command:
        return METADATA_END
    return FEATURES_END if "kafka-features" in command else []


def sorted_list(line):
    """Configurations of a topic, credentials of a user, options of a set and partitions of a directory stand in the order
    of a hash map."""
    if line.startswith('{"brokers":[{"broker":'):
        answer = json.loads(line)
        for broker in answer["brokers"]:
            for directory in broker["logDirs"]:
                directory["partitions"].sort(key=lambda partition: partition["partition"])
        return json.dumps(answer)
    for pattern, comma in HASHED:
        if found := pattern.match(line):
            return found.group(1) + comma.join(sorted(found.group(2).split(comma))) + line[found.end():]
    return line


def metadata_records(lines):
    """The payloads. Where batches begin, and how many records that say nothing stand between, is a matter of time."""
    records = []
    for line in lines:
        if not line.startswith("| payload: "):
            if not line.startswith("baseOffset: "):
                records.append(line)
            continue
        payload = json.loads(PLACEHOLDER.sub(r'"\1"', line[len("| payload: "):]))
        data = payload["data"]
        if payload["type"] == "NO_OP_RECORD":
            continue
        if "features" in data:
            data["features"].sort(key=lambda feature: feature["name"])
        data.pop("brokerEpoch", None)
        for name in RANDOM_OF_SCRAM:
            if name in data:
                data[name] = name
        record = json.dumps(payload)
        # A node may send its registration or its last heartbeat twice, and a controller records both.
        if not (payload["type"] in REPEATED and record in records[-1:]):
            records.append(record)
    return records
