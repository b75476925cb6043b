/**
 * The link, timing and quorum settings in effect on this node, and live changes to them. `file-change.ts` coordinates a
 * change with the other nodes. This file adds the local checks: whether a link is the only one to a peer, whether new
 * quorum settings are safe, and whether a new link or arbiter works.
 */
import { type Instant, later } from '@systole/kernel';
import type { Configuration, EngineStatus } from '@systole/messaging';
import { settingsChangeProblem } from '@systole/quorum';
import type { NodeInput, NodeQuorumSettings } from '../context/contract.ts';
import { forAnySize, votersOf } from '../messaging/messaging-setup.ts';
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
 * A changed link or a new arbiter is checked at this interval, and must work within `trialMs`. A link needs a few
 * heartbeats, and an arbiter up to 1.5 s.
 */
const checkIntervalMs = 250;
const trialMs = 5000;
/** The status of messaging may be this old. */
const statusAgeMs = 700;

export class Network {
  readonly #files: FileChanges;
  readonly #nameOf: (node: number) => string;
  #settings: NetworkSettings;
  #quorum: NodeQuorumSettings;
  /** The changed link, or else the new arbiter, that is being verified. */
  #trial: { readonly id: string; readonly link: number | undefined; readonly until: Instant } | undefined;

  constructor(
    self: string,
    nodes: readonly string[],
    { links, linkMode, timing }: NetworkSettings,
    nameOf: (node: number) => string,
    quorum: NodeQuorumSettings = {},
  ) {
    this.#quorum = quorum;
    this.#files = new FileChanges(self, nodes);
    this.#settings = { links, linkMode, timing };
    this.#nameOf = nameOf;
  }

  get settings(): NetworkSettings {
    return this.#settings;
  }

  get quorum(): NodeQuorumSettings {
    return this.#quorum;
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
    const advice = effect.change.type === 'setLink' ? ' (to change an address, run: systole cluster address)' : '';
    const problem = `link ${link} is the only link to ${cutOff.join(', ')}${advice}`;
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
    { id, step, problem, messaging, nodes, quorum }: Extract<NodeInput, { type: 'fileChanged' }>,
    status: EngineStatus,
    now: Instant,
  ): readonly NetworkEffect[] {
    const done = (found: string | undefined): readonly NetworkEffect[] =>
      this.step({ type: 'done', id, step, ...(found === undefined ? {} : { problem: found }) }, status, now);
    if (step === 'check') return done(problem ?? (quorum && this.#quorumProblem(id, quorum, status)));
    const before = new Map(this.#settings.links.map((link) => [link.id, JSON.stringify(link)]));
    const isLinkChange = this.#files.inProgress(id)?.change.type === 'setLink';
    const link = messaging?.links.find((one) => isLinkChange && before.get(one.id) !== JSON.stringify(one))?.id;
    const hasNewArbiter = quorum?.device?.kind === 'arbiter' && this.#quorum.device === undefined;
    this.#settings = messaging ?? this.#settings;
    this.#quorum = quorum ?? this.#quorum;
    const effects: NetworkEffect[] = nodes === undefined ? [] : [{ type: 'expectNodes', nodes }];
    if (messaging !== undefined || quorum !== undefined) effects.push({ type: 'reconfigure' });
    if (step !== 'apply' || (link === undefined && !hasNewArbiter)) return [...effects, ...done(problem)];
    // An existing link is reported as up until it times out, even if its new settings do not work.
    const staleMs = link !== undefined && before.has(link) ? 2 * this.#settings.timing.suspectMs + statusAgeMs : 0;
    this.#trial = { id, link, until: later(now, staleMs + trialMs) };
    return [...effects, { type: 'lookAgain', delayMs: staleMs + checkIntervalMs }];
  }

  /** Why the change in progress must not result in these quorum settings, if it must not. */
  #quorumProblem(id: string, quorum: NodeQuorumSettings, { memory, deviceLeaseMs }: EngineStatus): string | undefined {
    const current = this.#files.inProgress(id);
    if (current === undefined) return undefined; // the change was aborted, and the result is ignored
    const { change, isOurs } = current;
    const names = new Set(this.#files.nodes);
    if (change.type === 'addNode') names.add(change.name);
    if (change.type === 'removeNode') names.delete(change.name);
    const unknown = Object.keys((change.type === 'setQuorum' && change.settings.votes) || {}).find(
      (name) => !names.has(name),
    );
    if (unknown !== undefined) return `there is no node "${unknown}"`;
    const voters = votersOf(forAnySize(quorum), [...names]);
    if (!voters.ok) return voters.error;
    if (change.type !== 'setQuorum') return undefined;
    const hasDeviceVote = isOurs && (memory.base.deviceVotes > 0 || deviceLeaseMs > 0);
    return settingsChangeProblem({ before: this.#quorum, after: voters.value.quorum, memory, hasDeviceVote });
  }

  #checkTrial(status: EngineStatus, now: Instant): readonly NetworkEffect[] {
    const trial = this.#trial;
    if (trial === undefined) return [];
    // A status from before the change does not list the new link, so keep checking until the deadline.
    const problem = trial.link === undefined ? arbiterProblem(status) : this.#linkProblem(trial.link, status);
    if (problem !== undefined && now < trial.until) return [{ type: 'lookAgain', delayMs: checkIntervalMs }];
    this.#trial = undefined;
    const outcome = problem === undefined ? {} : { problem };
    return this.step({ type: 'done', id: trial.id, step: 'apply', ...outcome }, status, now);
  }

  #linkProblem(id: number, status: EngineStatus): string | undefined {
    const silent = members(status).filter(({ links }) => !links.some(({ link, up }) => link === id && up));
    const names = silent.map(({ node }) => this.#nameOf(node)).join(', ');
    return silent.length === 0 ? undefined : `${names} does not respond over link ${id}`;
  }
}

const arbiterProblem = ({ deviceLeaseMs }: EngineStatus): string | undefined =>
  deviceLeaseMs > 0
    ? undefined
    : "the arbiter has not voted; check that systole-arbiter is running, has this cluster's key, and is reachable over UDP";

/** The peers that are members of the current view. */
const members = ({ peers, view }: EngineStatus): EngineStatus['peers'] =>
  peers.filter(({ node }) => view.members.some((member) => member.node === node));
