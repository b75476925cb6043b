import { once } from 'node:events';
import { join } from 'node:path';
import { Worker } from 'node:worker_threads';
import { expect, test } from 'vitest';

const source = join(import.meta.dirname, '../../src/native/event-loop.ts');

/** Starts a thread with its own event loop that runs `code` in a timer callback. */
const inThread = (code: string): Worker =>
  new Worker(
    `const { parentPort } = require('node:worker_threads');
     parentPort.on('message', () => undefined);
     import(${JSON.stringify(source)}).then(async ({ eventLoop }) => {
       const { calls: loop } = await eventLoop();
       setTimeout(() => { ${code} }, 50);
     });`,
    { eval: true },
  );

async function nextWord(worker: Worker): Promise<unknown> {
  const [word] = await once(worker, 'message');
  return word;
}

test('the wait ends on its timeout or on a message from another thread', async () => {
  // V8 posts tasks of its own after loading modules. They end a wait too, so the event loop runs until they are done.
  const worker = inThread(`
    const waitWhenIdle = () => {
      if (!loop.staysIdle(5)) return setTimeout(waitWhenIdle);
      parentPort.postMessage(true);
      parentPort.postMessage(loop.staysIdle(600_000));
    };
    waitWhenIdle();`);
  expect(await nextWord(worker)).toBe(true);
  worker.postMessage('hello');
  expect(await nextWord(worker)).toBe(false);
  await worker.terminate();
});

test('a waiting thread can be terminated', async () => {
  const worker = inThread("parentPort.postMessage('waiting'); loop.staysIdle(600_000);");
  await nextWord(worker);
  expect(await worker.terminate()).toBe(1);
});

test('other timers are detected, unless they are unreferenced', async () => {
  const worker = inThread(`
    const other = setTimeout(() => undefined, 600_000);
    const withOther = loop.hasNoOtherTimer();
    other.unref();
    parentPort.postMessage([withOther, loop.hasNoOtherTimer()]);`);
  expect(await nextWord(worker)).toEqual([false, true]);
  await worker.terminate();
});
