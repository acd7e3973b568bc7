// This file draws the page. Clients choose the names of their devices, so all data goes into textContent, never HTML.

import { LoggedOut, logIn, logOut, request } from "./client.js";

const element = (id) => document.getElementById(id);
const copyOf = (template) => element(template).content.cloneNode(true);
const timeOf = (text) => new Date(text).toLocaleString([], { dateStyle: "medium", timeStyle: "short" });

async function get(path) {
  const response = await request("GET", path);
  return response.json();
}

// update runs an action, if there is one, and then shows the present state.
async function update(action) {
  element("problem").textContent = "";
  try {
    await action?.();
    await showAccount();
  } catch (error) {
    if (error instanceof LoggedOut) {
      showLogin();
    } else {
      element("problem").textContent = error.message;
    }
  }
}

function showLogin() {
  element("account").hidden = true;
  element("login").hidden = false;
}

async function showAccount() {
  const me = await get("/me");
  const devices = await get("/auth/sessions");
  const isAdmin = me.role === "admin";
  const users = isAdmin ? await get("/users") : [];

  element("name").textContent = me.name;
  element("role").textContent = me.role;
  element("devices").replaceChildren(...devices.map(deviceRow));
  element("logout-others").disabled = devices.length < 2;
  element("users").replaceChildren(...users.filter((user) => user.name !== me.name).map(userRow));
  element("admin").hidden = !isAdmin;

  element("login").reset();
  element("login").hidden = true;
  element("account").hidden = false;
}

function deviceRow(session) {
  const row = copyOf("device-row");
  row.querySelector(".device").textContent = session.device || "Unknown device";
  row.querySelector(".details").textContent =
    `${session.ip} · logged in ${timeOf(session.logged_in_at)} · last active ${timeOf(session.refreshed_at)}`;
  row.querySelector(".sign-out").onclick = () => update(() => request("DELETE", `/auth/sessions/${session.id}`));
  row.querySelector(session.current ? ".sign-out" : ".current").remove();
  return row;
}

function userRow(user) {
  const row = copyOf("user-row");
  row.querySelector(".name").textContent = user.name;

  const select = row.querySelector("select");
  const path = `/users/${encodeURIComponent(user.name)}/role`;
  select.value = user.role;
  select.onchange = () => update(() => request("PUT", path, new URLSearchParams({ role: select.value })));
  return row;
}

element("login").onsubmit = (event) => {
  event.preventDefault();
  update(() => logIn(event.target));
};
element("logout").onclick = () => update(logOut);
element("logout-others").onclick = () => update(() => request("POST", "/auth/logout-others"));
element("update").onclick = () => update();
update();
