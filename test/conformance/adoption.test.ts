/** A takeover of 600 cluster states: the state that is carried over must be enough to reproduce every decision. */
import { type Cib, importCib } from '@systole/cib';
import { timeFor } from '@systole/pe';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { adoptionOf, asFound } from '../../packages/takeover/src/adoption.ts';
import { actionText } from '../../packages/takeover/src/planned-actions.ts';
import { planOf } from '../../packages/takeover/src/questions.ts';
import { skipIf } from '../support/needs.ts';
import { shared, sharedMissing } from '../support/repository.ts';

const suite = join(shared, 'scheduler-suite');
const missing = sharedMissing('scheduler-suite/cases.json');

/** A pending shutdown or fencing request is not carried over. */
const isLeaving = ({ status }: Cib): boolean =>
  status.nodes
    .flatMap(({ transientAttributes }) => transientAttributes.flatMap((set) => set.pairs))
    .some(({ name, value }) => (name === 'shutdown' && value !== '0') || name === 'terminate');

test('a takeover changes no decision in any cluster state', skipIf(missing), () => {
  const { cases } = JSON.parse(readFileSync(join(suite, 'cases.json'), 'utf8')) as {
    readonly cases: readonly { readonly name: string; readonly at: string }[];
  };
  const changed: string[] = [];
  let compared = 0;
  for (const { name, at } of cases) {
    const read = importCib(readFileSync(join(suite, 'xml', `${name}.xml`), 'utf8'));
    if (!read.ok) throw new Error(`${name}: ${read.error.message}`);
    const { cib } = read.value;
    if (isLeaving(cib)) continue;
    const now = timeFor(cib, Date.parse(at), 0);
    const [before, after] = [cib, asFound(cib, cib.configuration, adoptionOf(cib))].map((one) =>
      planOf(one, { type: 'now' }, now, 'UTC').actions.map(actionText),
    );
    compared += 1;
    if (JSON.stringify(before) !== JSON.stringify(after)) changed.push(name);
  }
  expect(changed).toEqual([]);
  expect(compared).toBeGreaterThan(500);
});
