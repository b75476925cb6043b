/** `service verify` against a cluster whose agent answers the request immediately. */
import type { AttributesRequest } from '@systole/api';
import { settled } from '@systole/diagnostics/decision/stranded-services';
import { withAttributeUpdate } from '@systole/language/edits/operation';
import { expect, test } from 'vitest';
import { cluster, factsOf, fence, present, volume } from '../../../../status/test/resilience-support.ts';
import { verify } from '../../../src/commands/service/volume-verify.ts';
import type { Context } from '../../../src/shell/context.ts';
import { quietTerminal } from '../../support.ts';

const attribute = 'volume-verify-wiki-volume';

async function run(answer: string | null, isDryRun = false, args: readonly string[] = []) {
  let cib = cluster([fence, 'primitive wiki systemd:wiki', ...volume]);
  cib = withAttributeUpdate(cib, { node: 'n1', values: { 'master-wiki-volume': '10', [attribute]: 'finished 64' } });
  cib = settled(withAttributeUpdate(cib, { node: 'n2', values: { 'master-wiki-volume': '5' } }), present);
  for (const node of ['n1', 'n2'])
    cib = withAttributeUpdate(cib, { node, values: { 'volume-kept-wiki-volume': '4 kept /srv/wiki.db' } });
  const [requests, answers]: [AttributesRequest[], object[]] = [[], []];
  const client = {
    cib: () => Promise.resolve(cib),
    status: () => Promise.resolve(factsOf(cib).report),
    setAttributes: (request: AttributesRequest) => {
      requests.push(request);
      cib = withAttributeUpdate(cib, { node: request.node, values: { [attribute]: answer } });
      return Promise.resolve();
    },
  };
  const context = {
    client,
    options: { isDryRun },
    terminal: quietTerminal,
    answer: (facts: object) => answers.push(facts),
  };
  await verify(context as unknown as Context, ['wiki', ...args]);
  return { requests, answers };
}

test.for([0, 8])('asks the primary, and reports its new result of %i KiB', async (kib) => {
  expect(await run(`finished ${kib}`)).toEqual({
    requests: [{ node: 'n1', values: { [attribute]: 'requested' } }],
    answers: [{ service: 'wiki', primary: 'n1', standby: 'n2', repairedBytes: kib * 1024 }],
  });
});

test.for([
  ['failed the replication was interrupted', /not been compared: the replication was interrupted/],
  [
    'differs 4',
    /differ in 4 KiB, in \/srv\/wiki.db.*systole-wiki.differences.*Nothing has been overwritten.*--source NODE/,
  ],
  [null, /the volume has stopped on n1/],
] as const)('fails without a result: %s', async ([answer, message]) => {
  await expect(run(answer)).rejects.toThrow(message);
});

test('a dry run requests nothing', async () => {
  expect((await run(null, true)).requests).toEqual([]);
});

test('only the primary can be the source of a repair', async () => {
  const { requests } = await run('finished 4', false, ['--source', 'n1']);
  expect(requests).toEqual([{ node: 'n1', values: { [attribute]: 'repair' } }]);
  await expect(run('finished 4', false, ['--source', 'n2'])).rejects.toThrow('service move wiki n2');
});
