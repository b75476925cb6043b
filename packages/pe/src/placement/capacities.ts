/**
 * A node's free capacity by utilization attribute. Nodes are compared for every resource, so the attributes are also
 * indexed by number.
 */

const AMOUNT_MAX = 0x7fff_ffff;
const AMOUNT_MIN = -0x8000_0000;

export const addAmounts = (a: number, b: number): number => Math.max(AMOUNT_MIN, Math.min(AMOUNT_MAX, a + b));

export class Capacities {
  /** The node's configured attributes, followed by those that only its resources use. */
  readonly byName = new Map<string, number>();
  readonly #byNumber: number[] = [];
  readonly #numbers: Map<string, number>;

  /** `numbers` maps attribute names to indexes. It is shared by all nodes and grows as new names appear. */
  constructor(amounts: ReadonlyMap<string, number>, numbers: Map<string, number>) {
    this.#numbers = numbers;
    for (const [name, amount] of amounts) this.#set(name, amount);
  }

  add(name: string, amount: number): void {
    this.#set(name, addAmounts(this.byName.get(name) ?? 0, amount));
  }

  /** The number of attributes in which `other` has more free capacity, minus the number in which this node has more. */
  compare(other: Capacities): number {
    let result = 0;
    for (let kind = 0; kind < this.#numbers.size; kind += 1) {
      result += Math.sign((other.#byNumber[kind] ?? 0) - (this.#byNumber[kind] ?? 0));
    }
    return result;
  }

  #set(name: string, amount: number): void {
    const kind = this.#numbers.get(name) ?? this.#numbers.size;
    this.#numbers.set(name, kind);
    this.byName.set(name, amount);
    this.#byNumber[kind] = amount;
  }
}
