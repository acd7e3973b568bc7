// openid-client and oauth4webapi use a session of the server's own issuer, with no setting but its metadata.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { decodeJwt } from "jose";
import * as oauth from "oauth4webapi";
import * as client from "openid-client";

const issuer = new URL(process.env.RESCIND);
const login = JSON.parse(process.env.LOGIN);
const overHTTP = { [oauth.allowInsecureRequests]: true };
const discover = (id, authentication) =>
  client.discovery(issuer, id, {}, authentication, { algorithm: "oauth2", execute: [client.allowInsecureRequests] });

const app = await discover(decodeJwt(login.access_token).client_id, client.None());
const metadata = app.serverMetadata();

// An API validates the token by RFC 9068.
const request = new Request("https://api.example", { headers: { Authorization: `Bearer ${login.access_token}` } });
assert.equal((await oauth.validateJwtAccessToken(metadata, request, "https://api.example", overHTTP)).sub, "ada");

// It authenticates with an Ed25519 key, and asks for a signed introspection.
const key = await crypto.subtle.importKey("jwk", JSON.parse(readFileSync("client.jwk")), "Ed25519", false, ["sign"]);
async function isActive(token) {
  const api = { client_id: "orders-api" };
  const options = { ...overHTTP, requestJwtResponse: true };
  const answer = await oauth.introspectionRequest(metadata, api, oauth.PrivateKeyJwt(key), token, options);
  const { active } = await oauth.processIntrospectionResponse(metadata, api, answer);
  await oauth.validateApplicationLevelSignature(metadata, answer, overHTTP);
  return active;
}
assert.equal(await isActive(login.access_token), true);

// The app binds its tokens to an Ed25519 key. The node gets the headers that a proxy adds.
const newHolder = async () => ({ DPoP: client.getDPoPHandle(app, await client.randomDPoPKeyPair("Ed25519")) });
const holder = await newHolder();
const bound = await client.refreshTokenGrant(app, login.refresh_token, {}, holder);
assert.equal(bound.token_type, "dpop");

function check(options) {
  const url = new URL("/v1/check", issuer);
  const headers = new Headers({
    "X-Forwarded-Method": "GET",
    "X-Forwarded-Host": url.host,
    "X-Forwarded-Uri": url.pathname,
  });
  return client.fetchProtectedResource(app, bound.access_token, url, "GET", null, headers, options);
}
assert.equal((await check(holder)).status, 200);
await assert.rejects(check(await newHolder()), { status: 401 });

// Revoking the refresh token ends the session.
await client.tokenRevocation(app, bound.refresh_token);
await assert.rejects(check(holder), { status: 401 });
await assert.rejects(client.refreshTokenGrant(app, bound.refresh_token, {}, holder), { error: "invalid_grant" });
assert.equal(await isActive(login.access_token), false);
