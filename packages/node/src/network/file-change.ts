/**
 * Changes the network settings, quorum settings, cluster name or node list while the cluster runs, on all members or on none.
 *
 * The sequence is: propose, every node checks, commit, every node applies and verifies, and then done or undo. Each
 * step is an ordered message. The proposer takes the next step once all members have replied. A view change aborts the
 * sequence: only the nodes that have seen the commit have the new settings. The others, and nodes that were offline, then
 * get them from `settings-replica.ts`. Every change is idempotent, so the request can be repeated.
 *
 * The node and its host (`changeFile`) decide whether a change is possible and whether it worked. They reject, for
 * example, an address that is not on the machine, the removal of the last link to a peer, or a new link over which a
 * peer does not respond.
 */
import { isWitnessTest, type NetworkChange, type SettingsRefusal } from '@systole/api';
import type { Answer } from '@systole/crm';
import type { FileStep } from '../context/contract.ts';

export type FileMessage =
  | { readonly type: 'propose'; readonly id: string; readonly change: NetworkChange }
  | { readonly type: 'checked' | 'applied'; readonly id: string; readonly problem?: string }
  | { readonly type: 'commit' | 'undo'; readonly id: string };

export type FileChangeInput =
  | { readonly type: 'view'; readonly members: readonly string[] }
  | { readonly type: 'viewEnded' }
  | { readonly type: 'nodes'; readonly nodes: readonly string[] }
  | { readonly type: 'delivered'; readonly from: string; readonly message: FileMessage }
  /** The result of a `changeFile` effect. */
  | { readonly type: 'done'; readonly id: string; readonly step: FileStep; readonly problem?: string }
  | {
      readonly type: 'request';
      readonly requestId: string;
      readonly change: NetworkChange;
      readonly isQuorate: boolean;
      /** Stops after the check. */
      readonly isDryRun?: boolean;
    };

export type FileChangeEffect =
  | { readonly type: 'send'; readonly message: FileMessage }
  | { readonly type: 'changeFile'; readonly id: string; readonly step: FileStep; readonly change: NetworkChange }
  | { readonly type: 'answer'; readonly requestId: string; readonly answer: Answer };

interface Change {
  readonly id: string;
  readonly change: NetworkChange;
  readonly by: string;
  stage: 'checking' | 'applying';
  readonly answers: Map<string, string>;
}

const changeInProgress = 'another change to the configuration files is in progress; try again';

const refusalOf = (message: string, reason?: SettingsRefusal): Answer => ({
  ok: false,
  code: 'refused',
  message,
  ...(reason === undefined ? {} : { details: { reason } }),
});

const success: Answer = { ok: true, value: {} };

/**
 * Why an offline node cannot simply catch up with this change later, if it cannot. Only a node that is online can confirm
 * that it uses no conflicting tie-breaking rule or quorum device.
 */
function riskToOfflineNodes(change: NetworkChange): string | undefined {
  if (change.type === 'setQuorum') return 'the quorum settings can be changed only while all nodes are online';
  // The keys of SCSI reservations are derived from the name.
  if (change.type === 'rename') return 'would return with a different cluster name';
  const affectsLink = change.type === 'removeLink' || (change.type === 'setLink' && !change.isNew);
  return affectsLink ? `might not reach the cluster again after link ${change.link} has changed` : undefined;
}

export class FileChanges {
  readonly #self: string;
  readonly #objection: (id: string) => string | undefined;
  #nodes: readonly string[];
  #members: readonly string[] | undefined;
  #change: Change | undefined;
  #pending: { readonly requestId: string; readonly id: string; readonly isDryRun: boolean } | undefined;
  #number = 0;
  #refusal = '';
  #effects: FileChangeEffect[] = [];

  /** The proposer asks for an `objection` just before the commit, when it knows all that the members sent before their replies. */
  constructor(self: string, nodes: readonly string[], objection: (id: string) => string | undefined) {
    this.#self = self;
    this.#objection = objection;
    this.#nodes = nodes;
  }

  /** All nodes of the cluster. */
  get nodes(): readonly string[] {
    return this.#nodes;
  }

  /** The change in progress, if it has this id, and whether this node proposed it. */
  inProgress(id: string): { readonly change: NetworkChange; readonly isOurs: boolean } | undefined {
    const current = this.#change;
    return current?.id === id ? { change: current.change, isOurs: current.by === this.#self } : undefined;
  }

  step(input: FileChangeInput): readonly FileChangeEffect[] {
    this.#effects = [];
    switch (input.type) {
      case 'view':
        this.#members = input.members;
        break;
      case 'viewEnded':
        this.#members = undefined;
        this.#change = undefined;
        this.#answer({
          ok: false,
          code: 'timedOut',
          message: 'the membership changed during the update, so it may or may not take effect; repeat the command',
        });
        break;
      case 'nodes':
        this.#nodes = input.nodes;
        break;
      case 'delivered':
        this.#delivered(input.from, input.message);
        break;
      case 'done':
        this.#done(input);
        break;
      case 'request':
        this.#request(input);
        break;
    }
    return this.#effects;
  }

  #request({ requestId, change, isQuorate, isDryRun = false }: Extract<FileChangeInput, { type: 'request' }>): void {
    const refuse = (code: 'refused' | 'noQuorum', message: string): void => {
      this.#effects.push({ type: 'answer', requestId, answer: { ok: false, code, message } });
    };
    if (this.#members === undefined || !isQuorate)
      return refuse('noQuorum', 'changing the configuration files of all nodes requires quorum');
    const subject = change.type === 'removeNode' || change.type === 'addNode' ? change.name : undefined;
    // A dry run checks the replacement of a member before its daemon is stopped.
    if (subject !== undefined && this.#members.includes(subject) && !(isDryRun && change.type === 'addNode'))
      return refuse('refused', `${subject} is currently a member of the cluster; stop its daemon first`);
    const offline = this.#nodes.filter((node) => !this.#members?.includes(node));
    const risk = isDryRun && isWitnessTest(change) ? undefined : riskToOfflineNodes(change);
    if (offline.length > 0 && risk !== undefined) {
      const [is, it] = offline.length === 1 ? ['is', 'it'] : ['are', 'them'];
      return refuse(
        'refused',
        `${offline.join(', ')} ${is} offline, and ${risk}: start ${it} first, or remove ${it} from the cluster`,
      );
    }
    if (this.#change !== undefined || this.#pending !== undefined)
      return void this.#effects.push({ type: 'answer', requestId, answer: refusalOf(changeInProgress, 'busy') });
    if (change.type === 'setLink' && change.isNew) {
      const missing = this.#nodes.filter((node) => change.addresses[node] === undefined);
      if (missing.length > 0) return refuse('refused', `no address is given for ${missing.join(', ')}`);
      const unknown = Object.keys(change.addresses).find((node) => !this.#nodes.includes(node));
      if (unknown !== undefined) return refuse('refused', `there is no node "${unknown}"`);
    }
    this.#number += 1;
    const id = `${this.#self}/${this.#number}`;
    this.#pending = { requestId, id, isDryRun };
    this.#effects.push({ type: 'send', message: { type: 'propose', id, change } });
  }

  #delivered(from: string, message: FileMessage): void {
    if (message.type === 'propose') {
      // All members ignore it, because they all see the earlier change.
      if (this.#change !== undefined)
        return from === this.#self ? this.#answer(refusalOf(changeInProgress, 'busy')) : undefined;
      const { id, change } = message;
      this.#change = { id, change, by: from, stage: 'checking', answers: new Map() };
      this.#effects.push({ type: 'changeFile', id, step: 'check', change });
      return;
    }
    const change = this.#change;
    if (change?.id !== message.id) return;
    switch (message.type) {
      case 'checked':
      case 'applied':
        change.answers.set(from, message.problem ?? '');
        return this.#advance(change);
      case 'commit':
        change.stage = 'applying';
        change.answers.clear();
        this.#effects.push({ type: 'changeFile', id: change.id, step: 'apply', change: change.change });
        return;
      case 'undo':
        this.#change = undefined;
        if (change.stage === 'applying')
          this.#effects.push({ type: 'changeFile', id: change.id, step: 'undo', change: change.change });
        else if (change.by === this.#self) this.#answer(this.#refusal === '' ? success : refusalOf(this.#refusal)); // no refusal: a dry run
    }
  }

  #done({ id, step, problem }: Extract<FileChangeInput, { type: 'done' }>): void {
    if (step === 'undo' && this.#pending?.id === id) return this.#answer(refusalOf(this.#refusal, 'rolledBack'));
    if (this.#change?.id !== id || step === 'undo') return;
    const type = step === 'check' ? 'checked' : 'applied';
    this.#effects.push({ type: 'send', message: { type, id, ...(problem === undefined ? {} : { problem }) } });
  }

  /** Advances the change once all members have replied. Only the proposer sends the next message. */
  #advance(change: Change): void {
    if (!(this.#members ?? []).every((node) => change.answers.has(node))) return;
    const problems = [...Map.groupBy(change.answers.keys(), (node) => change.answers.get(node))].flatMap(
      ([problem, nodes]) => (problem === '' ? [] : [`${nodes.toSorted().join(', ')}: ${problem}`]),
    );
    const isOurs = change.by === this.#self;
    const objection =
      isOurs && change.stage === 'checking' && problems.length === 0 ? this.#objection(change.id) : undefined;
    if (objection !== undefined) problems.push(objection);
    if (problems.length > 0) {
      if (isOurs) this.#effects.push({ type: 'send', message: { type: 'undo', id: change.id } });
      this.#refusal = problems.join('; '); // reported to the client once the change is undone on this node
    } else if (change.stage === 'checking') {
      const isDryRun = this.#pending?.isDryRun === true;
      if (isOurs) this.#effects.push({ type: 'send', message: { type: isDryRun ? 'undo' : 'commit', id: change.id } });
      this.#refusal = '';
    } else {
      this.#change = undefined;
      if (isOurs) this.#answer(success);
    }
  }

  #answer(answer: Answer): void {
    const pending = this.#pending;
    this.#pending = undefined;
    if (pending === undefined) return;
    this.#effects.push({ type: 'answer', requestId: pending.requestId, answer });
  }
}

/** Validates the shape of a message. The change itself is validated when it is checked against the file. */
export function readFileMessage(message: unknown): FileMessage | undefined {
  const given = message as Partial<FileMessage & { change: Partial<NetworkChange> }> | null;
  if (typeof given?.id !== 'string' || given.id.length > 128) return undefined;
  if (given.type === 'propose') return typeof given.change?.type === 'string' ? (given as FileMessage) : undefined;
  return ['checked', 'applied', 'commit', 'undo'].includes(String(given.type)) ? (given as FileMessage) : undefined;
}
