/** The rules of admission control that depend on the state of the cluster, or on concurrent changes. */
import { type Cib, type Configuration, emptyCib, type TicketState } from '@systole/cib';
import { describe, expect, test } from 'vitest';
import { configured } from '../../diagnostics/test/support.ts';
import { admitChange, type AdmissionFacts, agentsToDescribe } from '../src/admit-change.ts';
import { ticketAttributesMax, ticketsMax, ticketValueMax } from '../src/tickets.ts';

function admit(before: Cib, after: Cib, facts: Partial<AdmissionFacts> = {}): string {
  const { errors, warnings, code } = admitChange(before, after, { now: 0, ...facts });
  return [...errors.map(({ text }) => `${code}: ${text}`), ...warnings.map(({ text }) => `warning: ${text}`)].join(
    '\n',
  );
}

const cibOf = (configuration: Configuration): Cib => ({ ...emptyCib, configuration });
const edited = (cib: Cib, script: string): Cib => ({ ...cib, configuration: configured(script, cib.configuration) });

describe('tickets', () => {
  const withTickets = (tickets: readonly TicketState[]): Cib => ({ ...emptyCib, status: { nodes: [], tickets } });
  const names = (length: number): readonly string[] => Array.from({ length }, (_, index) => `t${index}`);
  const withAttributes = (other: Readonly<Record<string, string>>): Cib =>
    withTickets([{ id: 'plain' }, { id: 'site', other }]);

  test.for([
    ['number', ticketsMax, (size: number) => withTickets(names(size).map((id) => ({ id })))],
    [
      'attributes',
      ticketAttributesMax,
      (size: number) => withAttributes(Object.fromEntries(names(size).map((name) => [name, '1']))),
    ],
    ['values', ticketValueMax, (size: number) => withAttributes({ owner: 'x'.repeat(size) })],
  ] as const)('have a limit on their %s, but can be renewed above it', ([, limit, sized]) => {
    expect(admit(emptyCib, sized(limit))).toBe('');
    expect(admit(sized(limit), sized(limit + 1))).toMatch(new RegExp(`^invalid: .*${limit}`, 'u'));
    expect(admit(sized(limit + 1), sized(limit + 1))).toBe('');
  });
});

describe('a member whose daemon was stopped in maintenance', () => {
  const start = { id: 'db_last_0', operation: 'start', intervalMs: 0, callId: 1, exitCode: 0, status: 0 };
  const history = [{ id: 'db', agent: { class: 'systemd', type: 'db' }, operations: [start] }];
  const before: Cib = {
    ...cibOf(configured('node n2\nprimitive db systemd:db\nproperty maintenance-mode=true')),
    status: {
      nodes: [{ id: 'n2', name: 'n2', inCluster: 'false', expected: 'down', transientAttributes: [], history }],
      tickets: [],
    },
  };

  test('causes a warning when the maintenance ends', () => {
    const after = edited(before, 'property maintenance-mode=false');
    expect(admit(before, after)).toContain('warning: n2 will be fenced');
    expect(admitChange(before, after, { now: 0 }).warnings[0]?.fences).toBe('n2');
    expect(admit(before, edited(before, 'property batch-limit=5'))).toBe('');
    expect(admit(after, edited(after, 'property batch-limit=5'))).toBe('');
  });

  test('cannot be deleted, even with an override', () => {
    const after = { ...before, configuration: { ...before.configuration, nodes: [] } };
    expect(admit(before, after, { listedNodes: [], override: 'force' })).toContain(
      'refused: n2 may still be running db',
    );
  });
});

test('an error that arises only together with a concurrent change is refused', () => {
  const base = cibOf(configured('node n1\nprimitive a systemd:a\nprimitive b systemd:b'));
  const before = edited(base, 'colocation together inf: a b');
  const own = 'colocation apart -inf: a b';
  const after = edited(before, own);
  expect(admit(before, after, { intended: () => edited(base, own).configuration })).toContain(
    'together with a concurrent change',
  );
  expect(admit(before, after, { intended: () => after.configuration })).not.toContain('concurrent');
  expect(admit(before, after, { intended: () => undefined })).not.toContain('concurrent');
});

test('only the agents of changed resources are asked for their metadata', () => {
  const before = cibOf(configured('primitive a ocf:heartbeat:Dummy'));
  const after = edited(before, 'primitive b ocf:heartbeat:Delay');
  expect(agentsToDescribe(before, after).map(({ type }) => type)).toEqual(['Delay']);
});
