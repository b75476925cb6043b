import { type Cib, emptyCib } from '@systole/cib';
import { expect, test } from 'vitest';
import { configured } from '../../diagnostics/test/support.ts';
import { alertEvents } from '../src/status/alert-events.ts';
import { withResult } from '../src/status/operations.ts';

/** Delivers results such as `app start 1`, and returns those that raise an alert. */
function deliver(results: readonly string[], isSelfHealing = true) {
  const script = `node n1\nprimitive ip Dummy\nprimitive app Dummy\ngroup g ip app meta self-healing=${isSelfHealing}`;
  let cib: Cib = { ...emptyCib, configuration: configured(script) };
  const alerted = results.filter((text, callId) => {
    const [resource = '', operation = '', code] = text.split(' ');
    const hasSucceeded = code === '0';
    const id = `${resource}_last_${hasSucceeded ? '' : 'failure_'}0`;
    const record = {
      id,
      operation,
      intervalMs: operation === 'monitor' ? 1000 : 0,
      callId,
      exitCode: Number(code),
      status: 0,
    };
    const message = {
      type: 'result',
      operationId: text,
      resource,
      agent: { class: 'ocf', type: 'Dummy' },
      record,
      alsoChanged: [],
      removed: [],
      hasSucceeded,
      expectedExitCode: 0,
      isRecurring: record.intervalMs > 0,
    } as const;
    const before = cib;
    cib = withResult(before, { ...message, node: 'n1' });
    return alertEvents([{ from: 'n1', position: { view: 1, sequence: callId }, message }], before, cib).length > 0;
  });
  return { alerted, status: JSON.stringify(cib.status) };
}

const tenTimes = (...results: readonly string[]): readonly string[] => Array.from({ length: 10 }, () => results).flat();
const attempts = tenTimes('ip start 0', 'app start 1', 'app stop 0', 'ip stop 0');

test('retries of a start raise no alerts, but its success does', () => {
  expect(deliver([...attempts, 'app start 0']).alerted).toEqual(['ip start 0', 'app start 1', 'app start 0']);
});

test('a crash loop raises alerts until its third failure', () => {
  const loop = tenTimes('app monitor 7', 'app stop 0', 'app start 0');
  expect(deliver(loop).alerted).toEqual(loop.slice(0, 7));
});

test('a new failure during the retries raises an alert, and so does every failed stop', () => {
  const failures = ['ip monitor 7', 'app stop 1', 'app stop 1'];
  expect(deliver([...attempts, ...failures]).alerted.slice(2)).toEqual(failures);
});

test('nothing changes without self-healing', () => {
  expect(deliver(attempts, false).alerted).toEqual(attempts);
});
