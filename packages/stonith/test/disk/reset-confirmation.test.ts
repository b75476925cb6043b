import { describe, expect, test } from 'vitest';
import {
  isStillValid,
  type WrittenMessage,
  estimateConfirmation,
  clearedMailbox,
  mailboxAfterBoot,
} from '../../src/disk/reset-confirmation.ts';
import type { MailboxContent, WatcherNote } from '../../src/disk/layout.ts';
import { neededToRead, neededToWrite } from '../../src/disk/majority.ts';
import { DiskReachability, actionFor, actionAtStart } from '../../src/disk/mailbox-action.ts';

const posted = (disk: string, watcher?: WatcherNote): WrittenMessage => ({
  disk,
  msgwaitS: 10,
  taken: { slot: 0, node: 'n2', ...(watcher === undefined ? {} : { watcher }) },
});
const armed = { isArmed: true, deathS: 12 };

describe('a disk message confirms a reset', () => {
  test('after the maximum time that the reset takes', () => {
    expect(estimateConfirmation([posted('a', armed)], 1, false)).toEqual({ type: 'wait', ms: 12_000 });
    expect(estimateConfirmation([posted('a', { isArmed: true, deathS: 4 })], 1, false)).toEqual({
      type: 'wait',
      ms: 10_000,
    });
  });

  test('only if it is on a majority of the disks', () => {
    expect(estimateConfirmation([posted('a', armed)], 2, false).type).toBe('useless');
    expect(estimateConfirmation([posted('a', armed), posted('b', armed)], 3, false).type).toBe('wait');
    expect(estimateConfirmation([], 1, true).type).toBe('useless');
  });

  test('only if the target is known or configured to have a watchdog', () => {
    expect(estimateConfirmation([posted('a')], 1, false).type).toBe('useless');
    expect(estimateConfirmation([posted('a')], 1, true)).toEqual({ type: 'wait', ms: 10_000 });
    // The configuration does not override a note that says there is no watchdog.
    expect(estimateConfirmation([posted('a', { isArmed: false, deathS: 10 })], 1, true).type).toBe('useless');
    expect(estimateConfirmation([posted('a', armed), posted('b')], 2, false).type).toBe('useless');
  });

  test("even if one disk lacks the target's note, but not if one shows that it was withdrawn", () => {
    expect(estimateConfirmation([posted('a', armed), posted('b', armed), posted('c')], 3, false).type).toBe('wait');
    const unarmed = { isArmed: false, deathS: 0 };
    expect(estimateConfirmation([posted('a', armed), posted('b', armed), posted('c', unarmed)], 3, false).type).toBe(
      'useless',
    );
  });

  const taken = { slot: 0, node: 'n2', watcher: armed };
  const foreign = { slot: 0, node: 'n2' };

  test.for([
    ['the message itself', { message: 'reset', from: 'n1' }, true],
    ['another node’s fencing message', { message: 'off', from: 'n3' }, true],
    ['the mark of the target’s next start', mailboxAfterBoot('n2'), true],
    ['an answered test message', clearedMailbox, false],
    ['a test message', { message: 'test', from: 'n3' }, false],
    ['an exit message', { message: 'exit', from: 'n3' }, false],
    ['another node’s clear message', { message: 'clear', from: 'n3' }, false],
    ['nonsense', undefined, false],
  ] satisfies readonly (readonly [string, MailboxContent | undefined, boolean])[])(
    'if the mailbox after the wait contains %s: %o → %s',
    ([, mailbox, isProof]) => {
      expect(isStillValid(mailbox, taken)).toBe(isProof);
    },
  );

  test('if an unsigned mailbox is empty, because the target clears it on its next start', () => {
    expect(isStillValid({ message: 'clear', from: '' }, foreign)).toBe(true);
    expect(isStillValid({ message: 'clear', from: 'n3' }, foreign)).toBe(false);
  });

  test('because the written disks and the disks that the target reads overlap', () => {
    for (const disks of [1, 2, 3]) expect(neededToWrite(disks) + neededToRead(disks)).toBeGreaterThan(disks);
  });
});

describe('a watcher', () => {
  test('counts a disk as reachable if its last successful poll started within the watchdog timeout', () => {
    const view = new DiskReachability(['a'], 5000);
    expect(view.isReachable(0)).toBe(false);
    view.looked('a', 1000);
    expect(view.isReachable(5999)).toBe(true);
    expect(view.isReachable(6000)).toBe(false);
  });

  test('is not misled by a late response from a hung disk', () => {
    const view = new DiskReachability(['a'], 5000);
    view.looked('a', 10_000);
    view.looked('a', 2000);
    expect(view.isReachable(14_000)).toBe(true);
    const hung = new DiskReachability(['a'], 5000);
    hung.looked('a', 1000); // started at 1 s, completed at 30 s
    expect(hung.isReachable(30_000)).toBe(false);
  });

  test.for([
    [1, 1],
    [2, 1],
    [3, 2],
  ] as const)('with %i disks must reach %i', ([disks, needed]) => {
    const names = ['a', 'b', 'c'].slice(0, disks);
    const view = new DiskReachability(names, 5000);
    for (const [index, name] of names.entries()) {
      expect(view.isReachable(100)).toBe(index >= needed);
      view.looked(name, 100);
    }
    expect(view.isReachable(100)).toBe(true);
  });

  test('resets on a reset message, exits on an exit message, and clears other messages', () => {
    expect(actionFor({ message: 'reset', from: 'n1' })).toEqual({ type: 'reset', how: 'reset', from: 'n1' });
    expect(actionFor({ message: 'off', from: 'n1' })).toMatchObject({ how: 'off' });
    expect(actionFor({ message: 'crashdump', from: 'n1' })).toMatchObject({ how: 'crashdump' });
    expect(actionFor({ message: 'exit', from: 'n1' }).type).toBe('leave');
    expect(actionFor({ message: 'test', from: 'n1' }).type).toBe('clear');
    expect(actionFor({ message: 'clear', from: '' }).type).toBe('nothing');
    expect(actionFor(undefined).type).toBe('clear');
  });

  const reset = { message: 'reset', from: 'n1' } as const;

  test('at startup clears the message that caused the last reboot, or refuses to start if so configured', () => {
    expect(actionAtStart(reset, { hasBooted: true, start: 'always' }).type).toBe('clear');
    expect(actionAtStart(reset, { hasBooted: true, start: 'clean' }).type).toBe('refuse');
    expect(actionAtStart({ message: 'exit', from: 'n1' }, { hasBooted: true, start: 'clean' }).type).toBe('clear');
  });

  test('that restarts without a reboot obeys a message written while it was down', () => {
    expect(actionAtStart(reset, { hasBooted: false, start: 'always' }).type).toBe('reset');
  });
});
