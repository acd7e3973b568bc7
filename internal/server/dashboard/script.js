// Updates the page with the HTML that the server sends. The server renders
// everything; without this script the page reloads itself.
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

const stopsIn = (part) => [part, ...part.querySelectorAll("a, button, [tabindex]")];

// noteFocus returns a function that focuses the same element once the content of place has been replaced. It finds
// that element by its position in the nearest part with an ID. If that part is gone, the one around it gets the focus.
function noteFocus(place) {
  const focused = document.activeElement;
  if (!place.contains(focused)) return () => {};
  const part = focused.closest("[id]");
  const position = stopsIn(part).indexOf(focused);
  const around = part.parentElement.closest("[id]");
  return () => {
    const successor = document.getElementById(part.id);
    const stop = successor ? stopsIn(successor)[position] : document.getElementById(around.id);
    stop?.focus({ preventScroll: true });
  };
}

source.addEventListener("fragment", (event) => {
  const end = event.data.indexOf("\n");
  const place = document.getElementById(event.data.slice(0, end));
  if (!place) return;
  const scrolled = [...place.querySelectorAll(".scroll")].map((e) => [e.scrollLeft, e.scrollTop]);
  const restoreFocus = noteFocus(place);
  place.innerHTML = event.data.slice(end + 1);
  place.querySelectorAll(".scroll").forEach((e, i) => {
    if (scrolled[i]) [e.scrollLeft, e.scrollTop] = scrolled[i];
  });
  restoreFocus();
  heard();
});

source.addEventListener("end", () => {
  source.close();
  location.reload();
});

// A click leads to the address of its result. The browser may focus that only after the first update has replaced it.
if (location.hash && document.activeElement === document.body) {
  document.getElementById(location.hash.slice(1))?.focus({ preventScroll: true });
}

source.onerror = unheard;
heard();
