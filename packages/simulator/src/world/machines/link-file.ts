/**
 * The links in a daemon's configuration file, reduced to the part that can change at runtime: their numbers. Addresses
 * are derived from the numbers. The file is on the machine's disk; only the daemon that made a change can undo it.
 */
import type { NodeEffect } from '@systole/node';
import type { Machine } from './machine.ts';

type ChangeFile = Extract<NodeEffect, { type: 'changeFile' }>;

export type Links = readonly number[];

/** A machine whose file was never changed has the first `count` links. */
export const linksOf = (machine: Machine, count: number): Links =>
  (machine.disk.read('links') as Links | undefined) ?? Array.from({ length: count }, (_, id) => id);

export class LinkFile {
  readonly #machine: Machine;
  readonly #count: number;
  #before: Links | undefined;

  constructor(machine: Machine, count: number) {
    this.#machine = machine;
    this.#count = count;
  }

  /** `done` receives the problem, if any, and whether the links changed. */
  change({ step, change }: ChangeFile, done: (problem: string | undefined, isChanged: boolean) => void): void {
    const now = linksOf(this.#machine, this.#count);
    const wanted = step === 'undo' ? (this.#before ?? 'there is nothing to undo') : after(now, change);
    if (typeof wanted === 'string') return done(wanted, false);
    if (step === 'check') return done(undefined, false);
    this.#machine.disk.replace('links', wanted, ({ ok }) => {
      if (ok) this.#before = step === 'apply' ? now : undefined;
      this.#machine.whenAwake(() => done(ok ? undefined : 'no space left on device', ok));
    });
  }
}

/** Returns the links after the change, or the reason for rejecting it. Repeating a change has no effect. */
function after(links: Links, change: ChangeFile['change']): Links | string {
  switch (change.type) {
    case 'setLink':
      return links.includes(change.link) ? links : [...links, change.link];
    case 'removeLink': {
      const rest = links.filter((link) => link !== change.link);
      return rest.length === 0 ? `link ${change.link} is the only link` : rest;
    }
    case 'setValue':
    case 'rename':
    case 'addNode':
    case 'removeNode':
      return `${change.name} cannot be changed in the simulator`;
    case 'adopt':
    case 'setQuorum':
      return 'these settings are not part of the links';
  }
}
