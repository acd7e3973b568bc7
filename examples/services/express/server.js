// A service in another language. "rescind serve" runs beside it, follows the login service, and checks each token:
//
//   RESCIND_CLUSTER_FOLLOW=login:7947 RESCIND_FOLLOW_KEY=... rescind serve --config rescind.yaml
//   npm install express
//   PORT=9000 FOLLOWER=http://127.0.0.1:8080 node server.js
const express = require("express");

const follower = process.env.FOLLOWER ?? "http://127.0.0.1:8080";

// Only a 200 lets a request pass. If the follower is down or cannot decide, the client gets 503 and stays logged in.
async function requireLogin(request, response, next) {
  const answer = await fetch(`${follower}/v1/check`, {
    headers: { Authorization: request.get("Authorization") ?? "" },
    signal: AbortSignal.timeout(2000),
  }).catch(() => null);
  await answer?.body?.cancel().catch(() => {}); // This frees the connection.
  if (answer?.status === 401) return response.sendStatus(401);

  const user = answer?.status === 200 && answer.headers.get("X-Auth-Subject");
  if (!user) return response.sendStatus(503);
  request.user = decodeURIComponent(user);
  next();
}

const app = express();
app.use(requireLogin);
app.get("/reviews", (request, response) => response.json({ user: request.user, reviews: [] }));
app.listen(process.env.PORT ?? 9000, "127.0.0.1");
