"""A query as a tree, and the smaller queries in it. Those may be invalid, which PostgreSQL tells."""

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace

QUERY = "query"


@dataclass(frozen=True)
class Node:
    """$0, $1 and so on stand for the children. With a separator, the template precedes them, unless there are none."""
    template: str
    children: tuple["Node", ...] = ()
    kind: str = ""  # a descendant of the same kind can take its place
    separator: str = ""
    least: int = 0
    directions: tuple[str, ...] = ()  # of a query: $order sorts by all its columns, so that no tie is visible

    def __str__(self) -> str:
        texts = [str(it) for it in self.children]
        if self.separator:
            return self.template + self.separator.join(texts) if texts else ""
        template = self.template
        if self.directions:
            template = template.replace("$order", ", ".join(f"{n + 1}{it}" for n, it in enumerate(self.directions[:self.width()])))
        return re.sub(r"\$(\d)", lambda found: texts[int(found[1])], template)

    def width(self) -> int:
        """Of a query, whose first list is that of its columns."""
        return len(self.children) if self.separator else self.children[0].width()

    def descendants(self) -> Iterator["Node"]:
        for child in self.children:
            yield child
            yield from child.descendants()

    def variants(self) -> Iterator["Node"]:
        yield from (it for it in self.descendants() if self.kind and it.kind == self.kind)
        for n, child in enumerate(self.children):
            before, after = self.children[:n], self.children[n + 1:]
            if self.separator and len(self.children) > self.least:
                yield replace(self, children=before + after)
            yield from (replace(self, children=(*before, it, *after)) for it in child.variants())

    def smaller(self) -> list["Node"]:
        """The shortest first."""
        found = {str(it): it for it in self.variants()}
        return [found[it] for it in sorted(found, key=len)]


def node(template: str, *children: Node, kind: str = "") -> Node:
    return Node(template, children, kind)


def listed(prefix: str, items: Sequence[Node], separator: str = ", ", least: int = 0) -> Node:
    return Node(prefix, tuple(items), separator=separator, least=least)
