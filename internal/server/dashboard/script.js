// Puts what the server has rendered anew into the page. The server renders
// everything; without this script the page loads itself again.
"use strict";

const state = document.getElementById("live-state");
const source = new EventSource(document.currentScript.dataset.live);

const title = document.title;
const hasHealth = document.getElementById("health") !== null;
let watchdog;

// showHealth carries the badge into the tab's title and icon.
function showHealth() {
  const badge = document.getElementById("health");
  const dot = `<circle cx="8" cy="8" r="7" fill="${getComputedStyle(badge).color}"/>`;
  document.title = `${badge.textContent} - ${title}`;
  document.querySelector("link[rel=icon]").href =
    "data:image/svg+xml," + encodeURIComponent(`<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 16 16">${dot}</svg>`);
}

// A node that hangs keeps its connection open. One that works sends the time each second.
function heard() {
  clearTimeout(watchdog);
  if (!hasHealth) return state.replaceChildren();
  watchdog = setTimeout(unheard, 5000);
  showHealth();
}

function unheard() {
  state.innerHTML = '<span id="health" class="pill silent old">no answer</span> ';
  state.append(source.readyState === EventSource.CLOSED
    ? "No longer live: load the page again."
    : "The node does not answer. What you see is old; trying again.");
  if (hasHealth) showHealth();
}

source.addEventListener("fragment", (event) => {
  const end = event.data.indexOf("\n");
  const place = document.getElementById(event.data.slice(0, end));
  if (!place) return;
  const scrolled = [...place.querySelectorAll(".scroll")].map((e) => [e.scrollLeft, e.scrollTop, e === document.activeElement]);
  place.innerHTML = event.data.slice(end + 1);
  place.querySelectorAll(".scroll").forEach((e, i) => {
    if (!scrolled[i]) return;
    [e.scrollLeft, e.scrollTop] = scrolled[i];
    if (scrolled[i][2]) e.focus({ preventScroll: true });
  });
  heard();
});

source.addEventListener("end", () => {
  source.close();
  location.reload();
});

source.onerror = unheard;
heard();
