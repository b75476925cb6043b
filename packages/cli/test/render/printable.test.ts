/** Control characters in agent output and in names are escaped on every path to a terminal or web page. */
import type { EventRow, StatusReport } from '@systole/api';
import { SystoleError } from '@systole/kernel';
import { expect, test } from 'vitest';
import { readable } from '../../src/commands/report/report.ts';
import { events } from '../../src/commands/history/timeline.ts';
import { simpleStatus } from '@systole/diagnostics/incidents/simple-status';
import { renderStatus } from '../../src/render/status.ts';
import { statusHtml } from '../../src/render/status-html.ts';
import { statusXml } from '../../src/render/status-xml.ts';
import { table } from '../../src/render/table.ts';
import { Context } from '../../src/shell/context.ts';
import type { Terminal } from '../../src/shell/terminal.ts';
import { describeFailure } from '../../src/shell/failure.ts';
import { readOptions } from '../../src/shell/options.ts';
import { forTerminal } from '../../src/render/terminal-text.ts';
import { quietTerminal } from '../support.ts';

/** Clears the screen, prints a fake OK line, and reverses the text direction. */
const evil = 'x\u001b[2J\u009b1m\r\nOK\u202e';
const obeyed = /(?!\n)\p{Cc}|\u202e|^OK/mu;

const report: StatusReport = {
  format: 'systole-status/1',
  cluster: `c${evil}`,
  node: 'n1',
  dc: 'n1',
  quorate: true,
  quorum: { state: 'held', reason: evil },
  cibVersion: '0.1.0',
  nodes: [{ name: `n1${evil}`, kind: 'member', state: 'online', isDc: true }],
  resources: [
    { id: `a${evil}`, rsc: 'a', role: 'Started', nodes: [`n1${evil}`], managed: true, failed: true, flags: ['failed'] },
  ],
  transition: { state: 'idle', controller: 'dc.idle' },
  fencing: [],
  failures: [
    { resource: `a${evil}`, node: 'n1', operation: 'monitor', intervalMs: 0, count: 1, last: 0, reason: evil },
  ],
  messages: [{ level: 'warning', text: evil }],
};

const view = { hasColours: false, now: 0, showsFailures: true };

test.each([
  ['status', () => renderStatus(report, view)],
  ['status bynode', () => renderStatus(report, { ...view, isByNode: true })],
  ['status simple', () => simpleStatus(report, 0).slice('OK'.length)],
  ['status html', () => statusHtml(report, renderStatus(report, view))],
  ['status xml', () => statusXml(report)],
  ['a table', () => table([[evil, evil]])],
  [
    'an error',
    () => forTerminal(describeFailure(new SystoleError('failed', `no: ${evil}`))?.text ?? '').replace('\nOK', ''),
  ],
])('%s escapes control characters', (_, text) => {
  expect(text()).toContain('\\x1b[2J');
  expect(text()).not.toMatch(obeyed);
});

test('our own colour codes are kept, and foreign ones are escaped', () => {
  const text = renderStatus(report, { ...view, hasColours: true });
  expect(text).toContain('\u001b[31mDOWN');
  expect(forTerminal(text, true)).toBe(text);
  expect(forTerminal('\u001b[31mred')).toBe('\\x1b[31mred');
});

/** A command's answer, as text or JSON. */
function contextOf(...options: readonly string[]) {
  const output: string[] = [];
  const terminal: Terminal = { ...quietTerminal, out: (text) => void output.push(text) };
  return { said: output, context: new Context(readOptions(options).options, terminal, '/nowhere') };
}

test('the history escapes control characters', async () => {
  const { said: output, context } = contextOf();
  const row: EventRow = { number: 1, at: 0, level: 'warn', subsystem: 'crm', event: 'x', text: evil, fields: {} };
  const client = {
    gather: () => Promise.resolve({ parts: [{ node: 'n1', events: [row] }], missing: [] }),
    status: () => Promise.resolve(report),
  };
  Object.defineProperty(context, 'client', { value: client });
  await events(context, []);
  expect(output.join('')).toContain('\\x1b[2J');
  expect(output.join('')).not.toMatch(obeyed);
});

test('JSON output escapes control characters without changing the value', () => {
  const { said: output, context } = contextOf('--json');
  context.answer({ evil }, '');
  expect(output.join('')).not.toMatch(obeyed);
  expect(JSON.parse(output.join(''))).toEqual({ evil });
});

test('a report escapes control characters, except in files that can be loaded again', () => {
  expect(readable('n1/system.txt', 'a\n\u001b[2J')).toBe('a\n\\x1b[2J');
  expect(readable('status.json', '{\n"a":"\u202e"}')).toBe('{\n"a":"\\u202e"}');
  expect(readable('cib.xml', '\u202e')).toBe('\u202e');
});

test('a requested value is written to a file unchanged', () => {
  const { said: output, context } = contextOf();
  context.answerExactly({ evil }, evil);
  expect(output).toEqual([`${evil}\n`]);
});
