"""What the tests of copies in Elasticsearch share."""

PLACEHOLDER = "__debezium_unavailable_value"
UNWRAP = {"transforms": "id,row", "transforms.id.type": "org.apache.kafka.connect.transforms.ExtractField$Key", "transforms.id.field": "id",
          "transforms.row.type": "io.debezium.transforms.ExtractNewRecordState"}


def routed(pattern, index):
    """After UNWRAP, which drops truncate events before the router sees them."""
    return {"transforms": "id,row,index", "transforms.index.type": "org.apache.kafka.connect.transforms.RegexRouter", "transforms.index.regex": pattern,
            "transforms.index.replacement": index}


def gaps_of(lab, name):
    return [gap for task in lab.worker.get(f"/connectors/{name}/status").json().get("tasks", []) for gap in task.get("gaps", [])]
