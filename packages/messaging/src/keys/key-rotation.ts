/**
 * Online rotation of the cluster key. Any two members can decrypt each other's datagrams at every point.
 *
 *     add everywhere ──► make primary everywhere ──► remove the old key everywhere
 *
 * Each step is an ordered message. Every member applies it, saves its key ring and reports the result. The next step
 * starts only when every configured node, except those that the operator excluded, has reported in the current view. So
 * no node encrypts with the new key before all accept it, and none still encrypts with the old key when it is removed.
 *
 * The rings are the only state (`key-ring.ts`). The first member of the view compares the reports and issues the next
 * step. After a crash at any point, the next view finds the same rings and resumes. Messages need not be durable,
 * because a step completes only when it is on every disk, which is stronger than a quorum.
 *
 * An offline node blocks the rotation, and both keys remain accepted, unless `without` excludes it. An excluded node
 * that already has the new key catches up by itself: a datagram under that key shows that all participants have it, so
 * the node makes it primary. A node that never received the key needs a copy of the key file.
 */
import type { Random } from '@systole/kernel';
import type { ClusterKey } from '../wire/seal.ts';
import { type KeyMessage, readKeyMessage } from './key-messages.ts';
import {
  type KeyRing,
  nextKeyId,
  primaryOf,
  type RingReport,
  type Rotation,
  type Stage,
  stageOf,
  stages,
  withKey,
  withoutOthers,
  withPrimary,
} from './key-ring.ts';
import type { KeyAnswer, KeyEffect, KeyInput, KeyStatus } from './key-contract.ts';
import { keyPrint, unwrapKey, wrapKey } from './key-wrap.ts';

interface KeyRotationOptions {
  readonly self: string;
  readonly clusterName: string;
  readonly ring: KeyRing;
  readonly nodes: readonly string[];
  readonly random: Random;
}

export class KeyRotation {
  readonly #options: KeyRotationOptions;
  /** The ring that is on disk and in use. */
  #ring: KeyRing;
  /** The ring that is being written. */
  #saving: KeyRing | undefined;
  #nodes: readonly string[];
  #view: { readonly number: number; readonly members: readonly string[] } | undefined;
  readonly #reports = new Map<string, RingReport>();
  /** The last report and the last step that this node sent in this view, kept to suppress duplicates. */
  #lastReport = '';
  #lastStep = '';
  #areArbitersBehind = false;
  #asked: string | undefined;
  #effects: KeyEffect[] = [];

  constructor(options: KeyRotationOptions) {
    this.#options = options;
    this.#ring = options.ring;
    this.#nodes = options.nodes;
  }

  get keys(): readonly ClusterKey[] {
    return this.#ring.keys;
  }

  /** Never throws on malformed messages from other members. */
  step(input: KeyInput): readonly KeyEffect[] {
    this.#effects = [];
    this.#handle(input);
    return this.#effects;
  }

  status(): KeyStatus {
    const open = this.#open;
    const own = this.#report();
    if (open === undefined) return { ...own, members: [], waitingFor: [] };
    const members = (this.#view?.members ?? []).flatMap((node) => {
      const reports = this.#reports.get(node);
      return reports === undefined
        ? []
        : [{ node, stage: stageOf(reports, open), arbiterBehind: reports.arbiterBehind === true }];
    });
    return { ...own, rotation: open, members, waitingFor: this.#absent(open.without), waiting: this.#waiting(open) };
  }

  #handle(input: KeyInput): void {
    switch (input.type) {
      case 'view':
        this.#view = input;
        this.#reports.clear();
        this.#lastReport = '';
        this.#lastStep = '';
        if (this.#ring.rotation !== undefined) this.#sendReport();
        return;
      case 'viewEnded':
        this.#view = undefined;
        this.#answer({
          ok: false,
          code: 'timedOut',
          message: 'the membership changed during the request, so its outcome is unknown: check systole key status',
        });
        return;
      case 'nodes':
        this.#nodes = input.nodes;
        return this.#proceed();
      case 'delivered':
        return this.#delivered(input.from, readKeyMessage(input.message));
      case 'saved':
        return this.#saved(input.isOk, input.problem);
      case 'retry':
        if (this.#saving !== undefined) this.#effects.push({ type: 'saveKeys', ring: this.#saving });
        return;
      case 'keyInUse':
        return this.#follow(input.keyId);
      case 'arbiters':
        if (this.#areArbitersBehind === input.areBehind) return;
        this.#areArbitersBehind = input.areBehind;
        if (this.#ring.rotation !== undefined) this.#sendReport();
        return;
      default:
        return this.#rotate(input);
    }
  }

  // ---- the operator -----------------------------------------------------------------------------------------------

  #rotate({ requestId, without, isQuorate }: Extract<KeyInput, { type: 'rotate' }>): void {
    const refuse = (code: 'refused' | 'notFound' | 'noQuorum', message: string): void => {
      this.#effects.push({ type: 'answer', requestId, answer: { ok: false, code, message } });
    };
    const open = this.#open;
    if (this.#view === undefined || !isQuorate)
      return refuse(
        'noQuorum',
        'key rotation requires quorum: another partition could rotate the key at the same time',
      );
    const unknown = without.find((node) => !this.#nodes.includes(node));
    if (unknown !== undefined) return refuse('notFound', `there is no node ${unknown}`);
    const present = without.find((node) => this.#view?.members.includes(node));
    if (present !== undefined)
      return refuse('refused', `${present} is online and cannot be excluded from the rotation`);
    const isMore = open !== undefined && without.some((node) => !open.without.includes(node));
    if (open !== undefined && !isMore)
      return refuse('refused', `a key rotation is already in progress: ${this.#waiting(open)}`);
    if (this.#asked !== undefined) return refuse('refused', 'another key rotation request is pending');
    const left = [...new Set([...(open?.without ?? []), ...without])].toSorted();
    const absent = this.#absent(left);
    if (absent.length > 0) return refuse('refused', describeAbsent(absent));
    if (open === undefined && this.#ring.keys.length > 1)
      return refuse('refused', 'the key file already lists several keys; finish that key change first');
    this.#asked = requestId;
    if (open === undefined) this.#begin(left);
    else this.#sendKey({ ...open, without: left });
  }

  /** Generates a key and an id, and sends them to all members, including this one, in total order. */
  #begin(without: readonly string[]): void {
    const { random, clusterName } = this.#options;
    const key = random.bytes(32);
    const to = nextKeyId(this.#ring);
    const rotation = { to, print: keyPrint({ key }, clusterName), number: this.#view?.number ?? 0, without };
    this.#sendAdd(rotation, key);
  }

  #sendKey(rotation: Rotation): void {
    const key = this.#ring.keys.find(({ id }) => id === rotation.to);
    if (key !== undefined) this.#sendAdd(rotation, key.key);
  }

  #sendAdd(rotation: Rotation, key: Uint8Array): void {
    const { random, clusterName } = this.#options;
    // Wrap it with the oldest key in the ring, which even a lagging node has.
    const under = this.#ring.keys.find(({ id }) => id !== rotation.to) ?? primaryOf(this.#ring);
    const sealed = toHex(wrapKey(under, clusterName, key, random.bytes(16)));
    this.#effects.push({ type: 'send', message: { type: 'add', rotation, under: under.id, sealed } });
  }

  #answer(answer: KeyAnswer): void {
    if (this.#asked === undefined) return;
    this.#effects.push({ type: 'answer', requestId: this.#asked, answer });
    this.#asked = undefined;
  }

  // ---- messages from members ----------------------------------------------------------------------------------------

  #delivered(from: string, message: KeyMessage | undefined): void {
    if (message === undefined)
      return this.#log('error', 'key.malformed', `ignored a malformed key rotation message from ${from}`, { from });
    switch (message.type) {
      case 'add':
        return this.#add(from, message);
      case 'advance':
        return this.#advance(message.rotation, message.stage);
      default:
        this.#reports.set(from, message.ring);
        if (this.#lastReport === '') this.#sendReport();
        return this.#proceed();
    }
  }

  #add(from: string, { rotation, under, sealed }: Extract<KeyMessage, { type: 'add' }>): void {
    const ring = this.#saving ?? this.#ring;
    const stage = stageOf(this.#reportOf(ring), rotation);
    const known = ring.rotation;
    if (stage !== 'before') {
      // A retransmission for other members. Only the set of excluded nodes can have changed.
      const hasChanged = known?.to === rotation.to && known.without.join(' ') !== rotation.without.join(' ');
      if (hasChanged) this.#save({ ...ring, rotation });
      else this.#answer({ ok: true, value: { to: rotation.to } });
      return;
    }
    if (known !== undefined && known.number > rotation.number) return; // an older attempt
    // Two concurrent requests. The first one delivered wins on every member, and its key may already have been given to
    // an arbiter.
    if (known?.number === rotation.number && rotation.number === this.#view?.number) return;
    const key = ring.keys.find(({ id }) => id === under);
    const added = key && unwrapKey(key, this.#options.clusterName, fromHex(sealed));
    if (added === undefined || keyPrint({ key: added }, this.#options.clusterName) !== rotation.print) {
      return this.#log('error', 'key.unreadable', `cannot decrypt the new key from ${from} with any key of this node`, {
        from,
        under,
      });
    }
    if (primaryOf(ring).id === rotation.to) {
      const text = `rejected the new key from ${from}: its id ${rotation.to} is the id of the key in use`;
      return this.#log('error', 'key.conflict', text, { from });
    }
    this.#log('info', 'key.added', `key rotation in progress: key ${rotation.to} (${rotation.print}) is now accepted`, {
      to: rotation.to,
      print: rotation.print,
    });
    this.#save(withKey(ring, added, rotation));
  }

  #advance(rotation: Rotation, step: 'primary' | 'remove'): void {
    const ring = this.#saving ?? this.#ring;
    const stage = stageOf(this.#reportOf(ring), rotation);
    if (step === 'primary' && stage === 'added') this.#save(withPrimary(ring, ring.rotation ?? rotation));
    if (step === 'remove' && stage === 'primary') {
      this.#log(
        'info',
        'key.changed',
        `key rotation complete: key ${rotation.to} (${rotation.print}) is now the only cluster key`,
        {
          to: rotation.to,
          print: rotation.print,
        },
      );
      this.#save(withoutOthers(ring, rotation));
    }
  }

  /** Makes the new key primary when a peer is seen encrypting with it, which implies that all participants have it. */
  #follow(keyId: number): void {
    const ring = this.#saving ?? this.#ring;
    const { rotation } = ring;
    if (rotation?.to !== keyId || primaryOf(ring).id === keyId) return;
    if (this.#view !== undefined && this.#view.members.length > 1) return; // an ordered message will advance the rotation
    this.#save(withPrimary(ring, rotation));
  }

  // ---- the local key ring -------------------------------------------------------------------------------------------

  #save(ring: KeyRing): void {
    this.#saving = ring;
    this.#effects.push({ type: 'saveKeys', ring });
  }

  #saved(isOk: boolean, problem: string | undefined): void {
    const ring = this.#saving;
    if (ring === undefined) return;
    if (!isOk) {
      const text = `cannot write the key file: ${problem ?? 'unknown'}; key rotation is paused`;
      return this.#log('error', 'key.notSaved', text, {});
    }
    this.#saving = undefined;
    this.#ring = ring;
    this.#effects.push({ type: 'useKeys', keys: ring.keys });
    this.#answer({ ok: true, value: { to: ring.rotation?.to ?? primaryOf(ring).id } });
    this.#sendReport();
  }

  #reportOf(ring: KeyRing): RingReport {
    return {
      keys: ring.keys.map((key) => ({ id: key.id, print: keyPrint(key, this.#options.clusterName) })),
      primary: primaryOf(ring).id,
      ...(ring.rotation === undefined ? {} : { rotation: ring.rotation }),
    };
  }

  #report(): RingReport {
    const report = this.#reportOf(this.#ring);
    return this.#areArbitersBehind ? { ...report, arbiterBehind: true } : report;
  }

  #sendReport(): void {
    const ring = this.#report();
    const text = JSON.stringify(ring);
    if (this.#view === undefined || this.#lastReport === text) return;
    this.#lastReport = text;
    this.#effects.push({ type: 'send', message: { type: 'ring', ring } });
  }

  // ---- the next step ----------------------------------------------------------------------------------------------

  /** The newest rotation known to any member. On a tie, this node's own wins. */
  get #open(): Rotation | undefined {
    let open = (this.#saving ?? this.#ring).rotation;
    for (const { rotation } of this.#reports.values()) {
      if (rotation !== undefined && (open === undefined || rotation.number > open.number)) open = rotation;
    }
    return open;
  }

  #absent(without: readonly string[]): readonly string[] {
    return this.#nodes.filter((node) => !without.includes(node) && this.#view?.members.includes(node) !== true);
  }

  /** Issues the next step if this node is responsible for that and all nodes have completed the previous one. */
  #proceed(): void {
    const { self } = this.#options;
    const members = this.#view?.members ?? [];
    const rotation = this.#open;
    if (rotation === undefined || !members.every((node) => this.#reports.has(node))) return;
    const stageOfMember = (node: string): Stage => stageOf(this.#reports.get(node) as RingReport, rotation);
    const holders = members.filter((node) => stageOfMember(node) !== 'before');
    if (holders[0] !== self) return;
    const least = Math.min(...members.map((node) => stages.indexOf(stageOfMember(node))));
    const isHeldUp =
      this.#absent(rotation.without).length > 0 ||
      (stages[least] === 'primary' && members.some((node) => this.#reports.get(node)?.arbiterBehind === true));
    if (least === stages.indexOf('done') || (least > 0 && isHeldUp)) return;
    const state = members.map((node) => `${node} ${stageOfMember(node)}`).join(', ');
    if (this.#lastStep === state) return;
    this.#lastStep = state;
    if (least === 0) this.#sendKey(rotation);
    else {
      const stage = stages[least] === 'added' ? 'primary' : 'remove';
      this.#effects.push({ type: 'send', message: { type: 'advance', rotation, stage } });
    }
  }

  #waiting({ without }: Rotation): string {
    const absent = this.#absent(without);
    if (absent.length > 0) return describeAbsent(absent);
    if ([...this.#reports.values()].some(({ arbiterBehind }) => arbiterBehind === true)) {
      return 'an arbiter has only the old key: run "systole-arbiter derive" on a node and install the key that it prints on the arbiter';
    }
    return 'the members are applying the next step';
  }

  #log(
    level: 'info' | 'error',
    event: string,
    text: string,
    fields: Extract<KeyEffect, { type: 'report' }>['fields'],
  ): void {
    this.#effects.push({ type: 'report', level, event, text, fields });
  }
}

const describeAbsent = (absent: readonly string[]): string =>
  `${absent.join(', ')} ${absent.length === 1 ? 'is' : 'are'} offline: start ${absent.length === 1 ? 'it' : 'them'}, or exclude ` +
  `${absent.length === 1 ? 'it' : 'them'} (systole key rotate --without ${absent.join(',')}) and copy the key file ` +
  `there before starting ${absent.length === 1 ? 'it' : 'them'} again`;

const toHex = (bytes: Uint8Array): string => Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join('');

const fromHex = (text: string): Uint8Array =>
  Uint8Array.from({ length: text.length / 2 }, (_, index) => Number.parseInt(text.slice(2 * index, 2 * index + 2), 16));
