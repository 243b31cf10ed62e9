// Lets a test see the page's requests to the API, and replace the responses to those that match `failing`.
window.requests = { open: 0, started: [], failed: [], failing: null, isImpatient: false };
const realFetch = window.fetch;
window.fetch = async (url, options) => {
  const name = `${options.method} ${url}${typeof options.body === "string" ? ` ${options.body}` : ""}`;
  requests.open++;
  requests.started.push(name);
  try {
    const injected = name === requests.failing && new Response('{"message": "An injected failure."}', { status: 500 });
    const response = injected || (await realFetch(url, options));
    if (response.headers.get("Content-Type")?.includes("ndjson") === false) await response.clone().text();
    // The session and the list of clusters belong to the frame around every page.
    if (response.status >= 500 && !/\/api\/(session|clusters)$/.test(url)) requests.failed.push(name);
    return response;
  } finally {
    requests.open--;
  }
};

// The pages would each wait ten seconds for a server that hangs.
const realSetTimeout = window.setTimeout;
window.setTimeout = (work, ms) => realSetTimeout(work, requests.isImpatient && ms === 10_000 ? 500 : ms);

// True once no request has been open for some frames, in which a response would have started the next one.
window.isSettled = async () => {
  for (let frame = 0; frame < 4; frame++) {
    if (requests.open || document.querySelector(".loading")) return false;
    await new Promise(requestAnimationFrame);
  }
  return true;
};

// As a link does, but through another view, so that nothing of the last page stays.
window.visit = async (path) => {
  for (const to of ["/nowhere/at/all", path]) {
    history.pushState(null, "", to);
    requests.started = [];
    requests.failed = [];
    dispatchEvent(new Event("popstate"));
    await new Promise(requestAnimationFrame);
  }
};
