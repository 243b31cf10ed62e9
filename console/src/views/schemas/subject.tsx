// A subject's versions. The URL names the one that is shown, and the one that it is compared with.
import { api, confirmed, useResource } from "../../api";
import { Code } from "../../components/code";
import { Confirm, DialogButton } from "../../components/dialog";
import { Diff } from "../../components/diff";
import { Select } from "../../components/form";
import { Icon } from "../../components/icon";
import { Badge, Card, Loaded, Page, Unread } from "../../components/page";
import { plural } from "../../format";
import { href, Link, navigate, Params, setQuery, useParam } from "../../router";
import { LevelButton } from "./level";
import { Register } from "./register";
import { formatOf, FORMATS, subjectPath, textOf, Version, versionPath } from "./registry";

const useVersion = (subject: string, version?: number | string) =>
  useResource<Version>(version ? `${versionPath(subject, version)}?deleted=true` : null);

export function Subject({ params: { subject } }: { params: Params }) {
  const all = useResource<number[]>(`${subjectPath(subject)}/versions?deleted=true`, 10_000);
  const liveList = useResource<number[]>(`${subjectPath(subject)}/versions`, 10_000);
  const live = liveList.error?.status === 404 ? [] : liveList.data;
  const latestVersion = useVersion(subject, live?.at(-1) ?? (live && all.data?.at(-1)));
  const latest = latestVersion.data;
  const isDeleted = live?.length === 0;
  return (
    <Page
      title={subject}
      parent={["Schemas", "/schemas"]}
      badge={all.data && isDeleted && <Badge tone="warn">Deleted</Badge>}
      subtitle={latest && live && `${FORMATS[formatOf(latest)]} · ${plural(live.length, "version")}`}
      actions={
        latest && (
          <>
            <LevelButton subject={subject} />
            <Delete subject={subject} isPermanent={isDeleted} isLast />
            <DialogButton className="primary" dialog={(close) => <Register base={latest} onClose={close} />}>
              <Icon name="plus" /> New version
            </DialogButton>
          </>
        )
      }
    >
      {!latest && <Unread what="The latest version" resource={latestVersion} />}
      <Loaded resource={all}>
        {(versions) =>
          live ? (
            <Versions subject={subject} all={versions} live={live} />
          ) : (
            <Loaded resource={liveList}>{() => null}</Loaded>
          )
        }
      </Loaded>
    </Page>
  );
}

function Versions({ subject, all, live }: { subject: string; all: number[]; live: number[] }) {
  const [wanted] = useParam("version");
  const [compared, setCompared] = useParam("compare");
  const number = Number(wanted) || (live.at(-1) ?? all[all.length - 1]);
  const [shown, other] = [useVersion(subject, number), useVersion(subject, compared)];
  const isLive = new Set(live);
  const newestFirst = [...all].reverse();
  const others = newestFirst
    .filter((one) => one !== number)
    .map((one): [string, string] => [`${one}`, `Version ${one}`]);
  const linkTo = (one: number) => {
    const previous = compared && newestFirst.find((older) => older < one);
    return `?version=${one}${previous ? `&compare=${previous}` : ""}`;
  };
  return (
    <div className="versions">
      <nav className="card" aria-label="Versions">
        {newestFirst.map((one) => (
          <Link key={one} to={linkTo(one)} aria-current={one === number ? "page" : undefined}>
            Version {one}
            {one === live.at(-1) && <small>Latest</small>}
            {!isLive.has(one) && <small>Deleted</small>}
          </Link>
        ))}
      </nav>
      <Loaded resource={shown}>
        {(version) => (
          <Card>
            <div className="toolbar">
              <h2>Version {number}</h2>
              <span className="muted">Schema id {version.id}</span>
              <div className="actions">
                {others.length > 0 && (
                  <Select
                    label="Compare with"
                    value={compared}
                    onChange={setCompared}
                    options={[["", "None"], ...others]}
                  />
                )}
                <Delete
                  subject={subject}
                  version={number}
                  isPermanent={!isLive.has(number)}
                  isLast={all.length === 1}
                />
              </div>
            </div>
            <div className="body flush">
              {compared ? (
                <Loaded resource={other}>
                  {(old) => <Diff before={comparable(old)} after={comparable(version)} />}
                </Loaded>
              ) : (
                <Code text={version.schema} />
              )}
              {version.references?.map((one) => (
                <p key={one.name}>
                  <code>{one.name}</code> refers to{" "}
                  <Link to={href`/schemas/${one.subject}` + `?version=${one.version}`}>
                    {one.subject}, version {one.version}
                  </Link>
                </p>
              ))}
            </div>
          </Card>
        )}
      </Loaded>
    </div>
  );
}

/** Two versions may differ only in their references. */
function comparable(version: Version): string {
  const references = version.references?.map((one) => `// ${one.name}=${one.subject}@${one.version}`) ?? [];
  return [...references, textOf(version)].join("\n");
}

function Delete(props: { subject: string; version?: number; isPermanent: boolean; isLast: boolean }) {
  const { subject, version, isPermanent, isLast } = props;
  const noun = version ? "version" : "subject";
  const action = `Delete ${noun}${isPermanent ? " permanently" : ""}`;
  const remove = async () => {
    await api(
      "DELETE",
      confirmed(`${version ? versionPath(subject, version) : subjectPath(subject)}?permanent=${isPermanent}`),
    );
    if (isLast) navigate("/schemas");
    else setQuery({ version: "", compare: "" });
  };
  return (
    <DialogButton
      className={version ? "quiet" : "destructive"}
      dialog={(close) => (
        <Confirm
          title={`${action}?`}
          action={action}
          done={version ? "Version deleted" : "Subject deleted"}
          typed={isPermanent || !version ? subject : undefined}
          onSubmit={remove}
          onClose={close}
        >
          {version ? `Version ${version}` : "Every version"} of <b>{subject}</b>{" "}
          {isPermanent
            ? "is deleted permanently. Records that were written with it may become unreadable."
            : "is marked as deleted. Records that were written with it stay readable."}
        </Confirm>
      )}
    >
      {action}
    </DialogButton>
  );
}
