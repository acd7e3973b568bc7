// Express with the session middleware that SETUP names. Its logout ends the session as that library's README says.
import cookieSession from "cookie-session";
import express from "express";
import expressSession from "express-session";

const { PORT, SETUP } = process.env;
const secret = "a public secret, for this test only";
const app = express().use(express.urlencoded());

if (SETUP === "express-session") {
  app.use(expressSession({ secret, resave: false, saveUninitialized: false }));
  app.post("/logout", (request, response) => request.session.destroy(() => response.redirect("/login")));
} else {
  app.use(cookieSession({ secret }));
  app.post("/logout", (request, response) => {
    request.session = null;
    response.redirect("/login");
  });
}

app.post("/login", (request, response) => {
  const { username, password } = request.body;
  if (username !== "ada" || password !== "lovelace") {
    return response.sendStatus(401);
  }
  request.session.user = username;
  response.redirect("/account");
});

app.get("/account", (request, response) => {
  if (!request.session.user) {
    return response.redirect("/login");
  }
  response.send(`Signed in as ${request.session.user}`);
});

app.listen(PORT, "127.0.0.1");
