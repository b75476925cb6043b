/**
 * The part of a daemon's configuration file that can change at runtime, edited with the production functions. As on a
 * real host, the file and its revision are two separate writes, and only the daemon that made a change can undo it.
 */
import {
  type FileSettings,
  numberedLinks,
  type SharedSettings,
  sharedSettingsOf,
  withSharedSettings,
} from '@systole/api';
import { fail, ok } from '@systole/kernel';
import {
  editSettings,
  type NodeConfiguration,
  type NodeEffect,
  type NodeInput,
  type SettingsRevision,
} from '@systole/node';
import { type Address, hostOf, numberOf } from '../network/network.ts';
import type { Machine } from './machine.ts';

type ChangeFile = Extract<NodeEffect, { type: 'changeFile' }>;
export type FileOutcome = Omit<Extract<NodeInput, { type: 'fileChanged' }>, 'type' | 'id' | 'step'>;

/** @throws if the machine is a spare. */
export function fileOf({ disk, name }: Machine): FileSettings {
  const file = disk.read('settings') as FileSettings | undefined;
  if (file === undefined) throw new RangeError(`${name} has no configuration file`);
  return file;
}

/** The address from which a machine sends on a link. A copy of a machine has its own, whatever its file contains. */
export function addressOn(machine: Machine, link: number, file = fileOf(machine)): Address {
  const own = hostOf(machine.id, link);
  const host = numberedLinks(file).find(({ id }) => id === link)?.address ?? own.host;
  return host !== own.host && numberOf({ ...own, host }) === machine.id ? { ...own, host } : own;
}

export const revisionOf = ({ disk }: Machine): SettingsRevision | undefined =>
  disk.read('revision') as SettingsRevision | undefined;

/** The cluster-wide settings in a machine's file, as a join token carries them. */
export const sharedOf = (machine: Machine): SharedSettings => sharedSettingsOf(fileOf(machine), machine.name);

/** The file that `cluster join` writes. */
export function joinedFile({ id: machine, name }: Machine, token: SharedSettings): FileSettings {
  const links = token.links.map(({ id }) => ({ id, address: hostOf(machine, id).host }));
  const transport = links.length === 0 ? ({ messaging: 'corosync' } as const) : { links };
  return withSharedSettings({ cluster: token.cluster, ...transport }, name, token);
}

const affectsQuorum: ReadonlySet<string> = new Set(['setQuorum', 'addNode', 'removeNode', 'adopt']);
const diskError = 'no space left on device';

export class ConfigurationFile {
  readonly #machine: Machine;
  readonly #configurationOf: (file: FileSettings) => NodeConfiguration;
  readonly #isRunning: () => boolean;
  #before: FileSettings | undefined;

  /** `isRunning` returns false once the daemon that owns this object has exited. */
  constructor(machine: Machine, configurationOf: (file: FileSettings) => NodeConfiguration, isRunning: () => boolean) {
    this.#machine = machine;
    this.#configurationOf = configurationOf;
    this.#isRunning = isRunning;
  }

  change({ step, change, revision }: ChangeFile, done: (outcome: FileOutcome) => void): void {
    const current = fileOf(this.#machine);
    const undone = this.#before === undefined ? fail('there is no change to undo') : ok(this.#before);
    const edited = step === 'undo' ? undone : editSettings(current, this.#machine.name, change);
    if (!edited.ok) return done({ problem: edited.error });
    const { quorum } = this.#configurationOf(edited.value);
    if (step === 'check') return done(affectsQuorum.has(change.type) ? { quorum } : {});
    this.#before = undefined;
    this.#write('settings', edited.value, (isWritten) => {
      if (!isWritten) return done({ problem: diskError });
      if (step === 'apply') this.#before = current;
      const outcome = this.#outcomeOf(change, edited.value);
      if (revision === undefined) done(outcome);
      else this.#write('revision', revision, (isSaved) => done(isSaved ? outcome : { ...outcome, problem: diskError }));
    });
  }

  /** The settings that take effect, as `daemon/src/host/messaging/network-changes.ts` selects them. */
  #outcomeOf({ type }: ChangeFile['change'], file: FileSettings): FileOutcome {
    const { nodes, quorum, messaging } = this.#configurationOf(file);
    const { links, linkMode, timing } = messaging;
    return {
      shared: sharedSettingsOf(file, this.#machine.name),
      ...(affectsQuorum.has(type) ? { quorum } : {}),
      ...(affectsQuorum.has(type) && type !== 'setQuorum' ? { nodes } : {}),
      ...(type === 'setQuorum' || type === 'rename' ? {} : { messaging: { links, linkMode, timing } }),
    };
  }

  #write(name: string, content: object, done: (isWritten: boolean) => void): void {
    // Like a real file, it keeps no undefined fields.
    this.#machine.disk.replace(name, JSON.parse(JSON.stringify(content)), (written) =>
      this.#machine.whenAwake(() => (this.#isRunning() ? done(written.ok) : undefined)),
    );
  }
}
