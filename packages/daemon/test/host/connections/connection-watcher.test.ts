/** Tests when the host reads the kernel's connections, and what it sends. `test/netns/connection-resets.test.ts` uses the real kernel. */
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { ConnectionWatcher } from '../../../src/host/connections/connection-watcher.ts';

const [address, other, client] = ['c0000264', 'c0000201', 'c6336407'];
const connection = (local: string, port: string, remote = client): string => `${local}0050${remote}${port}`;

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

function watching() {
  const kernel = { sockets: [] as string[], translated: [] as string[], forwarded: 0, dumps: 0, isBroken: false };
  const [observed, sent, problems]: [(readonly string[])[], string[], string[]] = [[], [], []];
  const watcher = new ConnectionWatcher({
    kernel: {
      sockets: (take) => {
        if (kernel.isBroken) return Promise.reject(new Error('refused'));
        for (const one of kernel.sockets) take(one);
        return Promise.resolve(kernel.sockets.length);
      },
      translated: (take) => {
        kernel.dumps += 1;
        for (const one of kernel.translated) take(one);
        return Promise.resolve();
      },
      forwardedPackets: () => String(kernel.forwarded),
    },
    send: (source, segments) =>
      sent.push(...segments.map(({ to, bytes }) => Buffer.concat([source, to, bytes]).toString('hex'))),
    addressesOf: () => [address],
    give: ({ open }) => observed.push(open),
    problem: (text) => problems.push(text),
  });
  const watch = (...resources: readonly string[]): void =>
    watcher.do({ type: 'watchConnections', resources, limit: 10 });
  watch('web');
  return { kernel, observed, sent, problems, watcher, watch };
}

const minute = (): Promise<unknown> => vi.advanceTimersByTimeAsync(60_000);

test("reports only changes of the address's connections to other hosts, and scans once more after it has left", async () => {
  const { kernel, observed, watch } = watching();
  const [first, late] = [connection(address, '0001'), connection(address, '0002')];
  kernel.sockets = [first, connection(other, '0001'), connection(address, '0001', address)];
  await minute();
  kernel.sockets.push(late);
  kernel.translated.push(connection(address, '0003'));
  watch();
  await vi.advanceTimersByTimeAsync(1);
  expect(observed).toEqual([[first], [first, late, ...kernel.translated]]);
  expect(vi.getTimerCount()).toBe(0);
});

test('lists forwarded connections again only after a packet was forwarded', async () => {
  const { kernel, observed } = watching();
  await minute();
  expect(kernel.dumps).toBe(1);
  kernel.translated = [connection(address, '0001')];
  kernel.forwarded += 1;
  await minute();
  expect([kernel.dumps, observed]).toEqual([2, [[], kernel.translated]]);
});

test('a kernel that lists no sockets is logged once, and does not keep the node from tickling', async () => {
  const { kernel, observed, problems } = watching();
  kernel.isBroken = true;
  await minute();
  expect([observed, problems]).toEqual([[[]], [expect.stringContaining('could not list the TCP sockets')]]);
});

test("a tickle is a SYN-ACK, and is sent only from the resource's addresses", () => {
  const { watcher, sent } = watching();
  const connections = [connection(address, 'c000'), connection(other, 'c000')];
  watcher.do({ type: 'tickleConnections', resource: 'web', connections });
  expect(sent).toEqual([`${address}${client}0050c00000000000000000005012000002e30000`]);
});
