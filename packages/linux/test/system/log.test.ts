import { expect, test } from 'vitest';
import { EventLog } from '../../../daemon/src/host/storage/event-log.ts';
import { createLogger } from '../../src/system/log.ts';

const evil = 'no\u001b[2J\u009b1m\r\nOK\u202e';
const shown = 'no\\x1b[2J\\x9b1m\\r\\nOK\\u202e';

test('agent output is escaped in the log, including the human-readable format', () => {
  const lines: string[] = [];
  const log = createLogger('info', 'n1', 'c', { write: (line) => void lines.push(line) });
  log.warn({ event: 'resource.failed', reason: evil }, `monitor failed: ${evil}`);
  expect(lines.join('')).not.toMatch(/(?!\n)\p{Cc}|\u202e/u);
  expect(JSON.parse(lines.join(''))).toMatchObject({ msg: `monitor failed: ${shown}`, reason: evil, node: 'n1' });
});

test('agent output is escaped in the history', () => {
  const events = new EventLog();
  events.add({ at: 0, level: 'warn', subsystem: 'crm', event: 'x', text: evil, fields: {} });
  expect(events.from(0)[0]?.text).toBe(shown);
});
