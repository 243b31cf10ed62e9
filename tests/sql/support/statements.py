"""Statements that several tests share."""


def table(name, partitions, key="k STRING PRIMARY KEY", formats="VALUE_FORMAT='JSON'"):
    return (f"CREATE TABLE {name} ({key}, v INT) WITH (KAFKA_TOPIC='{name}', {formats}, PARTITIONS={partitions});"
            f"CREATE TABLE {name}_all AS SELECT * FROM {name};")
