/** Changes that the cluster requests to a machine's configuration file. */
import { describe, expect, test } from 'vitest';
import { initialFile, nodeConfigurationFor } from '../src/configuration/node-configuration.ts';
import { EventQueue } from '../src/determinism/event-queue.ts';
import { readPlan } from '../src/plan/plan-file.ts';
import { ConfigurationFile, revisionOf, sharedOf } from '../src/world/machines/configuration-file.ts';
import { Disk } from '../src/world/machines/disk.ts';
import { Machine, type Programs } from '../src/world/machines/machine.ts';

const noPrograms: Programs = () => {
  throw new Error('nothing is started here');
};

const change = { type: 'removeNode', name: 'n3' } as const;
const revision = { view: 4, count: 1 };

function fixture() {
  const plan = readPlan('{}');
  if (!plan.ok) throw new Error(plan.error);
  const { settings } = plan.value;
  const events = new EventQueue();
  const machine = new Machine({ id: 1, name: 'n1', events, disk: new Disk(1, 1, events), programs: noPrograms });
  machine.disk.reinstall({ settings: initialFile(settings, 1) });
  machine.boot();
  const file = new ConfigurationFile(
    machine,
    (written) => nodeConfigurationFor(settings, machine, written),
    () => true,
  );
  /** Runs a step for `ms`, and returns its problem or else the nodes on disk. */
  const run = (step: 'check' | 'apply' | 'undo', ms = 1000): string => {
    let problem: string | undefined;
    file.change({ type: 'changeFile', id: 'x', step, change, revision }, (outcome) => (problem = outcome.problem));
    const until = events.now + ms;
    while (events.step(until));
    return problem ?? sharedOf(machine).nodes.join(' ');
  };
  return { machine, run };
}

describe('the configuration file', () => {
  test('can be checked without a change, changed, and reverted', () => {
    const { run } = fixture();
    expect([run('check'), run('apply'), run('undo')]).toEqual(['n1 n2 n3', 'n1 n2', 'n1 n2 n3']);
  });

  test('cannot be reverted by another daemon, or after a failed write', () => {
    const { machine, run } = fixture();
    expect(run('undo')).toBe('there is no change to undo');
    machine.disk.isFull = true;
    expect([run('apply'), run('undo')]).toEqual(['no space left on device', 'there is no change to undo']);
  });

  test('is written before its revision', () => {
    const { machine, run } = fixture();
    expect([run('apply', 1), revisionOf(machine)]).toEqual(['n1 n2', undefined]);
    run('check');
    expect(revisionOf(machine)).toEqual(revision);
  });
});
