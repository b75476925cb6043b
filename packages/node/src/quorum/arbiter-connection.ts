/**
 * A member's connection to its arbiters, without I/O. Reports the engine's view in encrypted datagrams, decrypts the
 * replies, and turns them into the verdict that the engine counts.
 *
 * During a key rotation each report is sent under every key, so the arbiter's vote is not lost whichever key it has. An
 * arbiter replies with the first key in its own key file. Until that is the new key, the arbiter counts as behind and
 * the cluster keeps the old key.
 */
import { type Instant, instant, type NodeId, type Random } from '@systole/kernel';
import {
  ArbiterChannel,
  arbiterId,
  arbiterKey,
  type ClusterKey,
  type EngineInput,
  type EngineStatus,
  type Seal,
} from '@systole/messaging';
import {
  ArbiterClient,
  type ArbiterClientInput,
  type DeviceOptions,
  decodeVerdict,
  encodeReport,
  viewKey,
} from '@systole/quorum';
import { deviceView } from './device-view.ts';

export interface ArbiterConnectionOptions {
  readonly cluster: string;
  readonly self: NodeId;
  /** The cluster keys, from which the arbiters' keys are derived. */
  readonly keys: readonly ClusterKey[];
  /** The number of arbiters. A majority of them must grant the vote. */
  readonly arbiters: number;
  readonly device: DeviceOptions;
  readonly incarnation: number;
  readonly seal: Seal;
  readonly random: Random;
}

export type ArbiterConnectionEffect =
  | { readonly type: 'datagram'; readonly arbiter: number; readonly datagram: Uint8Array }
  /** An input for the engine. */
  | Extract<EngineInput, { type: 'deviceVerdict' }>;

export class ArbiterConnection {
  readonly #client: ArbiterClient;
  readonly #options: ArbiterConnectionOptions;
  #keys: readonly ClusterKey[] = [];
  /** One channel per key id, with the primary key first. */
  #boxes: ReadonlyMap<number, ArbiterChannel> = new Map();
  /** The id of the key in each arbiter's last reply. */
  readonly #answeredUnder = new Map<number, number>();
  /** The problem in each arbiter's last reply. */
  readonly problems = new Map<number, string | undefined>();
  #viewKey = '';
  /** The view that has acknowledged, or is about to acknowledge, changes that no other node has. */
  #alone = '';
  /**
   * Suppresses reports while another machine has this node's name and vote, or might have, because no view of this run
   * has been active yet. Otherwise a newly started arbiter could hear a cloned machine first and then ignore the
   * original.
   */
  #isSilent = true;
  #hasBeenActive = false;

  constructor(options: ArbiterConnectionOptions) {
    const { self, keys, arbiters, device } = options;
    this.#options = options;
    this.#client = new ArbiterClient({ self, arbiters, device });
    this.useKeys(keys);
  }

  /** Switches to a new set of cluster keys. */
  useKeys(keys: readonly ClusterKey[]): void {
    const ordered = [...keys.filter(({ primary }) => primary), ...keys.filter(({ primary }) => !primary)];
    // Compare the key bytes too: a restarted rotation uses a different key with the same id.
    const known = ({ id, key }: ClusterKey): ArbiterChannel | undefined =>
      this.#keys.some((one) => one.id === id && one.key.every((byte, at) => byte === key[at]))
        ? this.#boxes.get(id)
        : undefined;
    this.#boxes = new Map(ordered.map((key) => [key.id, known(key) ?? this.#newBox(key)]));
    this.#keys = keys;
  }

  #newBox(key: ClusterKey): ArbiterChannel {
    const { cluster, self, incarnation, seal, random } = this.#options;
    const derived = { ...arbiterKey(key, cluster), primary: true };
    return new ArbiterChannel({ clusterName: cluster, self, keys: [derived], incarnation, seal, random });
  }

  /** Whether any arbiter replies with a key other than the cluster's primary key. */
  get areBehind(): boolean {
    const [primary] = this.#boxes.keys();
    return [...this.#answeredUnder.values()].some((id) => id !== primary);
  }

  /** Call whenever the engine's view, activity or voter set may have changed. Returns undefined if nothing has. */
  update(status: EngineStatus, now: Instant): readonly ArbiterConnectionEffect[] | undefined {
    const { node, mode, memory, learners = [], awaitsNote, isNameTaken = false, isSuperseded = false } = status;
    const reported = mode === 'left' || learners.includes(node) ? asBystander(status) : status;
    const { view, active } = reported;
    const { members, lineage, storedOn } = deviceView(reported);
    this.#hasBeenActive ||= status.active;
    this.#isSilent = isNameTaken || isSuperseded || !this.#hasBeenActive;
    const present = viewKey(view.tag);
    // Once a view has acknowledged something alone, the arbiter must remember that for as long as the view lasts.
    if (awaitsNote) this.#alone = present;
    const acknowledgesAlone = this.#alone === present;
    const goesOnWithout = memory.goesOnWithout === true;
    const key = `${present}/${active}/${members.join()}/${memory.base.generation}.${memory.base.revision}/${memory.lineage}/${storedOn.join()}/${acknowledgesAlone}/${goesOnWithout}`;
    if (key === this.#viewKey) return undefined;
    this.#viewKey = key;
    return this.#step(
      {
        type: 'view',
        view: view.tag,
        members,
        active,
        base: memory.base,
        lineage,
        storedOn,
        acknowledgesAlone,
        goesOnWithout,
      },
      now,
    );
  }

  /** Handles a datagram from an arbiter. Datagrams that fail authentication are ignored. */
  received(arbiter: number, datagram: Uint8Array, now: Instant): readonly ArbiterConnectionEffect[] {
    for (const [keyId, box] of this.#boxes) {
      const opened = box.open(datagram);
      const verdict = opened.ok && opened.from === arbiterId ? decodeVerdict(opened.body) : undefined;
      if (verdict === undefined) continue;
      this.#answeredUnder.set(arbiter, keyId);
      this.problems.set(arbiter, verdict.problem);
      return this.#step({ type: 'verdict', arbiter, verdict }, now);
    }
    return [];
  }

  /** Reports whether all heuristics commands have succeeded. */
  heuristics(result: 'pass' | 'fail', now: Instant): readonly ArbiterConnectionEffect[] {
    return this.#step({ type: 'heuristics', result }, now);
  }

  tick(now: Instant): readonly ArbiterConnectionEffect[] {
    return this.#step({ type: 'tick' }, now);
  }

  /** When the next `tick` is due. Undefined before the first view. */
  wakeAt(): Instant | undefined {
    const at = this.#client.wakeAt();
    return at === undefined ? undefined : instant(at);
  }

  #step(input: ArbiterClientInput, now: Instant): readonly ArbiterConnectionEffect[] {
    return this.#client.step(input, now).flatMap((effect): ArbiterConnectionEffect[] => {
      if (effect.type === 'report') {
        if (this.#isSilent) return [];
        const body = encodeReport(effect.report);
        return [...this.#boxes.values()].map((box) => ({
          type: 'datagram',
          arbiter: effect.arbiter,
          datagram: box.seal(body),
        }));
      }
      const { reason: _reason, ...verdict } = effect;
      return [{ ...verdict, leaseUntil: instant(verdict.leaseUntil) }];
    });
  }
}

/**
 * A learner, or a node that has left, reports an inactive view of its own. The arbiter can then give the vote to the other
 * nodes immediately. Otherwise it would wait a second for this node's reports to time out.
 */
function asBystander(status: EngineStatus): EngineStatus {
  const { node, view } = status;
  const tag = { number: view.tag.number, hash: ~view.tag.hash >>> 0 };
  const members = view.members.filter((member) => member.node === node);
  return { ...status, view: { ...view, tag, members }, active: false, learners: [], storedOn: [] };
}
