/** No file removes a service without `--prune`, whichever command loads it. `restore.test.ts` and `stack-file.test.ts` have the others. */
import { routes } from '@systole/api';
import { emptyCib, exportCib } from '@systole/cib';
import { expect, test } from 'vitest';
import { configured } from '../../packages/cli/test/support.ts';
import { OperatedCluster } from './operated-cluster.ts';

const [web, wiki] = ['web', 'wiki'].map((id) => `primitive ${id} ocf:heartbeat:Dummy\n`) as [string, string];
const settings = 'property fencing-enabled=false\n';
const asXml = (text: string): string => exportCib({ ...emptyCib, configuration: configured(text) });

type Load = (cluster: OperatedCluster, text: string, prunes: boolean) => Promise<string | undefined>;

const shell =
  (command: string, convert = (text: string): string => text): Load =>
  (cluster, text, prunes) =>
    cluster.shell(`--force ${command} -${prunes ? ' --prune' : ''}`, convert(text));

const api: Load = async (cluster, text, prunes) => {
  const configuration = { ...configured(text), nodes: cluster.nodes.node('n1').cib.configuration.nodes };
  const path = `${routes.replaceConfiguration.path}?override=force&prune=${prunes}`;
  return (await cluster.post(path, { configuration })).error?.message;
};

test.for<readonly [string, Load]>([
  ['apply', shell('apply')],
  ['configure apply', shell('configure apply')],
  ['load replace', shell('configure load replace')],
  ['load push', shell('configure load push')],
  ['load xml replace', shell('configure load xml replace', asXml)],
  ['cib import', shell('cib import', asXml)],
  ['the API', api],
])('%s adds a service freely, and removes one only with --prune', async ([, load]) => {
  const cluster = new OperatedCluster();
  expect(await load(cluster, settings + web + wiki, false)).toBeUndefined();
  expect(await load(cluster, settings + web, false)).toMatch(/the file omits wiki; nothing was changed.*prune/);
  expect(cluster.configuration).toContain('primitive wiki');
  expect(await load(cluster, settings + web, true)).toBeUndefined();
  expect(cluster.configuration).not.toContain('primitive wiki');
});
