// Keeps forms intact across double clicks, reloads and Back. The pages work without this script, but a browser then
// offers to send a form again, and loses text that was not submitted.
"use strict";

{
  // The page answers a POST, or is an empty form. A GET of this address shows it again, as it is by then.
  const address = document.currentScript.dataset.address;
  if (address) history.replaceState(null, "", address);

  // Back may restore a page from the browser's memory, such as a summary that has been confirmed since.
  addEventListener("pageshow", (event) => event.persisted && location.reload());

  // If the next page comes quickly, the second half of a double click lands on whichever button is there.
  addEventListener("click", (event) => {
    if (event.detail > 1 && event.target.closest("button")) event.preventDefault();
  });

  // The playground has many forms, and each of them loads the page again. Text with a long word may be a token, which
  // must not reach the browser's storage.
  const mayBeToken = /[\w-]{20}/;
  for (const input of document.querySelectorAll("input[data-keep]")) {
    input.value = sessionStorage.getItem(input.id) ?? input.value;
    addEventListener("pagehide", () => {
      if (mayBeToken.test(input.value)) sessionStorage.removeItem(input.id);
      else sessionStorage.setItem(input.id, input.value);
    });
  }
}
