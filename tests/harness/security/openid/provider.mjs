// node provider.mjs PORT CLIENTS.json ACCOUNTS.json SECONDS: oidc-provider on loopback, with its built-in login and consent
// pages. The accounts are read for every request. The resource urn:kafka has JWT access tokens that last SECONDS.
import { generateKeyPairSync } from "node:crypto";
import { readFileSync } from "node:fs";
import Provider from "oidc-provider";

const [port, clientsFile, accountsFile, seconds] = process.argv.slice(2);
const read = (path) => JSON.parse(readFileSync(path, "utf8"));
const key = generateKeyPairSync("rsa", { modulusLength: 2048 }).privateKey.export({ format: "jwk" });

const provider = new Provider(`http://127.0.0.1:${port}`, {
  clients: read(clientsFile),
  jwks: { keys: [key] },
  cookies: { keys: ["cookie key"] },
  claims: { openid: ["sub"], email: ["email", "email_verified"], profile: ["groups"] },
  pkce: { required: () => true },
  issueRefreshToken: () => true,
  rotateRefreshToken: true,
  findAccount(_, id) {
    const claims = read(accountsFile)[id];
    return claims && { accountId: id, claims: () => ({ sub: id, ...claims }) };
  },
  features: {
    revocation: { enabled: true },
    clientCredentials: { enabled: true },
    resourceIndicators: {
      defaultResource: (context) => (context.oidc.params.grant_type === "client_credentials" ? "urn:kafka" : undefined),
      getResourceServerInfo: () => ({ audience: "kafka", scope: "kafka", accessTokenFormat: "jwt", accessTokenTTL: Number(seconds) }),
    },
  },
});
provider.on("grant.success", ({ oidc }) => console.log(`granted ${oidc.params.grant_type} to ${oidc.account?.accountId ?? oidc.client.clientId}`));
provider.on("refresh_token.destroyed", (token) => console.log(`revoked for ${token.accountId}`));
provider.listen(Number(port), "127.0.0.1");
