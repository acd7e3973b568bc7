// Auth.js with a password and no adapter, so the session is an encrypted JWT in a cookie. All routes are the library's.
import { ExpressAuth } from "@auth/express";
import Credentials from "@auth/express/providers/credentials";
import express from "express";

function authorize({ email, password }) {
  const isAda = email === "ada@example.com" && password === "lovelace";
  return isAda ? { id: "1", email } : null;
}

const auth = ExpressAuth({
  secret: "a public secret, for this test only",
  trustHost: true,
  providers: [Credentials({ authorize })],
});
express().use("/api/auth", auth).listen(process.env.PORT, "127.0.0.1");
