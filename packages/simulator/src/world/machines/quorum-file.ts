/** The quorum section of a daemon's configuration file. Like the real host, it runs the steps of changes in order. */
import type { NodeConfiguration, NodeEffect, NodeInput } from '@systole/node';
import type { DeviceSettings } from '@systole/quorum';
import { nodeIdOf } from '@systole/kernel';
import type { Machine } from './machine.ts';

type Quorum = NodeConfiguration['quorum'];
type ChangeFile = Extract<NodeEffect, { type: 'changeFile' }>;
type Settings = Extract<ChangeFile['change'], { type: 'setQuorum' }>['settings'];
type Outcome = Pick<Extract<NodeInput, { type: 'fileChanged' }>, 'problem' | 'quorum'>;

/** The settings on a machine's disk, or undefined if they were never changed. */
export const changedQuorumOf = (machine: Machine): Quorum | undefined =>
  machine.disk.read('quorum') as Quorum | undefined;

export class QuorumFile {
  readonly #machine: Machine;
  readonly #device: DeviceSettings | undefined;
  #current: Quorum;
  #before: Quorum | undefined;
  readonly #steps: (() => void)[] = [];

  /** `device` is the only quorum device in the world. */
  constructor(machine: Machine, current: Quorum, device: DeviceSettings | undefined) {
    this.#machine = machine;
    this.#current = current;
    this.#device = device;
  }

  change(step: ChangeFile['step'], settings: Settings, done: (outcome: Outcome) => void): void {
    const finish = (outcome: Outcome): void => {
      done(outcome);
      this.#steps.shift();
      this.#steps[0]?.();
    };
    if (this.#steps.push(() => this.#run(step, settings, finish)) === 1) this.#steps[0]?.();
  }

  #run(step: ChangeFile['step'], settings: Settings, finish: (outcome: Outcome) => void): void {
    const quorum = step === 'undo' ? this.#before : this.#edited(settings);
    if (quorum === undefined) return finish({ problem: 'there is nothing to undo' });
    if (step === 'check') return finish({ quorum });
    this.#before = undefined;
    this.#machine.disk.replace('quorum', quorum, ({ ok }) => {
      if (ok && step === 'apply') this.#before = this.#current;
      if (ok) this.#current = quorum;
      this.#machine.whenAwake(() => finish(ok ? { quorum } : { problem: 'no space left on device' }));
    });
  }

  #edited({ votes, two_node: twoNode, auto_tie_breaker: tie, device }: Settings): Quorum {
    const { device: present, ...rest } = this.#current;
    const wanted = device === undefined ? present : device === null ? undefined : this.#device;
    return {
      ...rest,
      votes: { ...rest.votes, ...votes },
      ...(rest.twoNode === true ? { twoNode: 'auto' } : {}),
      ...(twoNode === undefined ? {} : { twoNode: twoNode ?? false }),
      ...(tie === undefined ? {} : { autoTieBreaker: typeof tie === 'string' ? tie : (tie?.map(nodeIdOf) ?? false) }),
      ...(wanted === undefined ? {} : { device: wanted }),
    };
  }
}
