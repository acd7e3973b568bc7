// These bodies must compile against the types that openapi-typescript generates.
import type { paths } from "./rescind.js";

type Post<Path extends keyof paths> =
  paths[Path] extends { post: { requestBody?: { content: { "application/json": infer Body } } } } ? Body : never;

export const login: Post<"/v1/sessions"> = { sub: "ada", claims: { roles: ["admin"] } };
export const link: Post<"/v1/one-time-tokens"> = { sub: "ada", purpose: "invite", claims: { team: 7 } };
export const logout: Post<"/oauth2/global-token-revocation"> = { sub_id: { format: "opaque", id: "ada" } };
