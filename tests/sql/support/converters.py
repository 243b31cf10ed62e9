"""Converters of captured tables."""


def avro_converters(registry: str) -> dict[str, str]:
    return {f"{part}.converter{key}": value for part in ("key", "value")
            for key, value in (("", "io.confluent.connect.avro.AvroConverter"), (".schema.registry.url", registry))}
