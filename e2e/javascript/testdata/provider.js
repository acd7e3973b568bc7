// An OpenID provider by oidc-provider, and below /app a client of it by openid-client. Whoever asks is logged in as the
// user in login_hint. Access tokens are JWTs, and have no sid, as is this provider's default.
import { generateKeyPairSync, randomUUID } from "node:crypto";
import express from "express";
import Provider from "oidc-provider";
import * as client from "openid-client";

const { ORIGIN, RESCIND, ALGORITHM, CALLBACK } = process.env;
const api = "https://api.example";
const secret = "the secret of the client";
const keys = [];
let provider;

// addKey publishes a new key, and signs with it at once, as a restart with a new key does.
function addKey() {
  const { privateKey } = generateKeyPairSync(ALGORITHM === "Ed25519" ? "ed25519" : "ec", { namedCurve: "P-256" });
  keys.unshift({ ...privateKey.export({ format: "jwk" }), kid: randomUUID(), alg: ALGORITHM });
  provider = new Provider(ORIGIN, configuration());
  provider.on("backchannel.error", (_, error) => console.log("the back-channel logout has failed:", error.message));
  provider.on("server_error", (_, error) => console.log(error));
}

// The provider's records outlive a change of keys, as they do in a database.
const records = new Map();
const adapter = (model) => ({
  upsert: async (id, record) => records.set(model + id, record).set(`${model} uid ${record.uid}`, record),
  find: async (id) => records.get(model + id),
  findByUid: async (uid) => records.get(`${model} uid ${uid}`),
  consume: async (id) => records.delete(model + id),
  destroy: async (id) => records.delete(model + id),
  revokeByGrantId: async () => {},
});

function configuration() {
  return {
    adapter,
    jwks: { keys },
    cookies: { keys: ["the key of the cookies"] },
    clients: [{
      client_id: "shop",
      client_secret: secret,
      redirect_uris: [CALLBACK || `${ORIGIN}/app/callback`],
      id_token_signed_response_alg: ALGORITHM,
      backchannel_logout_uri: `${RESCIND}/v1/backchannel-logout`,
      backchannel_logout_session_required: true,
    }],
    findAccount: (_, sub) => ({ accountId: sub, claims: () => ({ sub }) }),
    features: {
      devInteractions: { enabled: false },
      backchannelLogout: { enabled: true },
      resourceIndicators: {
        useGrantedResource: () => true,
        getResourceServerInfo: () => ({ scope: "read", accessTokenFormat: "jwt", jwt: { sign: { alg: ALGORITHM } } }),
      },
    },
    // The provider's dispatcher calls no private address. This setting exempts the test's own node, and nothing else.
    fetch: (url, options) => {
      const isNode = new URL(url).origin === RESCIND;
      return fetch(url, isNode ? { ...options, dispatcher: undefined } : options);
    },
  };
}

const app = express();

app.get("/interaction/:id", async (request, response) => {
  const { params } = await provider.interactionDetails(request, response);
  const grant = new provider.Grant({ accountId: params.login_hint, clientId: params.client_id });
  grant.addOIDCScope(params.scope);
  grant.addResourceScope(api, "read");
  const result = { login: { accountId: params.login_hint }, consent: { grantId: await grant.save() } };
  await provider.interactionFinished(request, response, result);
});

app.post("/add-key", (_, response) => {
  addKey();
  response.end();
});

const discover = () => client.discovery(new URL(ORIGIN), "shop", {}, client.ClientSecretBasic(secret), {
  execute: [client.allowInsecureRequests],
});

app.get("/app/login", async (request, response) => {
  const parameters = { scope: "openid read", resource: api, redirect_uri: `${ORIGIN}/app/callback`, ...request.query };
  response.redirect(client.buildAuthorizationUrl(await discover(), parameters).href);
});

app.get("/app/callback", async (request, response) => {
  response.json(await client.authorizationCodeGrant(await discover(), new URL(request.url, ORIGIN)));
});

addKey();
app.use((request, response) => provider.callback()(request, response));
app.listen(new URL(ORIGIN).port, "127.0.0.1");
