/** The procedure of a node can be ended in each of its stored states, whichever node is lost. */
import { type Cib, type Procedure, withProcedure } from '@systole/cib';
import { describe, expect, test } from 'vitest';
import { cluster, fence, present, web } from '../../status/test/resilience-support.ts';
import { beginStandby, isTemporary, leaving, withData } from '../src/record.ts';
import { stateOf } from '../src/services.ts';
import { needsSupervision, supervise } from '../src/supervise.ts';
import { cancelIn, without } from './lost-node-support.ts';
import { decided } from './predictions.ts';

const base = cluster([fence, ...web]);
const startedAt = present.now / 1000;
const common = { runId: 'a', node: 'n1', holder: 'n2', user: 'root', command: '', step: '', startedAt };
const remains = 'Remove n1 from the cluster.';

const states: Readonly<Record<string, (procedure: Procedure) => Cib>> = {
  starting: (procedure) => withProcedure(base, procedure),
  standby: (procedure) => beginStandby(base, procedure),
  failed: (procedure) => beginStandby(base, { ...procedure, failure: 'timed out' }),
  'without votes': (procedure) => beginStandby(base, { ...procedure, restoresVotes: 1 }),
  leaving: (procedure) => beginStandby(base, leaving(procedure, present.now)),
  irreversible: (procedure) => beginStandby(base, withData(procedure, { remains })),
};

const isInStandby = (cib: Cib): boolean => stateOf(cib, present).nodeByName.get('n1')?.isStandby === true;

describe.for(['reboot', 'restart', 'prove', 'crash-test', 'add', 'remove', 'replace', 'address'])('%s', (kind) => {
  const procedure = { ...common, kind, deadline: startedAt + 60 };

  test.for(Object.entries(states))('is cancelled from another member while %s', ([state, enter]) => {
    for (const lost of ['n1', 'n2']) {
      const cib = without(enter(procedure), lost);
      for (const isForced of [false, true]) {
        const world = { cib, now: present.now, lost, tick: () => expect.unreachable() };
        const output = cancelIn(world, isForced);
        expect(world.cib.status.procedure).toBeUndefined();
        if (state === 'irreversible') expect(output).toBe(remains);
        else expect(isInStandby(world.cib)).toBe(false);
      }
    }
  });

  test('ends by itself after the loss of its command only if there is nothing to resume', () => {
    const cib = without(beginStandby(base, procedure), 'n2');
    const stored = cib.status.procedure ?? expect.unreachable();
    const after = (ms: number): Cib => {
      const snapshot = { cib, present: { ...present, now: present.now + ms }, isIdle: false };
      const steps = supervise(snapshot, stored, { node: 'n1', startedAt: 0 });
      return (needsSupervision(stored, 'n1') ? decided(steps) : undefined) ?? cib;
    };
    expect(after(59_000).status.procedure).toBeDefined();
    const { status } = after(61_000);
    expect(status.procedure === undefined).toBe(isTemporary(procedure));
  });
});
