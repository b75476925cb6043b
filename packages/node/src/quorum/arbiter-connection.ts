/**
 * A member's connection to its arbiters, without sockets and clocks: reports in sealed datagrams what the engine sees, opens the
 * answers, and makes of them the verdict that the engine counts.
 *
 * While the cluster changes its key each report goes under every key of the ring, so no vote is lost whichever the arbiter
 * knows. Its answers are under the first key of its own file: until that is the new one, the arbiter is behind, and the
 * cluster keeps the old key.
 */
import { type Instant, instant, type NodeId, type Random } from '@systole/kernel';
import {
  ArbiterChannel,
  arbiterId,
  arbiterKey,
  type ClusterKey,
  type EngineInput,
  type EngineStatus,
  lineageOf,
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

export interface ArbiterConnectionOptions {
  readonly cluster: string;
  readonly self: NodeId;
  /** The cluster's keys; what the arbiters hold is derived here. */
  readonly keys: readonly ClusterKey[];
  /** How many there are; a majority of them must grant. */
  readonly arbiters: number;
  readonly device: DeviceOptions;
  readonly incarnation: number;
  readonly seal: Seal;
  readonly random: Random;
}

export type ArbiterConnectionEffect =
  | { readonly type: 'datagram'; readonly arbiter: number; readonly datagram: Uint8Array }
  /** For the engine. */
  | Extract<EngineInput, { type: 'deviceVerdict' }>;

export class ArbiterConnection {
  readonly #client: ArbiterClient;
  readonly #options: ArbiterConnectionOptions;
  #keys: readonly ClusterKey[] = [];
  /** By the id of the key; first the one that the cluster seals with. */
  #boxes: ReadonlyMap<number, ArbiterChannel> = new Map();
  /** Id of the key under which each arbiter answered last. */
  readonly #answeredUnder = new Map<number, number>();
  #viewKey = '';
  /** The view that has acknowledged, or is about to, what no other node has. */
  #alone = '';
  /**
   * Another machine has this node's name, and its vote; or has perhaps: none of the views of this run has been active. A copy of a
   * machine would be heard first by an arbiter that has just started, and the machine itself never again.
   */
  #isSilent = true;
  #hasBeenActive = false;

  constructor(options: ArbiterConnectionOptions) {
    const { self, keys, arbiters, device } = options;
    this.#options = options;
    this.#client = new ArbiterClient({ self, arbiters, device });
    this.useKeys(keys);
  }

  /** The cluster's keys are others now. */
  useKeys(keys: readonly ClusterKey[]): void {
    const ordered = [...keys.filter(({ primary }) => primary), ...keys.filter(({ primary }) => !primary)];
    // A change of the key that is begun anew brings another key under the same id (simulator, seed 636107).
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

  /** An arbiter answers under another key than the one that the cluster seals with. */
  get areBehind(): boolean {
    const [primary] = this.#boxes.keys();
    return [...this.#answeredUnder.values()].some((id) => id !== primary);
  }

  /** To be told whenever the engine's view, its activity or its base may have changed. Undefined: it has not. */
  look(
    { view, active, memory, storedOn, awaitsNote, isNameTaken = false }: EngineStatus,
    now: Instant,
  ): readonly ArbiterConnectionEffect[] | undefined {
    this.#hasBeenActive ||= active;
    this.#isSilent = isNameTaken || !this.#hasBeenActive;
    const present = viewKey(view.tag);
    // Once something was acknowledged by this view alone, the arbiter remembers that for as long as the view lasts.
    if (awaitsNote) this.#alone = present;
    const acknowledgesAlone = this.#alone === present;
    const goesOnWithout = memory.goesOnWithout === true;
    const key = `${present}/${active}/${memory.base.generation}.${memory.base.revision}/${memory.lineage}/${storedOn.join()}/${acknowledgesAlone}/${goesOnWithout}`;
    if (key === this.#viewKey) return undefined;
    this.#viewKey = key;
    return this.#step(
      {
        type: 'view',
        view: view.tag,
        members: view.members.map(({ node }) => node),
        active,
        base: memory.base,
        lineage: lineageOf(view, memory.lineage),
        storedOn,
        acknowledgesAlone,
        goesOnWithout,
      },
      now,
    );
  }

  /** What came from an arbiter; a datagram that it has not sealed changes nothing. */
  received(arbiter: number, datagram: Uint8Array, now: Instant): readonly ArbiterConnectionEffect[] {
    for (const [keyId, box] of this.#boxes) {
      const opened = box.open(datagram);
      const verdict = opened.ok && opened.from === arbiterId ? decodeVerdict(opened.body) : undefined;
      if (verdict === undefined) continue;
      this.#answeredUnder.set(arbiter, keyId);
      return this.#step({ type: 'verdict', arbiter, verdict }, now);
    }
    return [];
  }

  /** Whether the operator's commands have all succeeded. */
  heuristics(result: 'pass' | 'fail', now: Instant): readonly ArbiterConnectionEffect[] {
    return this.#step({ type: 'heuristics', result }, now);
  }

  tick(now: Instant): readonly ArbiterConnectionEffect[] {
    return this.#step({ type: 'tick' }, now);
  }

  /** When `tick` is due; undefined before the first view. */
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
