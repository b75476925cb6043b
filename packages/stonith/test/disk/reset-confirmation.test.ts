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

describe('a message proves that its reader is dead', () => {
  test('after the longest time that it takes', () => {
    expect(estimateConfirmation([posted('a', armed)], 1, false)).toEqual({ type: 'wait', ms: 12_000 });
    expect(estimateConfirmation([posted('a', { isArmed: true, deathS: 4 })], 1, false)).toEqual({
      type: 'wait',
      ms: 10_000,
    });
  });

  test('only on a majority of the disks', () => {
    expect(estimateConfirmation([posted('a', armed)], 2, false).type).toBe('useless');
    expect(estimateConfirmation([posted('a', armed), posted('b', armed)], 3, false).type).toBe('wait');
    expect(estimateConfirmation([], 1, true).type).toBe('useless');
  });

  test('only if a watchdog is known to stand behind the reader, or the configuration vouches for it', () => {
    expect(estimateConfirmation([posted('a')], 1, false).type).toBe('useless');
    expect(estimateConfirmation([posted('a')], 1, true)).toEqual({ type: 'wait', ms: 10_000 });
    // Who has said that it has none is not believed to have one.
    expect(estimateConfirmation([posted('a', { isArmed: false, deathS: 10 })], 1, true).type).toBe('useless');
    expect(estimateConfirmation([posted('a', armed), posted('b')], 2, false).type).toBe('useless');
  });

  test('although a disk could not take its note; not if one says that it was taken back', () => {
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
    ['another’s deadly message', { message: 'off', from: 'n3' }, true],
    ['the mark of its reader’s next start', mailboxAfterBoot('n2'), true],
    ['a test that was written in its place, and answered', clearedMailbox, false],
    ['a question', { message: 'test', from: 'n3' }, false],
    ['a call to leave', { message: 'exit', from: 'n3' }, false],
    ['another node’s “clear” in its place', { message: 'clear', from: 'n3' }, false],
    ['nonsense', undefined, false],
  ] satisfies readonly (readonly [string, MailboxContent | undefined, boolean])[])(
    'if after the wait there stands %s: %o → %s',
    ([, mailbox, isProof]) => {
      expect(isStillValid(mailbox, taken)).toBe(isProof);
    },
  );

  test('of a reader that signs nothing, an empty mailbox is its next start', () => {
    expect(isStillValid({ message: 'clear', from: '' }, foreign)).toBe(true);
    expect(isStillValid({ message: 'clear', from: 'n3' }, foreign)).toBe(false);
  });

  test('because what it was written to and what its reader sees overlap', () => {
    for (const disks of [1, 2, 3]) expect(neededToWrite(disks) + neededToRead(disks)).toBeGreaterThan(disks);
  });
});

describe('a watcher', () => {
  test('counts a disk as seen while its last good look began less than the watchdog’s time ago', () => {
    const view = new DiskReachability(['a'], 5000);
    expect(view.isReachable(0)).toBe(false);
    view.looked('a', 1000);
    expect(view.isReachable(5999)).toBe(true);
    expect(view.isReachable(6000)).toBe(false);
  });

  test('is not fooled by the late answer of a disk that hung', () => {
    const view = new DiskReachability(['a'], 5000);
    view.looked('a', 10_000);
    view.looked('a', 2000);
    expect(view.isReachable(14_000)).toBe(true);
    const hung = new DiskReachability(['a'], 5000);
    hung.looked('a', 1000); // began at 1 s, answered at 30 s
    expect(hung.isReachable(30_000)).toBe(false);
  });

  test.for([
    [1, 1],
    [2, 1],
    [3, 2],
  ] as const)('with %i disks needs to see %i', ([disks, needed]) => {
    const names = ['a', 'b', 'c'].slice(0, disks);
    const view = new DiskReachability(names, 5000);
    for (const [index, name] of names.entries()) {
      expect(view.isReachable(100)).toBe(index >= needed);
      view.looked(name, 100);
    }
    expect(view.isReachable(100)).toBe(true);
  });

  test('resets on a reset message, leaves when told to, and clears what asks for nothing', () => {
    expect(actionFor({ message: 'reset', from: 'n1' })).toEqual({ type: 'reset', how: 'reset', from: 'n1' });
    expect(actionFor({ message: 'off', from: 'n1' })).toMatchObject({ how: 'off' });
    expect(actionFor({ message: 'crashdump', from: 'n1' })).toMatchObject({ how: 'crashdump' });
    expect(actionFor({ message: 'exit', from: 'n1' }).type).toBe('leave');
    expect(actionFor({ message: 'test', from: 'n1' }).type).toBe('clear');
    expect(actionFor({ message: 'clear', from: '' }).type).toBe('nothing');
    expect(actionFor(undefined).type).toBe('clear');
  });

  const reset = { message: 'reset', from: 'n1' } as const;

  test('at a start clears the message that its last boot has obeyed, or refuses to start if it is told to', () => {
    expect(actionAtStart(reset, { hasBooted: true, start: 'always' }).type).toBe('clear');
    expect(actionAtStart(reset, { hasBooted: true, start: 'clean' }).type).toBe('refuse');
    expect(actionAtStart({ message: 'exit', from: 'n1' }, { hasBooted: true, start: 'clean' }).type).toBe('clear');
  });

  test('that starts anew on a machine that has not booted obeys what was written while it was away', () => {
    expect(actionAtStart(reset, { hasBooted: false, start: 'always' }).type).toBe('reset');
  });
});
