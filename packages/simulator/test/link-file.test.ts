/** Changes that the cluster requests to the links in a machine's configuration file. */
import { describe, expect, test } from 'vitest';
import { EventQueue } from '../src/determinism/event-queue.ts';
import { Disk } from '../src/world/machines/disk.ts';
import { LinkFile, linksOf } from '../src/world/machines/link-file.ts';
import { Machine, type Programs } from '../src/world/machines/machine.ts';

const noPrograms: Programs = () => {
  throw new Error('nothing is started here');
};

function machineOn(events: EventQueue): Machine {
  const disk = new Disk(1, 1, events);
  const machine = new Machine({ id: 1, name: 'n1', events, disk, programs: noPrograms });
  machine.boot();
  return machine;
}

const add = { type: 'setLink', link: 1, isNew: true, addresses: {}, options: {} } as const;
const remove = { type: 'removeLink', link: 0 } as const;

describe('the link configuration', () => {
  /** Runs the steps in order, and returns the links or the problem after each. */
  const resultsOf = (steps: readonly (readonly ['check' | 'apply' | 'undo', typeof add | typeof remove])[]) => {
    const events = new EventQueue();
    const machine = machineOn(events);
    const file = new LinkFile(machine, 1);
    return steps.map(([step, change]) => {
      let answer = 'no answer';
      file.change({ type: 'changeFile', id: 'x', step, change }, (problem) => {
        answer = problem ?? linksOf(machine, 1).join(' ');
      });
      const until = events.now + 1000;
      while (events.step(until));
      return answer;
    });
  };

  test('can be checked without a change, changed, and reverted', () => {
    expect(
      resultsOf([
        ['check', add],
        ['apply', add],
        ['undo', add],
      ]),
    ).toEqual(['0', '0 1', '0']);
  });

  test('accepts the same change twice', () => {
    expect(
      resultsOf([
        ['apply', add],
        ['apply', add],
        ['apply', remove],
        ['apply', remove],
      ]),
    ).toEqual(['0 1', '0 1', '1', '1']);
  });

  test('refuses to remove the last link', () => {
    expect(resultsOf([['check', remove]])).toEqual(['link 0 is the only link']);
  });

  test('cannot be reverted after its daemon has exited', () => {
    expect(resultsOf([['undo', add]])).toEqual(['there is nothing to undo']);
  });
});
