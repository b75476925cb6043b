/** Compares the availability record with what a client has seen, over a series of faults and changes of the configuration. */
import type { EventRow, Period } from '@systole/api';
import type { ServiceState } from '@systole/pe/services';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { measureServices } from '../../src/history/availability.ts';
import { failoversIn } from '../../src/history/failovers.ts';
import { OutageLedger } from '../../src/history/outage-ledger.ts';

const stepMs = 40_000;

/** `shop`, whose client connects after every step. */
class Shop {
  readonly ledger = new OutageLedger();
  readonly events: (EventRow & { readonly tellers: readonly string[] })[] = [];
  readonly seenByClient: Period[] = [];
  now = stepMs;
  #address = 0;
  #program: ServiceState = 'up';
  #isFailingCheck = false;
  #isRemoved = false;

  constructor() {
    this.#observe();
  }

  get #parts(): readonly string[] {
    return this.#isRemoved ? [] : ['program', `address${this.#address}`];
  }

  get services() {
    const { length } = this.#parts;
    return length === 0 ? [] : [{ name: 'shop', resources: this.#parts, parts: this.#parts, isDown: false }];
  }

  readonly steps = {
    crash: () => this.#fail('monitor', 'down'),
    failToStart: () => this.#fail('start', 'down'),
    startUnhealthy: () => this.#fail('start', 'up'),
    recover: () => {
      [this.#program, this.#isFailingCheck] = ['up', false];
      this.#observe();
    },
    changeAddress: () => {
      this.#address += 1;
      this.#observe();
    },
  };

  remove(): void {
    this.#isRemoved = true;
    this.ledger.observe(this.now, new Map(), []);
  }

  #fail(operation: string, state: ServiceState): void {
    [this.#program, this.#isFailingCheck] = [state, state === 'up'];
    const row = { number: 0, at: this.now, level: 'warn', subsystem: 'crm', text: 'failed', tellers: ['n1'] } as const;
    const failure = { ...row, event: 'resource.failed', fields: { resource: 'program', operation } };
    this.events.push(failure, { ...row, at: this.now + 1, event: 'cluster.settled', fields: {} });
    this.#observe([failure]);
  }

  #observe(events: readonly EventRow[] = []): void {
    const stateOf = (name: string): ServiceState => (name === 'program' ? this.#program : 'up');
    const primitives = new Map(this.#parts.map((name) => [name, { name, state: stateOf(name), servers: ['n1'] }]));
    const check = this.#isFailingCheck && { failingCheck: { cause: 'its check fails' } };
    this.ledger.observe(this.now, primitives, events, {
      services: [{ name: 'shop', parts: this.#parts, needs: [], ...check }],
    });
    if (this.#program !== 'up' || this.#isFailingCheck) {
      const from = this.seenByClient.at(-1)?.to === this.now ? this.seenByClient.pop()?.from : undefined;
      this.seenByClient.push({ from: from ?? this.now, to: this.now + stepMs });
    }
    this.now += stepMs;
  }
}

const step = fc.constantFrom('crash', 'failToStart', 'startUnhealthy', 'recover', 'recover', 'changeAddress');

test('each outage that the client sees is one outage and one incident, also long after the service was removed', async () => {
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 12 }), (steps) => {
      const shop = new Shop();
      for (const name of [...steps, 'recover'] as const) shop.steps[name]();
      const pastAt = (now: number) => {
        const records = [shop.ledger.record];
        const [row] = measureServices(shop.services, { records, events: shop.events, now });
        return { outages: row?.outages, incidents: failoversIn(shop.events, shop.services, now, records).toReversed() };
      };
      const past = pastAt(shop.now);
      expect(past.outages).toMatchObject(shop.seenByClient);
      expect(past.incidents).toMatchObject(
        shop.seenByClient.map(({ from, to }) => ({ from, to, outages: [{ resource: 'shop', ms: to - from }] })),
      );
      shop.remove();
      const later = shop.now + 90 * 86_400_000;
      shop.ledger.compact(later);
      expect(pastAt(later)).toEqual(past);
    }),
  );
});
