/**
 * The link, timing and quorum settings in effect on this node, and live changes to them. `file-change.ts` coordinates a
 * change with the other members, and `settings-replica.ts` passes it on to nodes that missed it. This file adds the local checks: whether a link is the only one to a peer, whether new
 * quorum settings are safe, and whether a new link or arbiter works.
 */
import type { NetworkChange, SharedSettings } from '@systole/api';
import { type Cib, mayStillRun } from '@systole/cib';
import { type Instant, later, nodeIdOf, type Report, unreachable } from '@systole/kernel';
import type { Configuration, EngineStatus } from '@systole/messaging';
import { plannedVotesProblem, settingsChangeProblem } from '@systole/quorum';
import type { FencingEvent } from '@systole/stonith';
import type { NodeEffect, NodeInput, NodeQuorumSettings, SettingsRevision } from '../context/contract.ts';
import { forAnySize, votersOf } from '../messaging/messaging-setup.ts';
import { stayingMembers } from '../quorum/departure.ts';
import { type FileChangeEffect, type FileChangeInput, FileChanges, type FileMessage } from './file-change.ts';
import { type Introduction, writeIntroductions } from './introductions.ts';
import {
  adoptionId,
  type Announcement,
  firstRevision,
  isNewer,
  type ReplicaEffect,
  SettingsReplica,
} from './settings-replica.ts';

export type NetworkSettings = Pick<Configuration, 'links' | 'linkMode' | 'timing'>;

export type NetworkInput =
  | Exclude<FileChangeInput, { type: 'view' }>
  | {
      readonly type: 'view';
      readonly number: number;
      readonly members: readonly string[];
      readonly hasNewMembers: boolean;
    }
  | { readonly type: 'announced'; readonly from: string; readonly announcement: Announcement }
  | { readonly type: 'introduced'; readonly introduction: Introduction }
  /** The peers that are reachable, whether or not they are members. */
  | { readonly type: 'heard'; readonly nodes: readonly string[] }
  | Extract<NodeInput, { type: 'fileChanged' }>
  /** A timer has expired. */
  | { readonly type: NetworkTimer };

/** `look` verifies a changed link or arbiter. `retry` repeats introductions and a failed adoption. */
type NetworkTimer = 'look' | 'retry';

export type NetworkEffect =
  | { readonly type: 'send'; readonly message: FileMessage | Announcement }
  | { readonly type: 'sendUnordered'; readonly to: string; readonly body: Uint8Array }
  | Extract<NodeEffect, { type: 'changeFile' | 'answer' }>
  | Report
  /** Messaging must apply the current `settings`. */
  | { readonly type: 'reconfigure' }
  /** The newest settings list these nodes. */
  | { readonly type: 'expectNodes'; readonly nodes: readonly string[] }
  /** Messaging must also accept these nodes, until the next `expectNodes`. */
  | { readonly type: 'acceptNodes'; readonly nodes: readonly string[] }
  /** Messaging must also accept these nodes, until the configuration in the CIB changes. */
  | { readonly type: 'acceptUnlisted'; readonly nodes: readonly string[] }
  | { readonly type: 'startTimer'; readonly timer: NetworkTimer; readonly delayMs: number };

interface NetworkStart {
  readonly self: string;
  readonly nodes: readonly string[];
  readonly settings: NetworkSettings;
  readonly quorum: NodeQuorumSettings;
  readonly shared?: SharedSettings | undefined;
  readonly revision?: SettingsRevision | undefined;
  readonly nameOf: (node: number) => string;
  readonly status: () => EngineStatus;
  readonly contestedTerm: () => number | undefined;
  readonly cib: () => Cib;
  readonly fencing: () => readonly FencingEvent[];
}

const retryMs = 1000;

/**
 * A changed link or a new arbiter is checked at this interval, and must work within `trialMs`. A link needs a few
 * heartbeats, and an arbiter up to 1.5 s.
 */
const checkIntervalMs = 250;
const trialMs = 5000;
/** The status of messaging may be this old. */
const statusAgeMs = 700;

export class Network {
  readonly #start: NetworkStart;
  readonly #files: FileChanges;
  readonly #replica: SettingsReplica;
  #settings: NetworkSettings;
  #quorum: NodeQuorumSettings;
  /** The quorum settings that passed this node's check for a change. */
  #accepted: { readonly id: string; readonly quorum: NodeQuorumSettings } | undefined;
  #members: readonly string[] = [];
  #heard: readonly string[] = [];
  #isRetryDue = false;
  /** The changed link, or else the new arbiter, that is being verified. */
  #trial: { readonly id: string; readonly link: number | undefined; readonly until: Instant } | undefined;

  constructor(start: NetworkStart) {
    const { self, nodes, settings, quorum, shared, revision } = start;
    const { links, linkMode, timing } = settings;
    this.#start = start;
    this.#settings = { links, linkMode, timing };
    this.#quorum = quorum;
    // A departure that was admitted before a member's check may be delivered only after that check.
    this.#files = new FileChanges(self, nodes, (id) => {
      const proposed = this.proposedQuorum;
      return proposed && this.#quorumProblem(id, proposed);
    });
    this.#replica = new SettingsReplica(
      {
        self,
        timing: () => this.#settings.timing,
        contestedTerm: start.contestedTerm,
        refusal: (before, after) => this.#removalProblem(before, after),
      },
      shared,
      revision,
    );
  }

  /** The settings that each member has announced. */
  get announcements(): ReadonlyMap<string, Announcement> {
    return new Map(
      this.#members.flatMap((node) => {
        const announcement = this.#replica.announcementOf(node);
        return announcement === undefined ? [] : [[node, announcement]];
      }),
    );
  }

  /** The nodes in this node's configuration file. */
  get listedNodes(): readonly string[] {
    return this.#replica.settings?.nodes ?? this.#start.nodes;
  }

  get settings(): NetworkSettings {
    return this.#settings;
  }

  /** Whether this node is saving newer settings that it had missed. */
  get isCatchingUp(): boolean {
    return this.#replica.isCatchingUp;
  }

  get quorum(): NodeQuorumSettings {
    return this.#quorum;
  }

  /** The settings that this node has agreed to, and that the change in progress may still put into effect. */
  get proposedQuorum(): NodeQuorumSettings | undefined {
    const accepted = this.#accepted;
    return accepted && this.#files.inProgress(accepted.id) && accepted.quorum;
  }

  step(input: NetworkInput, now: Instant): readonly NetworkEffect[] {
    switch (input.type) {
      case 'view':
        this.#members = input.members;
        this.#files.step(input);
        return [
          ...this.#fromReplica(this.#replica.viewActive(input.number, input.hasNewMembers), now),
          ...this.#introduce(),
        ];
      case 'heard':
        this.#heard = input.nodes;
        return this.#introduce();
      case 'announced':
        return this.#fromReplica(this.#replica.delivered(input.from, input.announcement), now);
      case 'introduced': {
        const { revision, nodes, areUnlisted } = input.introduction;
        if (areUnlisted === true)
          return isNewer(this.#replica.revision, revision) ? [] : [{ type: 'acceptUnlisted', nodes }];
        return isNewer(revision, this.#replica.revision) ? [{ type: 'acceptNodes', nodes }] : [];
      }
      case 'fileChanged':
        return this.#changed(input, now);
      case 'look':
        return this.#checkTrial(now);
      case 'retry':
        this.#isRetryDue = false;
        return [...this.#fromReplica(this.#replica.retry(), now), ...this.#introduce()];
      case 'viewEnded':
      case 'nodes':
      case 'delivered':
      case 'done':
      case 'request':
        return this.#files.step(input).flatMap((effect) => this.#fromFiles(effect, now));
      default:
        return unreachable(input);
    }
  }

  /** Rejects a change that would cut off a peer or forget a node's resources, before the host checks the file. */
  #fromFiles(effect: FileChangeEffect, now: Instant): readonly NetworkEffect[] {
    if (effect.type !== 'changeFile') return [effect];
    const { id, step, change } = effect;
    const problem = step === 'check' ? this.#changeProblem(change) : undefined;
    if (problem === undefined) return this.#fromReplica(this.#replica.run(effect), now);
    return this.step({ type: 'done', id, step, problem }, now);
  }

  #changeProblem(change: NetworkChange): string | undefined {
    if (change.type === 'addNode' || change.type === 'removeNode') {
      const running = mayStillRun(this.#start.cib(), change.name);
      return running && `${running.text}; ${running.advice}`;
    }
    const cutOff = 'link' in change ? this.#cutOffProblem([change.link]) : undefined;
    const advice = change.type === 'setLink' ? ' (to change an address, run: systole cluster address)' : '';
    return cutOff && `${cutOff}${advice}`;
  }

  #fromReplica(effects: readonly ReplicaEffect[], now: Instant): readonly NetworkEffect[] {
    const routed = effects.flatMap((effect): readonly NetworkEffect[] => {
      switch (effect.type) {
        case 'announce':
          return [{ type: 'send', message: effect.announcement }];
        case 'skipped':
          return this.step({ ...effect, type: 'done' }, now);
        case 'changeFile':
        case 'expectNodes':
        case 'report':
          return [effect];
        default:
          return unreachable(effect);
      }
    });
    return this.#replica.isOutdated ? [...routed, ...this.#retryLater()] : routed;
  }

  #introduce(): readonly NetworkEffect[] {
    const { revision, settings } = this.#replica;
    const outsiders = this.#heard.filter((node) => !this.#members.includes(node));
    if (outsiders.length === 0 || settings === undefined || !isNewer(revision, firstRevision)) return [];
    const unlisted = this.#members.filter((node) => !settings.nodes.includes(node));
    const areUnlisted = unlisted.length > 0 && this.#start.status().quorum.state === 'held';
    const bodies = [
      ...writeIntroductions({ revision, nodes: settings.nodes }),
      ...(areUnlisted ? writeIntroductions({ revision, nodes: unlisted, areUnlisted }) : []),
    ];
    const sent = outsiders.flatMap((to) => bodies.map((body) => ({ type: 'sendUnordered', to, body }) as const));
    return [...sent, ...this.#retryLater()];
  }

  /** A running timer is not restarted, or frequent requests would postpone the retry forever. */
  #retryLater(): readonly NetworkEffect[] {
    if (this.#isRetryDue) return [];
    this.#isRetryDue = true;
    return [{ type: 'startTimer', timer: 'retry', delayMs: retryMs }];
  }

  #removalProblem(before: SharedSettings, after: SharedSettings): string | undefined {
    const removed = before.links.filter(({ id }) => !after.links.some((link) => link.id === id));
    return this.#cutOffProblem(removed.map(({ id }) => id));
  }

  /** Names the members that this node can reach only over these links, if there are any. */
  #cutOffProblem(ids: readonly number[]): string | undefined {
    const link = ids.find((one) => this.#settings.links.some(({ id }) => id === one));
    if (link === undefined) return undefined;
    const cutOff = members(this.#start.status())
      .filter(({ links }) => !links.some((one) => one.up && !ids.includes(one.link)))
      .map(({ node }) => this.#start.nameOf(node));
    return cutOff.length === 0 ? undefined : `link ${link} is the only link to ${cutOff.join(', ')}`;
  }

  #changed(input: Extract<NodeInput, { type: 'fileChanged' }>, now: Instant): readonly NetworkEffect[] {
    const { id, step, problem, messaging, nodes, quorum } = input;
    const done = (found: string | undefined): readonly NetworkEffect[] =>
      this.step({ type: 'done', id, step, ...(found === undefined ? {} : { problem: found }) }, now);
    const finished = (): readonly NetworkEffect[] => this.#fromReplica(this.#replica.finished(input), now);
    if (step === 'check') {
      const found = problem ?? (quorum && this.#quorumProblem(id, quorum));
      if (this.#files.inProgress(id)) this.#accepted = found === undefined && quorum ? { id, quorum } : undefined;
      return [...finished(), ...done(found)];
    }
    const before = new Map(this.#settings.links.map((link) => [link.id, JSON.stringify(link)]));
    const isLinkChange = this.#files.inProgress(id)?.change.type === 'setLink';
    const link = messaging?.links.find((one) => isLinkChange && before.get(one.id) !== JSON.stringify(one))?.id;
    const hasNewArbiter = quorum?.device?.kind === 'arbiter' && this.#quorum.device === undefined;
    this.#settings = messaging ?? this.#settings;
    // A node that the file no longer lists keeps its votes for as long as it is in the CIB.
    const kept = Object.entries(this.#quorum.votes ?? {}).filter(
      ([node]) => nodes?.includes(node) === false && this.#files.nodes.includes(node),
    );
    this.#quorum = quorum ?? this.#quorum;
    if (kept.length > 0)
      this.#quorum = { ...this.#quorum, votes: { ...this.#quorum.votes, ...Object.fromEntries(kept) } };
    const effects: NetworkEffect[] = nodes === undefined ? [] : [{ type: 'expectNodes', nodes }];
    if (messaging !== undefined || quorum !== undefined) effects.push({ type: 'reconfigure' });
    effects.push(...finished());
    if (id === adoptionId) return effects;
    if (step !== 'apply' || problem !== undefined || (link === undefined && !hasNewArbiter))
      return [...effects, ...done(problem)];
    // An existing link is reported as up until it times out, even if its new settings do not work.
    const staleMs = link !== undefined && before.has(link) ? 2 * this.#settings.timing.suspectMs + statusAgeMs : 0;
    this.#trial = { id, link, until: later(now, staleMs + trialMs) };
    return [...effects, { type: 'startTimer', timer: 'look', delayMs: staleMs + checkIntervalMs }];
  }

  /** Why the change in progress must not result in these quorum settings, if it must not. */
  #quorumProblem(id: string, quorum: NodeQuorumSettings): string | undefined {
    const { memory, deviceLeaseMs } = this.#start.status();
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
    const { quorum: after } = voters.value;
    if (change.type === 'addNode') return undefined; // it joins as a learner, which never costs quorum
    const hasDeviceVote = isOurs && (memory.base.deviceVotes > 0 || deviceLeaseMs > 0);
    const staying = stayingMembers(this.#start.cib(), this.#members, this.#start.fencing()).filter((name) =>
      names.has(name),
    );
    // The lease of a device that is removed ends with the view.
    const deviceGranted = deviceLeaseMs > 0 && (after.device !== undefined || staying.length === this.#members.length);
    return (
      (change.type === 'setQuorum'
        ? settingsChangeProblem({ before: this.#quorum, after, memory, hasDeviceVote })
        : undefined) ?? plannedVotesProblem({ settings: after, members: staying.map(nodeIdOf), memory, deviceGranted })
    );
  }

  #checkTrial(now: Instant): readonly NetworkEffect[] {
    const trial = this.#trial;
    if (trial === undefined) return [];
    const status = this.#start.status();
    // A status from before the change does not list the new link, so keep checking until the deadline.
    const problem = trial.link === undefined ? arbiterProblem(status) : this.#linkProblem(trial.link, status);
    if (problem !== undefined && now < trial.until)
      return [{ type: 'startTimer', timer: 'look', delayMs: checkIntervalMs }];
    this.#trial = undefined;
    const outcome = problem === undefined ? {} : { problem };
    return this.step({ type: 'done', id: trial.id, step: 'apply', ...outcome }, now);
  }

  #linkProblem(id: number, status: EngineStatus): string | undefined {
    const silent = members(status).filter(({ links }) => !links.some(({ link, up }) => link === id && up));
    const names = silent.map(({ node }) => this.#start.nameOf(node)).join(', ');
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
