/**
 * The status and the health checks for load balancers are computed from a part of the CIB. The result must equal that
 * from the whole CIB.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { importCib } from '@systole/cib';
import { expect, test } from 'vitest';
import { resourceIds } from '../../packages/status/src/configured-resources.ts';
import { withoutEmptyProbes } from '../../packages/status/src/empty-probes.ts';
import { onlyWith } from '../../packages/status/src/one-resource.ts';
import { placeOf, readWantedRole } from '../../packages/status/src/place.ts';
import { readCib } from '../../packages/status/src/status-report.ts';
import { skipIf } from '../support/needs.ts';
import { shared, sharedMissing } from '../support/repository.ts';

const suite = join(shared, 'scheduler-suite');
const missing = sharedMissing('scheduler-suite/cases.json');
/** Only every sixth case is used, because each reads the CIB once per resource. */
const everyCase = 6;

function* clusterStates(every: number) {
  const { cases } = JSON.parse(readFileSync(join(suite, 'cases.json'), 'utf8')) as {
    readonly cases: readonly { readonly name: string; readonly at: string }[];
  };
  for (const { name: file, at } of cases.filter((_, place) => place % every === 0)) {
    const imported = importCib(readFileSync(join(suite, 'xml', `${file}.xml`), 'utf8'));
    const options = { isQuorate: true, dc: undefined, at: Date.parse(at), timeZone: 'UTC' };
    if (!imported.ok) throw new Error(`${file}: ${imported.error.message}`);
    yield { file, cib: imported.value.cib, options };
  }
}

test('the status is the same without the probes that found nothing', skipIf(missing), () => {
  let compared = 0;
  for (const { file, cib, options } of clusterStates(1)) {
    const [part, whole] = [withoutEmptyProbes(cib), cib].map((one) => ({ ...readCib(one, options), cib: file }));
    expect.soft(part, file).toEqual(whole);
    compared += 1;
  }
  expect(compared).toBe(600);
});

test('a resource is located as from the whole CIB', skipIf(missing), () => {
  let compared = 0;
  const wrong: string[] = [];
  for (const { file, cib, options } of clusterStates(everyCase)) {
    const { nodes, resources: rows } = readCib(cib, options);
    const known = resourceIds(cib.configuration.resources);
    for (const name of known) {
      const part = onlyWith(cib, name);
      if (part === undefined) continue;
      const own = readCib(part, options).resources;
      // Nodes that are about to be fenced are skipped.
      for (const { name: node } of nodes.filter(({ kind, unclean }) => kind === 'member' && unclean !== true)) {
        for (const role of ['started', 'promoted', 'unpromoted']) {
          const wanted = readWantedRole(role);
          if (!wanted.ok) throw new Error(wanted.error);
          const place = (resources: typeof rows) => placeOf({ node, resources }, name, known, wanted.value);
          if (place(own).text !== place(rows).text) wrong.push(`${file}: ${name} ${role}: ${place(own).text}`);
          compared += 1;
        }
      }
    }
  }
  expect(wrong).toEqual([]);
  expect(compared).toBeGreaterThan(1000);
});
