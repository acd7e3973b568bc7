// The tests call these functions in the page of examples/sessions. They use the example's own client.

const client = await import("/static/client.js");

// insist repeats an action after each 503, as a user does.
async function insist(action) {
  for (;;) {
    try {
      return await action();
    } catch (error) {
      if (!error.message.includes("503")) {
        throw error;
      }
      await new Promise((resolve) => setTimeout(resolve, 50));
    }
  }
}

export async function logIn(user, password) {
  const form = document.querySelector("[name=user]").form;
  form.elements.user.value = user;
  form.elements.password.value = password;
  await insist(() => client.logIn(form));
}

export async function logOut() {
  await insist(client.logOut);
}

export async function request(method, path) {
  await insist(() => client.request(method, path));
}

let copies = 0;

// reload starts another copy of the client, which has no access token and must refresh.
export async function reload() {
  copies++;
  const copy = await import(`/static/client.js?${copies}`);
  await insist(() => copy.request("GET", "/me"));
}

// burst sends requests with an outdated access token. Each one refreshes after its own 401, and none waits for another.
export async function burst(size) {
  const get = (token) => fetch("/me", { cache: "no-store", headers: { Authorization: `Bearer ${token}` } });
  const send = async () => {
    await expect(401, get("outdated"));
    const tokens = JSON.parse(await expect(200, fetch("/auth/refresh", { method: "POST" })));
    await expect(200, get(tokens.access_token));
  };

  const requests = Array.from({ length: size }, () => insist(send));
  await Promise.allSettled(requests); // A failed burst must not disturb the next session.
  await Promise.all(requests);
}

// expect returns the body of an answer that has the given status.
async function expect(status, answer) {
  const response = await answer;
  const body = await response.text();
  if (response.status !== status) {
    throw new Error(`${new URL(response.url).pathname} answers ${response.status}`);
  }
  return body;
}
