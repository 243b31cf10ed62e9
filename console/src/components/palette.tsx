// Ctrl+K: goes to a view, topic or group by name.
import { KeyboardEvent, useState } from "react";
import { useResource } from "../api";
import { includes } from "../format";
import { href, navigate } from "../router";
import { groupPath } from "../views/groups";
import { Modal } from "./dialog";
import { Unread } from "./page";

export function Palette({ views, onClose }: { views: { name: string; to: string }[]; onClose: () => void }) {
  const topics = useResource<{ name: string }[]>("/api/topics");
  const groups = useResource<{ id: string; type: string }[]>("/api/groups");
  const [search, setSearch] = useState("");
  const [selected, setSelected] = useState(0);
  const found = [
    ...views.map(({ name, to }) => ({ name, kind: "View", to: () => to })),
    ...(topics.data ?? []).map(({ name }) => ({ name, kind: "Topic", to: () => href`/topics/${name}` })),
    ...(groups.data ?? []).map((group) => ({ name: group.id, kind: "Group", to: () => groupPath(group) })),
  ]
    .filter((entry) => includes(entry.name, search))
    .sort((a, b) => Number(b.name === search) - Number(a.name === search))
    .slice(0, 12);

  const go = (index: number) => {
    onClose();
    navigate(found[index].to());
  };
  const onKey = (event: KeyboardEvent) => {
    const step = { ArrowDown: 1, ArrowUp: found.length - 1 }[event.key];
    if (step && found.length) setSelected((selected + step) % found.length);
    else if (event.key === "Enter" && found[selected]) go(selected);
    else return;
    event.preventDefault();
  };
  return (
    <Modal title="Go to" kind="palette" onClose={onClose}>
      <input
        role="combobox"
        aria-label="Go to"
        aria-expanded
        aria-controls="palette-list"
        aria-activedescendant={`palette-${selected}`}
        placeholder="Go to a view, topic or group"
        value={search}
        onKeyDown={onKey}
        onChange={(event) => {
          setSearch(event.target.value);
          setSelected(0);
        }}
      />
      <ul id="palette-list" role="listbox">
        {found.map((entry, i) => (
          <li
            key={entry.kind + entry.name}
            id={`palette-${i}`}
            role="option"
            aria-selected={i === selected}
            onClick={() => go(i)}
          >
            <span>{entry.name}</span>
            <small>{entry.kind}</small>
          </li>
        ))}
        {!found.length && topics.data && groups.data && <li className="muted">No match</li>}
      </ul>
      <Unread what="The topics" resource={topics} />
      <Unread what="The groups" resource={groups} />
    </Modal>
  );
}
