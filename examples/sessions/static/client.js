// This is the client's half of a session. Each tab keeps its access token in memory. The refresh token is in a cookie,
// which all tabs share and no script can read.

// LoggedOut means that the user must log in. After any other error, the session lives on.
export class LoggedOut extends Error {}

// tokens is the answer to the last login or refresh, or null.
let tokens = null;

export async function logIn(form) {
  const response = await fetch("/login", { method: "POST", body: new URLSearchParams(new FormData(form)) });
  if (response.status === 401) {
    throw new Error("The user or the password is wrong.");
  }
  tokens = await succeeded(response).json();
}

// logOut sends the cookie, which works even after the access token has expired. It also sends the access token, which
// the server can end without the session's row, and so also while the database is down.
export async function logOut() {
  const headers = tokens === null ? {} : { Authorization: `Bearer ${tokens.access_token}` };
  const response = await fetch("/auth/logout", { method: "POST", headers });
  if (response.status !== 401) {
    succeeded(response);
  }
  tokens = null;
}

// request calls a protected route. A 401 means that the access token has expired or is out of date.
export async function request(method, path, body) {
  const send = () => fetch(path, { method, body, headers: { Authorization: `Bearer ${tokens.access_token}` } });

  if (tokens !== null) {
    const response = await send();
    if (response.status !== 401) {
      return succeeded(response);
    }
  }

  const previous = tokens;
  await refresh();
  const isOtherSession = previous !== null && previous.session_id !== tokens.session_id;
  if (isOtherSession && method !== "GET") {
    throw new Error("Another tab has logged in meanwhile, so nothing was changed. Update the list.");
  }
  return succeeded(await send());
}

// refresh needs no lock. The server treats a burst of refreshes from all tabs as one rotation of the cookie.
async function refresh() {
  const response = await fetch("/auth/refresh", { method: "POST" });
  if (response.status === 401) {
    tokens = null;
    throw new LoggedOut();
  }
  tokens = await succeeded(response).json();
}

function succeeded(response) {
  if (!response.ok) {
    throw new Error(`The server answered ${response.status}. Please try again.`);
  }
  return response;
}
