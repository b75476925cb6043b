/** What a node has left of each kind of capacity. Nodes are compared by it for each resource, so kinds have numbers. */

const AMOUNT_MAX = 0x7fff_ffff;
const AMOUNT_MIN = -0x8000_0000;

export const addAmounts = (a: number, b: number): number => Math.max(AMOUNT_MIN, Math.min(AMOUNT_MAX, a + b));

export class Capacities {
  /** Those that the node has, then those that only resources on it speak of. */
  readonly byName = new Map<string, number>();
  readonly #byNumber: number[] = [];
  readonly #numbers: Map<string, number>;

  /** All nodes that are compared share `numbers`, which gets the kinds as they turn up. */
  constructor(amounts: ReadonlyMap<string, number>, numbers: Map<string, number>) {
    this.#numbers = numbers;
    for (const [name, amount] of amounts) this.#set(name, amount);
  }

  add(name: string, amount: number): void {
    this.#set(name, addAmounts(this.byName.get(name) ?? 0, amount));
  }

  /** In how many kinds `other` has more left, less the kinds in which this has more. */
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
