/**
 * `node client.ts NODE URL…` prints `ready`, and then the time at which NODE has answered at all URLs. It polls one URL at a
 * time, so that it takes little CPU time from the node.
 */
import process from 'node:process';
import { ask } from '../../lab/probe.ts';

const everyMs = 10;
const timeoutMs = 1000;

const [node, ...urls] = process.argv.slice(2);
console.log('ready');
for (const url of urls) {
  const { promise, resolve } = Promise.withResolvers<void>();
  const request = (): void => ask(url, timeoutMs, ({ from }) => (from === node ? resolve() : undefined));
  using _timer = setInterval(request, everyMs);
  request();
  await promise;
}
console.log(Date.now());
