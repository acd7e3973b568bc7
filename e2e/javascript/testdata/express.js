// An application that signs its own tokens with jsonwebtoken. The manual's recipe protects all routes after the login.
import express from "express";
import jwt from "jsonwebtoken";

globalThis.secret = process.env.SECRET;
globalThis.app = express();

app.post("/login", (request, response) => {
  response.send(jwt.sign({ sub: request.query.user, jti: crypto.randomUUID() }, secret, { expiresIn: "1h" }));
});
await import("./recipe.js");
app.all("/orders", (_, response) => response.end());

app.listen(new URL(process.env.ORIGIN).port, "127.0.0.1");
