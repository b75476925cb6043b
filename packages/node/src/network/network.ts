/**
 * The link and timing settings in effect on this node, and live changes to them. `file-change.ts` coordinates a change
 * with the other nodes. This file adds the local checks: whether a link is the only one to a peer, and whether a new
 * link works.
 */
import { type Instant, later } from '@systole/kernel';
import type { Configuration, EngineStatus } from '@systole/messaging';
import type { NodeInput } from '../context/contract.ts';
import { type FileChangeEffect, type FileChangeInput, FileChanges } from './file-change.ts';

export type NetworkSettings = Pick<Configuration, 'links' | 'linkMode' | 'timing'>;

export type NetworkInput =
  | FileChangeInput
  | Extract<NodeInput, { type: 'fileChanged' }>
  /** The timer requested by `lookAgain` has expired. */
  | { readonly type: 'look' };

export type NetworkEffect =
  | FileChangeEffect
  /** Messaging must apply the current `settings`. */
  | { readonly type: 'reconfigure' }
  /** The configuration file now lists these nodes. */
  | { readonly type: 'expectNodes'; readonly nodes: readonly string[] }
  | { readonly type: 'lookAgain'; readonly delayMs: number };

/**
 * A changed link is checked at this interval, and must be up to all members within `trialMs`. A few heartbeats are
 * enough.
 */
const checkIntervalMs = 250;
const trialMs = 5000;

export class Network {
  readonly #files: FileChanges;
  readonly #nameOf: (node: number) => string;
  #settings: NetworkSettings;
  /** The changed link that is being verified. */
  #trial: { readonly id: string; readonly link: number; readonly until: Instant } | undefined;

  constructor(
    self: string,
    nodes: readonly string[],
    { links, linkMode, timing }: NetworkSettings,
    nameOf: (node: number) => string,
  ) {
    this.#files = new FileChanges(self, nodes);
    this.#settings = { links, linkMode, timing };
    this.#nameOf = nameOf;
  }

  get settings(): NetworkSettings {
    return this.#settings;
  }

  step(input: NetworkInput, status: EngineStatus, now: Instant): readonly NetworkEffect[] {
    if (input.type === 'fileChanged') return this.#changed(input, status, now);
    if (input.type === 'look') return this.#checkTrial(status, now);
    return this.#files.step(input).flatMap((effect) => this.#checked(effect, status, now));
  }

  /** Rejects a change that would cut off a peer, before the host checks the file. */
  #checked(effect: FileChangeEffect, status: EngineStatus, now: Instant): readonly NetworkEffect[] {
    if (effect.type !== 'changeFile' || effect.step !== 'check' || !('link' in effect.change)) return [effect];
    const { link } = effect.change;
    const cutOff = this.#onlyOver(link, status);
    if (cutOff.length === 0) return [effect];
    const problem = `link ${link} is the only link to ${cutOff.join(', ')}`;
    return this.step({ type: 'done', id: effect.id, step: 'check', problem }, status, now);
  }

  /** The members that this node can reach only over this link. Empty if the link does not exist. */
  #onlyOver(link: number, status: EngineStatus): readonly string[] {
    if (!this.#settings.links.some(({ id }) => id === link)) return [];
    return members(status)
      .filter(({ links }) => !links.some((one) => one.link !== link && one.up))
      .map(({ node }) => this.#nameOf(node));
  }

  #changed(
    { id, step, problem, messaging, nodes }: Extract<NodeInput, { type: 'fileChanged' }>,
    status: EngineStatus,
    now: Instant,
  ): readonly NetworkEffect[] {
    const effects: NetworkEffect[] = nodes === undefined ? [] : [{ type: 'expectNodes', nodes }];
    if (messaging !== undefined) {
      const before = new Map(this.#settings.links.map((link) => [link.id, JSON.stringify(link)]));
      const other = messaging.links.find((link) => before.get(link.id) !== JSON.stringify(link));
      this.#settings = messaging;
      effects.push({ type: 'reconfigure' });
      if (step === 'apply' && other !== undefined) {
        this.#trial = { id, link: other.id, until: later(now, trialMs) };
        return [...effects, { type: 'lookAgain', delayMs: checkIntervalMs }];
      }
    }
    const done = { type: 'done', id, step, ...(problem === undefined ? {} : { problem }) } as const;
    return [...effects, ...this.step(done, status, now)];
  }

  #checkTrial(status: EngineStatus, now: Instant): readonly NetworkEffect[] {
    const trial = this.#trial;
    if (trial === undefined) return [];
    // A status from before the change does not list the new link, so keep checking until the deadline.
    const silent = members(status).filter(({ links }) => !links.some(({ link, up }) => link === trial.link && up));
    if (silent.length > 0 && now < trial.until) return [{ type: 'lookAgain', delayMs: checkIntervalMs }];
    this.#trial = undefined;
    const names = silent.map(({ node }) => this.#nameOf(node)).join(', ');
    const problem = silent.length === 0 ? {} : { problem: `${names} does not respond over link ${trial.link}` };
    return this.step({ type: 'done', id: trial.id, step: 'apply', ...problem }, status, now);
  }
}

/** The peers that are members of the current view. */
const members = ({ peers, view }: EngineStatus): EngineStatus['peers'] =>
  peers.filter(({ node }) => view.members.some((member) => member.node === node));
