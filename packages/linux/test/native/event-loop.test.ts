import { once } from 'node:events';
import { join } from 'node:path';
import { Worker } from 'node:worker_threads';
import { expect, test } from 'vitest';

const source = join(import.meta.dirname, '../../src/native/event-loop.ts');

/** A thread with an event loop of its own that runs `code` in a timer's callback. */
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

test('the wait ends by itself, or with a message of another thread', async () => {
  // V8 posts tasks of its own after loading modules. They end a wait too, so the event loop runs until they are done.
  const worker = inThread(`
    const waitWhenIdle = () => {
      if (!loop.staysIdle(5)) return setTimeout(waitWhenIdle);
      parentPort.postMessage(true);
      parentPort.postMessage(loop.staysIdle(600_000));
    };
    waitWhenIdle();`);
  expect(await nextWord(worker)).toBe(true);
  worker.postMessage('news');
  expect(await nextWord(worker)).toBe(false);
  await worker.terminate();
});

test('a thread that waits can be ended', async () => {
  const worker = inThread("parentPort.postMessage('waiting'); loop.staysIdle(600_000);");
  await nextWord(worker);
  expect(await worker.terminate()).toBe(1);
});

test('another timer is known of, unless it does not keep the thread alive', async () => {
  const worker = inThread(`
    const other = setTimeout(() => undefined, 600_000);
    const withOther = loop.hasNoOtherTimer();
    other.unref();
    parentPort.postMessage([withOther, loop.hasNoOtherTimer()]);`);
  expect(await nextWord(worker)).toEqual([false, true]);
  await worker.terminate();
});
