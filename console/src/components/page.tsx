// The parts of a page: header, cards, tabs, figures, and the states of loading, empty and failed.
import { ReactNode, useEffect } from "react";
import { ApiError, Resource, useIsStale, useSession } from "../api";
import { CLUSTER_NAME } from "../cluster";
import { Link, usePath } from "../router";
import { Icon, IconName } from "./icon";

interface PageProps {
  title: string;
  parent?: [label: string, to: string];
  badge?: ReactNode;
  subtitle?: ReactNode;
  actions?: ReactNode;
  children: ReactNode;
}

export function Page({ title, parent, badge, subtitle, actions, children }: PageProps) {
  useEffect(() => {
    document.title = `${title} · ${CLUSTER_NAME || "Highwater"}`;
  }, [title]);
  return (
    <>
      <header className="page-header">
        <div>
          <div className="title">
            {parent && (
              <>
                <Link to={parent[1]}>{parent[0]}</Link>
                <span className="muted">/</span>
              </>
            )}
            <h1 title={title}>{title}</h1>
            {badge}
          </div>
          {subtitle && <p>{subtitle}</p>}
        </div>
        <div className="actions">{actions}</div>
      </header>
      {children}
    </>
  );
}

export function Card({ title, actions, children }: { title?: string; actions?: ReactNode; children: ReactNode }) {
  return (
    <section className="card">
      {title && (
        <header>
          <h2>{title}</h2>
          <div className="actions">{actions}</div>
        </header>
      )}
      {children}
    </section>
  );
}

export function Tabs({ tabs }: { tabs: [label: string, to: string][] }) {
  const path = usePath();
  return (
    <nav className="tabs" aria-label="Sections">
      {tabs.map(([label, to]) => (
        <Link key={to} to={to} aria-current={to.split("?")[0] === path ? "page" : undefined}>
          {label}
        </Link>
      ))}
    </nav>
  );
}

export function Stats({ items }: { items: [label: string, value: ReactNode][] }) {
  return (
    <dl className="stats card">
      {items.map(([label, value]) => (
        <div key={label}>
          <dt>{label}</dt>
          <dd>{value}</dd>
        </div>
      ))}
    </dl>
  );
}

/** Its content is left out in a read-only console. */
export function Writable({ children }: { children: ReactNode }) {
  return useSession().read_only ? null : <>{children}</>;
}

export type Tone = "good" | "warn" | "bad" | "info" | "plain";

export function Badge({ tone = "plain", children }: { tone?: Tone; children: ReactNode }) {
  if (useIsStale() && tone === "good")
    return (
      <span className="badge plain" title="This may be out of date.">
        {children}
      </span>
    );
  return <span className={`badge ${tone}`}>{children}</span>;
}

/** The badge of a state that could not be found out. */
export function Unknown({ what, error }: { what?: string; error?: ApiError }) {
  return (
    <span className="badge plain unknown" title={error?.message}>
      {what ? `${what} unknown` : "Unknown"}
    </span>
  );
}

/** Says why a resource that is not drawn through Loaded is missing or old. `what` starts a sentence. */
export function Unread({ what, resource: { data, error } }: { what: string; resource: Resource<unknown> }) {
  if (!error) return null;
  return (
    <Notice tone="warn">
      {what} {data === undefined ? "could not be read" : "may be out of date"}. {error.message}
    </Notice>
  );
}

export function Notice({ tone = "bad", children }: { tone?: Tone; children: ReactNode }) {
  return (
    <div className={`notice ${tone}`} role={tone === "bad" ? "alert" : "status"}>
      {(tone === "bad" || tone === "warn") && <Icon name="alert" />}
      <div>{children}</div>
    </div>
  );
}

/** A bar for a share from 0 to 1. */
export function Meter({ share, tone = "info" }: { share: number; tone?: Tone }) {
  return (
    <span className={`meter ${tone}`} aria-hidden>
      <span style={{ width: `${Math.min(share, 1) * 100}%` }} />
    </span>
  );
}

export function Empty({ title, icon, children }: { title: string; icon?: IconName; children?: ReactNode }) {
  return (
    <div className="empty">
      {icon && <Icon name={icon} />}
      <strong>{title}</strong>
      {children && <p>{children}</p>}
    </div>
  );
}

const FAILURES: Record<number, string> = {
  403: "You do not have access",
  404: "Not found",
  501: "Not available on this cluster",
};

/** Shows the data, or why there is none. Data that could not be refreshed stays, with a warning. */
export function Loaded<T>({ resource, children }: { resource: Resource<T>; children: (data: T) => ReactNode }) {
  const { data, error } = resource;
  if (data !== undefined)
    return (
      <>
        {error && <Notice tone="warn">This may be out of date. {error.message}</Notice>}
        {children(data)}
      </>
    );
  if (!error) return <div className="loading" role="status" aria-label="Loading" />;
  return (
    <section className="card unknown">
      <Empty
        title={FAILURES[error.status] ?? "This could not be loaded"}
        icon={error.status === 403 ? "lock" : "alert"}
      >
        {error.message}{" "}
        {!FAILURES[error.status] && (
          <button className="link" onClick={resource.reload}>
            Try again
          </button>
        )}
      </Empty>
    </section>
  );
}
