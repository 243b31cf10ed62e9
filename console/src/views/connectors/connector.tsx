import { useEffect } from "react";
import { api, useResource, useSession } from "../../api";
import { ActionButton } from "../../components/action";
import { Code } from "../../components/code";
import { Confirm, DialogButton } from "../../components/dialog";
import { Icon } from "../../components/icon";
import { absence, HandOverButton, ownerName } from "../../components/owner";
import { Card, Empty, Loaded, Notice, Page, Tabs, Unread } from "../../components/page";
import { Obstacle, State } from "../../components/state";
import { Table } from "../../components/table";
import { plural, timestamp } from "../../format";
import { href, Link, navigate, Params, setQuery, useParam } from "../../router";
import { MirrorSettings } from "../mirrors/mirrors";
import { isMirror } from "../mirrors/report";
import {
  causeOf,
  connectorPage,
  connectorPath,
  errorOf,
  gapCount,
  Job,
  lagOf,
  lagText,
  overallState,
  progressOf,
  progressText,
  Settings,
  shortName,
  stateOf,
  Status,
} from "./connect";
import { Editor } from "./editor";
import { Offsets } from "./offsets";
import { isVerifiable, Verification } from "./verification";

export function Connector({ params: { name, tab } }: { params: Params }) {
  const [cluster] = useParam("connect");
  const status = useResource<Status>(`${connectorPath(name)}/status`, 2000);
  const config = useResource<Settings>(`${connectorPath(name)}/config`);
  const { data } = status;
  const page = (path: string) => connectorPage(name, cluster, path);
  // The page stays with this connector, also if it stops and another cluster has one of its name.
  const found = data?.cluster;
  useEffect(() => {
    if (found && !cluster) setQuery({ connect: found });
  }, [found, cluster]);
  return (
    <Page
      title={name}
      parent={["Connectors", "/connectors"]}
      badge={data && <State state={overallState(data)} />}
      subtitle={
        data &&
        [
          shortName(config.data?.["connector.class"]),
          plural(data.tasks.length, "task"),
          data.cluster && `on cluster ${data.cluster}`,
          data.owner &&
            `owned by ${ownerName(data.owner)}${data.orphaned ? `, ${data.owner.startsWith("Group:") ? "which" : "who"} ${absence(data.owner)}` : ""}`,
        ]
          .filter(Boolean)
          .join(" · ")
      }
      actions={data && <Actions status={data} />}
    >
      <Obstacle problem={data?.problem} />
      {(tab === "config" || tab === "verification") && <Unread what="The state" resource={status} />}
      {tab !== "config" && data && <Unread what="The configuration" resource={config} />}
      <Tabs
        tabs={[
          ["Status", page("")],
          ["Configuration", page("/config")],
          // A mirror's position is the end of each topic that it writes.
          ...(isMirror(config.data) ? [] : [["Offsets", page("/offsets")] as [string, string]]),
          ...(isVerifiable(config.data) && !data?.is_apache
            ? [["Verification", page("/verification")] as [string, string]]
            : []),
        ]}
      />
      {tab === "config" ? (
        <Configuration key={connectorPath(name)} name={name} />
      ) : tab === "offsets" ? (
        <Loaded resource={status}>{(loaded) => <Offsets status={loaded} />}</Loaded>
      ) : tab === "verification" ? (
        <Verification name={name} />
      ) : (
        <Loaded resource={status}>{(loaded) => <Tasks status={loaded} />}</Loaded>
      )}
    </Page>
  );
}

/** It is read when its tab opens, and not refreshed, so that an edit has one starting point. */
function Configuration({ name }: { name: string }) {
  const config = useResource<Settings>(`${connectorPath(name)}/config`);
  const isReadOnly = useSession().read_only;
  return (
    <Loaded resource={config}>
      {(settings) =>
        isMirror(settings) ? (
          <MirrorSettings settings={settings} />
        ) : isReadOnly ? (
          <Code text={JSON.stringify(settings)} />
        ) : (
          <Editor name={name} initial={settings} />
        )
      }
    </Loaded>
  );
}

function Actions({ status }: { status: Status }) {
  const path = connectorPath(status.name);
  const isHalted = ["PAUSED", "STOPPED"].includes(status.connector.state);
  return (
    <>
      <ActionButton
        run={() => api("PUT", `${path}/${isHalted ? "resume" : "pause"}`)}
        done={isHalted ? "Connector resumed" : "Connector paused"}
      >
        <Icon name={isHalted ? "play" : "pause"} /> {isHalted ? "Resume" : "Pause"}
      </ActionButton>
      {status.connector.state !== "STOPPED" && (
        <ActionButton run={() => api("PUT", `${path}/stop`)} done="Connector stopped">
          <Icon name="stop" /> Stop
        </ActionButton>
      )}
      <ActionButton run={() => api("POST", `${path}/restart?includeTasks=true`)} done="Restart requested">
        <Icon name="refresh" /> Restart
      </ActionButton>
      {status.owner && <HandOverButton path={`${path}/owner`} kind="connector" />}
      <DialogButton
        className="destructive"
        dialog={(close) => (
          <Confirm
            title="Delete this connector?"
            action="Delete connector"
            done="Connector deleted"
            typed={status.name}
            onSubmit={() => api("DELETE", path).then(() => navigate("/connectors"))}
            onClose={close}
          >
            <b>{status.name}</b> stops, and its configuration is deleted. Its topics and offsets stay.
            {status.deletion_note && ` ${status.deletion_note}`}
          </Confirm>
        )}
      >
        Delete
      </DialogButton>
    </>
  );
}

function Tasks({ status }: { status: Status }) {
  const path = connectorPath(status.name);
  const used = useResource<Record<string, { topics: string[] }>>(`${path}/topics`, 5000);
  const topics = used.data?.[status.name]?.topics;
  return (
    <>
      <Remarks status={status} />
      <Card>
        <Table
          rows={status.tasks}
          rowKey={(task) => task.id}
          empty={<Empty title="No tasks" />}
          columns={[
            { title: "Task", value: (task) => task.id },
            { title: "State", value: stateOf, cell: (task) => <State state={stateOf(task)} /> },
            { title: "Worker", value: (task) => task.worker_id },
            { title: "Lag", kind: "number", value: (task) => lagOf([task]), cell: (task) => lagText([task]) },
            { title: "Last progress", value: (task) => progressOf([task]), cell: (task) => progressText([task]) },
            { title: "Last error", kind: "wide", cell: (task) => causeOf(errorOf(task)) },
            {
              title: "Actions",
              kind: "buttons",
              cell: ({ id }) => (
                <ActionButton
                  className="quiet"
                  run={() => api("POST", `${path}/tasks/${id}/restart`)}
                  done="Restart requested"
                >
                  Restart task
                </ActionButton>
              ),
            },
          ]}
        />
      </Card>
      <Failure title="Error of the connector" job={status.connector} />
      {status.tasks.map((task) => (
        <Failure key={task.id} title={`Last error of task ${task.id}`} job={task} />
      ))}
      <Gaps tasks={status.tasks} />
      {/* 403: the worker does not track topics. */}
      {used.error?.status !== 403 && <Unread what="Its topics" resource={used} />}
      {!!topics?.length && (
        <Card title={status.type === "sink" ? "Topics read" : "Topics written"}>
          <Table
            rows={topics}
            rowKey={(topic) => topic}
            columns={[
              { title: "Name", kind: "wide", cell: (topic) => <Link to={href`/topics/${topic}`}>{topic}</Link> },
            ]}
          />
        </Card>
      )}
    </>
  );
}

/** What `highwater connector show` prints besides the tasks and gaps. */
function Remarks({ status: { problem, capture, kept_settings } }: { status: Status }) {
  const kept = Object.entries(kept_settings ?? {}).map(([key, value]) => `${key}=${value}`);
  return (
    <>
      {problem?.kind === "incomplete" && (
        <Notice tone="warn">
          <strong>Incomplete:</strong> {problem.cause}
          <div>{problem.remedy}</div>
        </Notice>
      )}
      {problem?.kind === "failed" && <Notice tone="plain">{problem.remedy}</Notice>}
      {capture?.reason && (
        <Notice tone="plain">
          Capture: {capture.mode}. {capture.reason}
        </Notice>
      )}
      {kept.length > 0 && (
        <Notice tone="plain">Former defaults, kept until you set other values: {kept.join(", ")}</Notice>
      )}
    </>
  );
}

function Gaps({ tasks }: { tasks: Job[] }) {
  const gaps = tasks.flatMap((task) => task.gaps ?? []).map((gap, place) => ({ ...gap, place }));
  if (!gaps.length) return null;
  const unlisted = gapCount(tasks) - gaps.length;
  return (
    <Card title="Gaps" actions={unlisted > 0 && <span className="muted">{plural(unlisted, "more gap")}</span>}>
      <Table
        rows={gaps}
        rowKey={(gap) => gap.place}
        columns={[
          { title: "Table", value: (gap) => gap.table },
          { title: "Missing from the copy", kind: "wrap", cell: (gap) => gap.reason },
        ]}
      />
    </Card>
  );
}

function Failure({ title, job }: { title: string; job: Job }) {
  if (!errorOf(job)) return null;
  return (
    <Card title={title} actions={!!job.last_error_ms && <span className="muted">{timestamp(job.last_error_ms)}</span>}>
      <div className="body flush prose">
        <Code text={errorOf(job)} />
      </div>
    </Card>
  );
}
