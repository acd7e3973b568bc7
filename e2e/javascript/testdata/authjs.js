// An application with Auth.js, an OpenID provider and no adapter. It runs the manual's recipe in Express, whose
// integration takes the same configuration as that of Next.js.
import { ExpressAuth } from "@auth/express";
import express from "express";

const { ORIGIN, PROVIDER } = process.env;

globalThis.NextAuth = (config) => ({ handlers: ExpressAuth({ ...config, trustHost: true, useSecureCookies: true }) });
const client = { clientId: "shop", clientSecret: "the secret of the client" };
globalThis.providers = [{ id: "work", name: "Work", type: "oidc", issuer: PROVIDER, ...client }];
const { handlers } = await import("./recipe.js");

express().use("/auth", handlers).listen(new URL(ORIGIN).port, "127.0.0.1");
