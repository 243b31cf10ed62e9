// The shell: login, sidebar, keyboard shortcuts, and the view of the current URL.
import { Component, Fragment, ReactNode, useEffect, useState } from "react";
import { Session, SessionContext, useResource } from "./api";
import { ClusterChoice } from "./components/clusters";
import { Toasts } from "./components/dialog";
import { Icon, Logo } from "./components/icon";
import { KeptWarnings } from "./components/outcome";
import { Badge, Empty, Loaded, Page } from "./components/page";
import { Palette } from "./components/palette";
import { Link, match, usePath } from "./router";
import { Route, routes } from "./routes";
import { toggleTheme, useTheme } from "./theme";
import { Login, logOut } from "./views/login";

export function App() {
  const session = useResource<Session>("/api/session", 60_000);
  const needsLogin = session.error?.status === 401;
  useEffect(() => {
    if (!session.data) return;
    addEventListener("unauthorized", session.reload);
    return () => removeEventListener("unauthorized", session.reload);
  }, [session.data, session.reload]);

  if (needsLogin) return <Login onDone={session.reload} />;
  if (!session.data)
    return (
      <main className="login">
        <div>
          <Loaded resource={session}>{() => null}</Loaded>
          {session.error && <ClusterChoice />}
        </div>
      </main>
    );
  return (
    <SessionContext.Provider value={session.data}>
      <Shell session={session.data} onLogout={() => logOut().finally(session.reload)} />
    </SessionContext.Provider>
  );
}

function Shell({ session, onLogout }: { session: Session; onLogout: () => void }) {
  const path = usePath();
  const theme = useTheme();
  const [isJumping, setJumping] = useState(false);
  const [isMenuOpen, setMenuOpen] = useState(false);
  const available = routes.filter((route) => !route.needs || session.services[route.needs]);
  const route = available.find((one) => match(one.path, path));
  const destinations = available.flatMap((one) => (one.nav ? [{ name: one.nav[1], to: one.path }] : []));

  useEffect(() => {
    const onKey = (event: KeyboardEvent) => {
      if (document.querySelector("dialog[open]")) return;
      const search = document.querySelector<HTMLElement>("main input[type=search]");
      if (event.key === "k" && (event.ctrlKey || event.metaKey)) setJumping(true);
      else if (event.key === "/" && search && !(event.target as Element).matches("input, textarea, select"))
        search.focus();
      else return;
      event.preventDefault();
    };
    addEventListener("keydown", onKey);
    return () => removeEventListener("keydown", onKey);
  }, []);

  useEffect(() => {
    scrollTo(0, 0);
    setMenuOpen(false);
    if (document.activeElement === document.body) document.querySelector("main")?.focus({ preventScroll: true });
  }, [path]);

  return (
    <div className="shell">
      <aside>
        <button className="skip" onClick={() => document.querySelector("main")?.focus()}>
          Skip to content
        </button>
        <Link to="/" className="brand">
          <Logo /> Highwater
        </Link>
        <ClusterChoice />
        {session.read_only && <Badge tone="info">Read-only</Badge>}
        <button className="menu" aria-expanded={isMenuOpen} onClick={() => setMenuOpen(!isMenuOpen)}>
          Menu
        </button>
        <button className="jump" onClick={() => setJumping(true)}>
          <Icon name="search" /> Go to… <kbd>Ctrl K</kbd>
        </button>
        <Navigation routes={available} path={path} />
        <footer>
          <span title={session.user ?? "This console has no login"}>
            {session.user?.replace(/^User:/, "") ?? "No login"}
          </span>
          <button className="quiet" onClick={toggleTheme} aria-label="Switch theme" title="Switch theme">
            <Icon name={theme === "dark" ? "sun" : "moon"} />
          </button>
          {session.user && (
            <button className="quiet" onClick={onLogout} aria-label="Log out" title="Log out">
              <Icon name="logout" />
            </button>
          )}
        </footer>
      </aside>
      <main tabIndex={-1}>
        <KeptWarnings />
        <Boundary key={path.split("/").slice(0, 3).join("/")}>
          {route ? (
            <route.view params={match(route.path, path)!} />
          ) : (
            <Page title="Not found">
              <Empty title="There is no such page">Its service may not be configured for this console.</Empty>
            </Page>
          )}
        </Boundary>
      </main>
      {isJumping && <Palette views={destinations} onClose={() => setJumping(false)} />}
      <Toasts />
    </div>
  );
}

function Navigation({ routes, path }: { routes: Route[]; path: string }) {
  const entries = routes.flatMap((route) => (route.nav ? [{ to: route.path, nav: route.nav }] : []));
  const first = path.split("/")[1];
  const current = first === "brokers" ? "/" : first.endsWith("-groups") ? "/groups" : `/${first}`;
  return (
    <nav aria-label="Views">
      {entries.map(({ to, nav: [section, label, icon] }, i) => (
        <Fragment key={to}>
          {section !== entries[i - 1]?.nav[0] && <h2>{section}</h2>}
          <Link to={to} aria-current={to === current ? "page" : undefined}>
            <Icon name={icon} /> {label}
          </Link>
        </Fragment>
      ))}
    </nav>
  );
}

/** Keeps the navigation usable if a view throws. */
class Boundary extends Component<{ children: ReactNode }, { error?: Error }> {
  state: { error?: Error } = {};
  static getDerivedStateFromError = (error: Error) => ({ error });
  render() {
    const { error } = this.state;
    return error ? <Empty title="This view failed">{error.message}</Empty> : this.props.children;
  }
}
