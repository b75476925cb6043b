import { EventEmitter } from 'node:events';
import { setImmediate } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { Keyboard } from '../../src/prompt/keyboard.ts';
import { isLong, pagerCommand } from '../../src/shell/pager.ts';

async function keyboard({ endsInput = false, interrupts = false } = {}) {
  const source = Object.assign(new EventEmitter(), { resume: () => undefined, pause: () => undefined });
  const recorded: string[] = [];
  const keys = new Keyboard(source, {
    onPaste: (text) => recorded.push(`paste ${text}`),
    onInterrupt: () => {
      recorded.push('interrupt');
      return interrupts;
    },
    onEnd: () => endsInput,
  });
  keys.on('data', (key: Buffer) => recorded.push(key.toString()));
  keys.resume();
  await setImmediate(); // a stream starts flowing on the next tick
  return { keys, told: recorded, type: (text: string) => source.emit('data', Buffer.from(text)) };
}

test('keys are delivered one at a time, so that a tab among them triggers completion', async () => {
  const { told: recorded, type } = await keyboard();
  type('ab\tü');
  expect(recorded).toEqual(['a', 'b', '\t', 'ü']);
});

test('a multi-line paste is delivered whole however it is chunked; a single line is treated as typed', async () => {
  const { told: recorded, type } = await keyboard();
  type('x\u001b[200~one\rt');
  type('wo\r\u001b[20');
  type('1~y\u001b[200~a\tb\u001b[201~');
  expect(recorded).toEqual(['x', 'paste one\ntwo\n', 'y', 'a', ' ', 'b']);
});

test('keys are buffered while a command runs, until the next reader attaches', async () => {
  const { keys, told: recorded, type } = await keyboard();
  keys.hold();
  type('ab\r\u001b[200~c\nd\u001b[201~');
  expect(recorded).toEqual([]);
  keys.once('data', () => keys.hold());
  keys.release();
  expect(recorded).toEqual(['a']);
  expect(keys.forget()).toBe(2);
  keys.release();
  expect(recorded).toEqual(['a']);
});

test('Ctrl-C acts immediately and drops buffered keys; if it interrupts nothing, it goes to the line editor', async () => {
  for (const interrupts of [true, false]) {
    const { keys, told: recorded, type } = await keyboard({ interrupts });
    keys.hold();
    type('ab\u0003');
    keys.release();
    expect(recorded).toEqual(interrupts ? ['interrupt'] : ['interrupt', '\u0003']);
  }
});

test('Ctrl-D goes to the line editor unless it ends the input', async () => {
  for (const endsInput of [true, false]) {
    const { told: recorded, type } = await keyboard({ endsInput });
    type('\u0004');
    expect(recorded).toEqual(endsInput ? [] : ['\u0004']);
  }
});

test('output is long only if it does not fit on the screen together with the prompt', () => {
  const lines = (count: number): string => 'x\n'.repeat(count);
  expect(isLong(lines(19), { rows: 20 })).toBe(false);
  expect(isLong(lines(20), { rows: 20 })).toBe(true);
  expect(isLong(`${'x'.repeat(81)}\n`.repeat(10), { rows: 20, columns: 80 })).toBe(true);
  expect(isLong(`\u001b[1m${'x'.repeat(80)}\u001b[22m\n`.repeat(10), { rows: 20, columns: 80 })).toBe(false);
  expect(isLong(lines(500), {})).toBe(false);
});

test('the pager comes from the setting, then the environment, and cat disables it', () => {
  expect(pagerCommand('more', { PAGER: 'most' })).toBe('more');
  expect(pagerCommand('', { PAGER: 'most -s' })).toBe('most -s');
  expect(pagerCommand('cat', { PAGER: 'most' })).toBeUndefined();
  expect(pagerCommand('', { PATH: '/nowhere' })).toBeUndefined();
  expect(pagerCommand('more', { TERM: 'dumb' })).toBeUndefined();
});
