"""A mock of a cloud's bucket."""

from tests.harness.connect.connector_mocks import Bucket, Request, s3_error


class CloudBucket(Bucket):
    """Lists in pages and with storage classes. While `is_locked`, it neither replaces nor removes an object."""

    def __init__(self) -> None:
        super().__init__()
        self.archived: set[str] = set()
        self.is_locked = False

    def __call__(self, request: Request) -> tuple[object, ...]:
        key, query = request.path.removeprefix("/bucket/"), request.query
        if "list-type" in query:
            after = query.get("continuation-token") or query.get("start-after", "")
            found = sorted((name, len(body)) for name, body in dict(self.files).items() if name.startswith(query.get("prefix", "")) and name > after)
            entries = "".join(f"<Contents><Key>{name}</Key><Size>{size}</Size><StorageClass>{'GLACIER' if name in self.archived else 'STANDARD'}"
                              "</StorageClass></Contents>" for name, size in found[:1000])
            token = f"<NextContinuationToken>{found[999][0]}</NextContinuationToken>" if len(found) > 1000 else ""
            return 200, f"<ListBucketResult>{entries}{token}</ListBucketResult>"
        if "Credential=lister/" in request.headers["Authorization"]:
            return s3_error(403, "AccessDenied")
        if request.method == "GET" and key in self.archived:
            return s3_error(403, "InvalidObjectState")
        if request.method in ("PUT", "DELETE") and self.is_locked and key in self.files:
            return s3_error(403, "RetentionPolicyNotMet")
        return super().__call__(request)

    def keys(self, part: str) -> list[str]:
        return sorted(key for key in list(self.files) if part in key)
