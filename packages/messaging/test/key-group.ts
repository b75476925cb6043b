/** Simulates key rotation on several nodes, with total ordering, slow disks and crashes, but without the engine. */
import { type Random, seededRandom } from '@systole/kernel';
import type { ClusterKey } from '../src/wire/seal.ts';
import type { KeyRing } from '../src/keys/key-ring.ts';
import { KeyRotation } from '../src/keys/key-rotation.ts';
import type { KeyAnswer, KeyEffect, KeyInput } from '../src/keys/key-contract.ts';

const clusterName = 'test';
export const firstKey: ClusterKey = { id: 0, key: new Uint8Array(32).fill(7), primary: true };

export interface GroupNode {
  readonly name: string;
  machine: KeyRotation | undefined;
  /** The key file. */
  disk: KeyRing;
  /** The keys that messaging encrypts with and accepts. */
  used: readonly ClusterKey[];
  /** The key ring being written. A newer write replaces it. */
  writing: KeyRing | undefined;
  isDiskFull: boolean;
}

export class Group {
  readonly nodes: readonly GroupNode[];
  readonly random: Random;
  readonly answers: KeyAnswer[] = [];
  readonly reports: { readonly node: string; readonly event: string; readonly text: string }[] = [];
  /** Every message ever ordered, as it would appear on disks and in recordings. */
  readonly sentMessages: string[] = [];
  #order: { readonly from: string; readonly message: unknown }[] = [];
  #view: readonly string[] = [];
  #number = 0;

  constructor(names: readonly string[], seed = 1) {
    this.random = seededRandom(seed);
    this.nodes = names.map((name) => ({
      name,
      machine: undefined,
      disk: { keys: [firstKey] },
      used: [],
      writing: undefined,
      isDiskFull: false,
    }));
    for (const node of this.nodes) this.#boot(node);
    this.changeView();
  }

  node(name: string): GroupNode {
    return this.nodes.find((node) => node.name === name) as GroupNode;
  }

  get view(): readonly string[] {
    return this.#view;
  }

  give(node: GroupNode, input: KeyInput): void {
    this.#carryOut(node, node.machine?.step(input) ?? []);
  }

  rotate(by: string, without: readonly string[] = [], isQuorate = true): void {
    this.give(this.node(by), { type: 'rotate', requestId: 'r', without, isQuorate });
  }

  crash(name: string): void {
    const node = this.node(name);
    // After a power failure during a write, the file is either the old or the new one.
    if (node.writing !== undefined && this.random.integer(2) === 0) node.disk = node.writing;
    node.writing = undefined;
    node.machine = undefined;
    this.changeView();
  }

  start(name: string): void {
    if (this.node(name).machine === undefined) this.#boot(this.node(name));
    this.changeView();
  }

  /** Delivers the next message or completes a write. Returns false if there is nothing to do. */
  step(): boolean {
    const writers = this.nodes.filter(({ writing }) => writing !== undefined);
    if (writers.length > 0 && (this.#order.length === 0 || this.random.integer(2) === 0)) {
      const node = writers[this.random.integer(writers.length)] as GroupNode;
      this.#written(node);
      return !node.isDiskFull || this.#order.length > 0;
    }
    const next = this.#order.shift();
    if (next === undefined) return false;
    for (const name of this.#view) this.give(this.node(name), { type: 'delivered', ...next });
    return true;
  }

  settle(): void {
    for (let steps = 0; this.step(); steps++) if (steps > 2000) throw new Error('the rotation never finishes');
  }

  /** Forms a view of the running nodes that can decrypt each other. Undelivered messages are lost with the old view. */
  changeView(): void {
    const up = this.nodes.filter(({ machine }) => machine !== undefined);
    this.#order = [];
    for (const node of up) this.give(node, { type: 'viewEnded' });
    const members: GroupNode[] = [];
    for (const node of up) {
      if (members.every((member) => hears(node, member) && hears(member, node))) members.push(node);
    }
    this.#view = members.map(({ name }) => name);
    this.#number += 1;
    for (const name of this.#view)
      this.give(this.node(name), { type: 'view', number: this.#number, members: this.#view });
  }

  /**
   * Checks that no member encrypts with a key that another cannot decrypt. The exception is an excluded node that
   * returned without the new key file: it may be a member until the last write completes.
   */
  checkKeys(): void {
    for (const a of this.#view)
      for (const b of this.#view) {
        const isLeftOut = this.node(a).disk.rotation?.without.includes(b) === true;
        if (!isLeftOut && !hears(this.node(b), this.node(a))) throw new Error(`${b} cannot decrypt what ${a} encrypts`);
      }
  }

  #boot(node: GroupNode): void {
    node.used = node.disk.keys;
    node.machine = new KeyRotation({
      self: node.name,
      clusterName,
      ring: node.disk,
      nodes: this.nodes.map(({ name }) => name),
      random: this.random,
    });
  }

  #written(node: GroupNode): void {
    if (node.isDiskFull) return this.give(node, { type: 'saved', isOk: false, problem: 'ENOSPC' });
    node.disk = node.writing as KeyRing;
    node.writing = undefined;
    this.give(node, { type: 'saved', isOk: true });
  }

  #carryOut(node: GroupNode, effects: readonly KeyEffect[]): void {
    for (const effect of effects) {
      if (effect.type === 'send') {
        this.sentMessages.push(JSON.stringify(effect.message));
        this.#order.push({ from: node.name, message: JSON.parse(JSON.stringify(effect.message)) });
      } else if (effect.type === 'saveKeys') node.writing = effect.ring;
      else if (effect.type === 'useKeys') node.used = effect.keys;
      else if (effect.type === 'answer') this.answers.push(effect.answer);
      else this.reports.push({ node: node.name, event: effect.event, text: effect.text });
    }
    this.checkKeys();
  }
}

/** Whether `a` can decrypt what `b` encrypts. */
export function hears(a: GroupNode | undefined, b: GroupNode | undefined): boolean {
  const sealing = b?.used.find(({ primary }) => primary);
  return (
    a?.used.some(({ id, key }) => id === sealing?.id && sealing.key.every((byte, index) => byte === key[index])) ===
    true
  );
}
