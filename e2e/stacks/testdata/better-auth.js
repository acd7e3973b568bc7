// better-auth with passwords. SETUP selects where it keeps its sessions. All routes are the library's.
import { createServer } from "node:http";
import { DatabaseSync } from "node:sqlite";
import { betterAuth } from "better-auth";
import { getMigrations } from "better-auth/db/migration";
import { toNodeHandler } from "better-auth/node";

const { PORT, SETUP } = process.env;
const database = new DatabaseSync(":memory:");
const setups = {
  database: { database },
  cookieCache: { database, session: { cookieCache: { enabled: true } } },
  stateless: {},
  // This cookie expires before the bench's time-out, so only a thief that keeps the renewed cookies stays in.
  shortCookie: { session: { cookieCache: { maxAge: 5, refreshCache: { updateAge: 4 } } } },
};

const options = {
  baseURL: `http://127.0.0.1:${PORT}`,
  secret: "a public secret, for this test only",
  emailAndPassword: { enabled: true },
  telemetry: { enabled: false },
  ...setups[SETUP],
};
if (options.database) {
  const { runMigrations } = await getMigrations(options);
  await runMigrations();
}

const auth = betterAuth(options);
await auth.api.signUpEmail({ body: { name: "Ada", email: "ada@example.com", password: "lovelace" } });
createServer(toNodeHandler(auth)).listen(PORT, "127.0.0.1");
