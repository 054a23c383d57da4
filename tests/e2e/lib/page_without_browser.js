// Usage: node page_without_browser.js ORIGIN [PATH]
// Runs the script of a node's status page without drawing, and prints the verdict with its headline, and the tile of the rollouts as JSON.
// Requests for PATH fail.
"use strict";
const vm = require("vm");
const [origin, failingPath] = process.argv.slice(2);

const HOOKS = `
draw = () => {
	const c = combine();
	if (!c || c.outdated) return;
	drawVerdict = (level, headline, verdict, advice) => level &&
		finish({ level, advice: [headline, ...advice.map(a => a.text)].join(" "), tile: rolloutTile(c) });
	drawState(c);
};`;

function finish(result) {
	console.log(JSON.stringify(result));
	process.exit(0);
}

fetch(origin).then(answer => answer.text()).then(page => vm.runInNewContext(page.match(/<script>(.*)<\/script>/s)[1] + HOOKS, {
	location: { origin }, performance, setTimeout, clearTimeout, AbortController, AbortSignal, finish,
	fetch: (url, options) => url === failingPath ? Promise.reject(new Error("no answer")) : fetch(new URL(url, origin), options),
}));
