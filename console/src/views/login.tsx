import { FormEvent, useEffect, useState } from "react";
import { api, ApiError, asError, query, useResource } from "../api";
import { CLUSTER_NAME, currentPath } from "../cluster";
import { ClusterChoice } from "../components/clusters";
import { Input } from "../components/form";
import { Logo } from "../components/icon";
import { useOnce } from "../components/once";
import { Loaded, Notice } from "../components/page";

interface Methods {
  passwords: boolean;
  tokens: boolean;
  oidc: string | null; // where a login by OpenID Connect begins
}

const providerErrors = new Map([
  ["expired", "The login took too long, or began in another window. Try again."],
  ["refused", "The login at the provider failed. The console's log has the cause."],
  ["not_allowed", "Your account is not allowed to use this console."],
  [
    "too_many_groups",
    "Your account is in more groups than the provider puts into a token. Ask an administrator to limit the groups claim.",
  ],
  ["unavailable", "The provider is unavailable. The console's log has the cause."],
  ["cluster", "The cluster rejected the provider's token."],
  ["busy", "The console cannot complete the login now. Try again later."],
]);

const describe = (error: ApiError) =>
  error.status === 401 && error.causeName !== "user-name" ? "The cluster rejected these credentials." : error.message;

export async function logOut() {
  const { redirect } = await api<{ redirect?: string }>("POST", "/api/logout");
  if (redirect) location.assign(redirect);
}

export function Login({ onDone }: { onDone: () => void }) {
  const methods = useResource<Methods>("/api/login");
  return <Loaded resource={methods}>{(loaded) => <LoginForm methods={loaded} onDone={onDone} />}</Loaded>;
}

function LoginForm({ methods, onDone }: { methods: Methods; onDone: () => void }) {
  const [user, setUser] = useState("");
  const [secret, setSecret] = useState("");
  const [usesToken, setUsesToken] = useState(!methods.passwords);
  const [failure] = useState(() => new URLSearchParams(location.search).get("login_error"));
  const [error, setError] = useState(providerErrors.get(failure ?? "") ?? "");
  useEffect(() => {
    if (failure) history.replaceState(null, "", location.pathname);
  }, [failure]);
  const [logIn, isBusy] = useOnce(() =>
    api("POST", "/api/login", usesToken ? { token: secret.trim() } : { user, password: secret }).then(
      onDone,
      (caught) => setError(describe(asError(caught))),
    ),
  );
  const submit = (event: FormEvent) => {
    event.preventDefault();
    void logIn();
  };
  const goToProvider = () => {
    const page = currentPath() + location.search;
    location.assign(`${methods.oidc}?${query({ return: page })}`);
  };
  return (
    <main className="login">
      <form className="card" onSubmit={submit}>
        <Logo />
        <h1>Log in to {CLUSTER_NAME || "Highwater"}</h1>
        <ClusterChoice />
        {error && <Notice>{error}</Notice>}
        {methods.oidc && (
          <button type="button" className="primary" onClick={goToProvider}>
            Log in with single sign-on
          </button>
        )}
        {(methods.passwords || methods.tokens) && (
          <>
            <p className="muted">{methods.oidc ? "Or use" : "Use"} the credentials of your account.</p>
            {!usesToken && (
              <Input label="User" value={user} onChange={setUser} autoComplete="username" required autoFocus />
            )}
            <Input
              label={usesToken ? "OAuth token" : "Password"}
              type="password"
              value={secret}
              onChange={setSecret}
              autoComplete="current-password"
              required
            />
            <button className={methods.oidc ? undefined : "primary"} aria-busy={isBusy}>
              Log in
            </button>
          </>
        )}
        {methods.passwords && methods.tokens && (
          <button type="button" className="link" onClick={() => setUsesToken(!usesToken)}>
            {usesToken ? "Use a password" : "Use an OAuth token"}
          </button>
        )}
      </form>
    </main>
  );
}
