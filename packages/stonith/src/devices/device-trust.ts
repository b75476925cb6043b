/**
 * Tracks whether each device really fences its nodes.
 *
 * When a device reports success, the members record a claim that it has ended the target's current boot. The target
 * receives the claim when it is next a member, and compares it with its own boot. A new boot proves the device. The same
 * boot shows that the target was running after the report, so the device is no longer used for it. Neither conclusion
 * depends on a clock or on the order of events on different nodes.
 *
 * A device may also report success before it acts. If its target reboots shortly afterwards for no other known reason,
 * the device is used again, but is not proven.
 */
import { isFenceHost, md5 } from '@systole/cib';
import { byCodeUnit, idMaker, type Instant, sameName, sortedEntries } from '@systole/kernel';
import type { FencerContext } from '../contract/fencer-context.ts';
import { watchdogDevice } from '../contract/message.ts';
import {
  type DeviceRecord,
  deviceRecordStates,
  type FencingAssessment,
  type UnusableDevice,
} from '../contract/records.ts';
import type { Catalog } from './catalog.ts';
import { mustEndBoot } from './device-effect.ts';
import { needsReader, remappedAction } from './device.ts';
import { outletsOf, sharedOutlets } from './outlets.ts';
import { levelsFor } from './topology.ts';

/** How long after a device's success another node's loss may still be due to it: the longest detection time. */
const bystanderMs = 10_000;

/** How long after a device's success the loss of its target may still be its delayed effect. */
const lateEffectMs = 30_000;

/** The facts at the start of a fencing that a claim is based on. */
export interface Snapshot {
  /** Undefined if this node has not met the target in its current boot. */
  readonly boot: string | undefined;
  readonly members: readonly string[];
}

const keyOf = ({ target, device }: Pick<DeviceRecord, 'target' | 'device'>): string =>
  `${target.toLowerCase()} ${device}`;

const supersedes = (a: DeviceRecord, b: DeviceRecord): boolean =>
  (a.serial - b.serial || deviceRecordStates.indexOf(a.state) - deviceRecordStates.indexOf(b.state) || a.at - b.at) > 0;

const distrustReason = ({ device, target }: DeviceRecord): string =>
  `${device} reported that it had fenced ${target}, but ${target} kept running without a reboot`;

export class DeviceTrust {
  readonly #context: FencerContext;
  readonly #catalog: Catalog;
  readonly #makeId: (prefix: string) => string;
  readonly #records = new Map<string, DeviceRecord>();
  /** The boot in which each node was last a member. */
  readonly #boots = new Map<string, string>();
  /** When this node made its own claims, by key. */
  readonly #claimedAt = new Map<string, Instant>();
  /** The keys of this node's claims during which no other node was lost. */
  readonly #undisputed = new Set<string>();
  /** For distrusted devices whose target was lost soon after the claim: how many milliseconds after it, by key. */
  readonly #lostAfterMs = new Map<string, number>();
  #unusable: readonly UnusableDevice[] | undefined;

  constructor(context: FencerContext, catalog: Catalog) {
    this.#context = context;
    this.#catalog = catalog;
    this.#makeId = idMaker(context.options.random);
  }

  /** All records, newest first. */
  all(): readonly DeviceRecord[] {
    return [...this.#records.values()].toSorted((a, b) => b.at - a.at || byCodeUnit(keyOf(a), keyOf(b)));
  }

  /** Must be called when the devices, their metadata, the levels or the nodes change. */
  configurationChanged(): void {
    this.#unusable = undefined;
  }

  unusable(): readonly UnusableDevice[] {
    return (this.#unusable ??= [...this.#sharedOutlets(), ...this.#distrusted()]);
  }

  unusableFor(target: string): readonly UnusableDevice[] {
    return this.unusable().filter((one) => sameName(one.target, target));
  }

  #sharedOutlets(): readonly UnusableDevice[] {
    const { levels, nodes } = this.#context;
    const devices = this.#catalog.all().map(({ config }) => config);
    const shared = sharedOutlets(devices, levels, nodes, (config) => this.#catalog.description({ config }));
    const all = shared
      .filter(({ isMistake }) => isMistake)
      .flatMap(({ users, text: reason, fix }) =>
        users.map(
          ({ node, device }) => ({ kind: 'sharedOutlet', target: node, device: device.id, reason, fix }) as const,
        ),
      );
    return [...Map.groupBy(all, keyOf).values()].flatMap((same) => same.slice(0, 1));
  }

  #distrusted(): readonly UnusableDevice[] {
    return this.all()
      .filter((one) => one.state === 'distrusted' && one.outletDigest === this.#describe(one)?.outletDigest)
      .map((record) => {
        const { target, device, at: since } = record;
        return { kind: 'distrusted', target, device, since, reason: distrustReason(record) };
      });
  }

  proofs(): FencingAssessment['proofs'] {
    const valid = this.all().flatMap((record) => {
      const { target, device, provenAt: at, digest } = record;
      const isUsable = !this.unusableFor(target).some((one) => one.device === device);
      return at !== undefined && isUsable && digest === this.#describe(record)?.digest ? [{ target, device, at }] : [];
    });
    return [...Map.groupBy(valid, ({ target }) => target)].map(([target, proofs]) => {
      const { at } = proofs.reduce((newest, one) => (one.at > newest.at ? one : newest));
      return { target, at, devices: proofs.filter((one) => one.at === at).map(({ device }) => device) };
    });
  }

  /** What a record says about the device's current configuration. Undefined if it is not configured. */
  #describe({
    device: id,
    target,
  }: Pick<DeviceRecord, 'device' | 'target'>): Pick<DeviceRecord, 'cutsPower' | 'digest' | 'outletDigest'> | undefined {
    const device = this.#catalog.get(id);
    if (device === undefined) {
      const isWatchdog = id === watchdogDevice && this.#context.fencer.watchdogTimeoutMs > 0;
      // Stored records with an empty digest did not test the device.
      return isWatchdog ? { cutsPower: false, digest: 'device', outletDigest: '' } : undefined;
    }
    const { config, located } = device;
    const actions = [remappedAction(config, 'reboot'), remappedAction(config, 'off'), config.parameters['method']];
    return {
      cutsPower: located !== undefined && mustEndBoot(config, this.#catalog.description(device)),
      digest: md5(JSON.stringify([config.agent.type, sortedEntries(new Map(Object.entries(config.parameters)))])),
      // Without metadata, so that it is the same on nodes that lack the agent.
      outletDigest: md5(JSON.stringify([outletsOf(config, undefined, target), actions])),
    };
  }

  noteBoot(node: string, boot: string | undefined): void {
    if (boot === undefined) return;
    this.#boots.set(node.toLowerCase(), boot);
    for (const [key, lateMs] of this.#lostAfterMs) {
      const record = this.#records.get(key);
      if (record === undefined || !sameName(record.target, node)) continue;
      this.#lostAfterMs.delete(key);
      if (boot !== record.boot) this.#acceptLateEffect(record, lateMs);
    }
  }

  #acceptLateEffect({ target, device, at }: DeviceRecord, lateMs: number): void {
    const wasFencedOtherwise = this.#context.history
      .list()
      .some(
        ({ target: node, state, devices, endedAt = at }) =>
          sameName(node, target) && state === 'ok' && endedAt >= at && !devices.includes(device),
      );
    if (wasFencedOtherwise || !this.reinstate(target, device)) return;
    const seconds = Math.ceil(lateMs / 1000);
    const text = `${device} is used for ${target} again: it apparently reset the node up to ${seconds} s after reporting success. Resources can run twice during that time, so increase the agent's power_wait by ${seconds}`;
    this.#context.emit({ type: 'report', level: 'warn', event: 'fencing.late', text, fields: { target, device } });
  }

  snapshot(target: string): Snapshot {
    const { self, members, options } = this.#context;
    return { boot: sameName(target, self) ? options.boot : this.#boots.get(target.toLowerCase()), members };
  }

  /** Records that the devices reported success. `isAccepted` is false if the target kept responding. */
  claim(target: string, devices: readonly string[], before: Snapshot, how: { readonly isAccepted: boolean }): void {
    const { boot, members } = before;
    if (boot === undefined) return;
    const hasLostOther = members.some((name) => !sameName(name, target) && !this.#context.isMember(name));
    const wasLost = !members.some((name) => sameName(name, target));
    const at = this.#context.options.wallClock();
    const claims = devices.flatMap((device): readonly DeviceRecord[] => {
      const facts = this.#describe({ target, device });
      if (facts === undefined) return [];
      const isInDoubt = hasLostOther || (wasLost && this.#reliesOnTarget(device));
      const state = !how.isAccepted ? 'rejected' : isInDoubt ? 'doubted' : 'claimed';
      const key = keyOf({ target, device });
      const { serial = 0, digest, provenAt } = this.#records.get(key) ?? {};
      const proof = provenAt !== undefined && digest === facts.digest ? { provenAt } : {};
      this.#claimedAt.set(key, this.#context.now);
      if (hasLostOther) this.#undisputed.delete(key);
      else this.#undisputed.add(key);
      return [{ target, device, serial: serial + 1, state, boot, at, ...facts, ...proof }];
    });
    this.#publish(claims);
    this.#judge();
  }

  /** A watchdog or a disk succeeds after a wait, even if its target has only lost power, so the next boot proves nothing. */
  #reliesOnTarget(device: string): boolean {
    const config = this.#catalog.get(device)?.config;
    return config === undefined ? device === watchdogDevice : needsReader(config);
  }

  membersChanged(joined: readonly string[], left: readonly string[]): void {
    for (const name of joined) this.#boots.delete(name.toLowerCase());
    if (left.length > 0) this.#noteLoss(left);
    const doubted = [...this.#records].filter(
      ([key, { state, target }]) =>
        state === 'claimed' &&
        this.#context.now - (this.#claimedAt.get(key) ?? Number.NEGATIVE_INFINITY) < bystanderMs &&
        left.some((name) => !sameName(name, target)),
    );
    this.#publish(doubted.map(([, record]) => ({ ...record, state: 'doubted' })));
  }

  #noteLoss(left: readonly string[]): void {
    for (const [key, { target, state }] of this.#records) {
      const sinceMs = this.#context.now - (this.#claimedAt.get(key) ?? Number.NEGATIVE_INFINITY);
      if (left.some((name) => !sameName(name, target))) this.#undisputed.delete(key);
      if (state === 'distrusted' && this.#undisputed.has(key) && sinceMs < lateEffectMs)
        this.#lostAfterMs.set(key, sinceMs);
    }
  }

  merge(records: readonly DeviceRecord[]): void {
    for (const record of records) this.#put(record);
    this.#judge();
  }

  /** Discards the proofs and open claims about a node, which say nothing about the next machine of that name. */
  machineRetired(target: string): void {
    const records = this.all().filter((one) => sameName(one.target, target) && one.state !== 'distrusted');
    this.#publish(
      records.map(({ provenAt: _void, ...record }) => ({
        ...record,
        serial: record.serial + 1,
        state: 'inconclusive',
      })),
    );
  }

  /** Ends the distrust of a device for a node. Returns false if there was none. */
  reinstate(target: string, device: string): boolean {
    const record = this.#records.get(keyOf({ target, device }));
    if (record?.state !== 'distrusted') return false;
    this.#publish([{ ...record, serial: record.serial + 1, state: 'inconclusive' }]);
    return true;
  }

  /** Decides the claims about this node. */
  #judge(): void {
    const { self, options } = this.#context;
    if (options.boot === undefined) return;
    const claims = this.all().filter(
      ({ target, state }) => sameName(target, self) && ['claimed', 'doubted', 'rejected'].includes(state),
    );
    const disproved = claims.filter(({ boot, cutsPower: isPower }) => boot === options.boot && isPower);
    this.#publish(
      claims.map((claim): DeviceRecord => {
        const { provenAt: _void, ...unproven } = claim;
        if (disproved.includes(claim)) return { ...unproven, state: 'distrusted' };
        // A node that is asked to reset itself does so without its watchdog, except in a test.
        const hasActed = claim.device !== watchdogDevice || options.hasPassedWatchdogTest === true;
        const isProof = claim.boot !== options.boot && claim.state === 'claimed' && hasActed;
        return isProof ? { ...claim, state: 'proven', provenAt: claim.at } : { ...claim, state: 'inconclusive' };
      }),
    );
    // After a rejected report, the operation itself continues with the next device.
    const believed = disproved.filter(({ state }) => state !== 'rejected');
    if (disproved.length > 0) this.#announceFailure(disproved);
    if (believed.length > 0 && this.#hasAnotherWay(self)) this.#context.emit({ type: 'fenceSelf' });
  }

  /** Adds a failed fencing to the history, which also sends an alert. */
  #announceFailure(claims: readonly DeviceRecord[]): void {
    const { self, options } = this.#context;
    const now = options.wallClock();
    this.#context.announce({
      id: this.#makeId('fence'),
      target: self,
      action: 'off',
      state: 'failed',
      outcome: 'failed',
      devices: claims.map(({ device }) => device),
      originator: self,
      client: 'systole',
      startedAt: now,
      endedAt: now,
      reason: `${claims.map(distrustReason).join('; ')}, so it may control another machine and is no longer used for ${self}`,
    });
  }

  #hasAnotherWay(target: string): boolean {
    const { levels, nodes, fencer } = this.#context;
    if (fencer.watchdogTimeoutMs > 0 && this.#context.watchdogDoubt(target) === undefined) return true;
    const usable = this.#catalog
      .all()
      .map(({ config }) => config)
      .filter(
        ({ id, parameters }) =>
          isFenceHost(parameters, target) && !this.unusableFor(target).some(({ device }) => device === id),
      )
      .map(({ id }) => id);
    const own = levelsFor(target, levels, nodes);
    return own.length === 0 ? usable.length > 0 : own.some((level) => level.every((id) => usable.includes(id)));
  }

  #publish(records: readonly DeviceRecord[]): void {
    const devices = records.filter((record) => this.#put(record));
    if (devices.length > 0) this.#context.sendRecords(undefined, { devices });
  }

  /** Stores a record unless a later one is known. Returns whether it did. */
  #put(record: DeviceRecord): boolean {
    const known = this.#records.get(keyOf(record));
    if (known !== undefined && !supersedes(record, known)) return false;
    this.#records.set(keyOf(record), record);
    this.#unusable = undefined;
    this.#context.hasUnsavedRecords = true;
    // A record that was not known before comes from a disk or from a peer's full list, and is not reported again.
    if (known === undefined) return true;
    const { target, device, state } = record;
    const fields = { target, device };
    if (state === 'distrusted') {
      const text = `${distrustReason(record)}: ${device} is no longer used for ${target}`;
      this.#context.emit({ type: 'report', level: 'error', event: 'fencing.distrusted', text, fields });
    } else if (state === 'proven') {
      const text = `${target} has returned with a new boot after it was fenced by ${device}`;
      this.#context.emit({ type: 'report', level: 'info', event: 'fencing.proven', text, fields });
    }
    return true;
  }
}
