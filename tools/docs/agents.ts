/** The reference of the included agents, from the metadata that they print. */
import { execFileSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { parseDescription } from '@systole/ra';
import { root } from '../../test/support/repository.ts';
import { blocks, code, plain, type Sections, sentence, table } from './markdown.ts';

export function agentSections(): Sections {
  const resourceAgents = readdirSync(join(root, 'packages/ra/agents'), { withFileTypes: true })
    .filter((entry) => entry.isDirectory())
    .map(({ name }) => name)
    .toSorted()
    .map((name) => describe(`ocf:systole:${name}`, `packages/ra/agents/${name}/${name}`, ['meta-data']));
  const fenceAgents = readdirSync(join(root, 'packages/stonith/agents'))
    .filter((name) => name.startsWith('fence_'))
    .toSorted()
    .map((name) => describe(`stonith:${name}`, `packages/stonith/agents/${name}`, ['-o', 'metadata']));
  return { agents: blocks(...resourceAgents, ...fenceAgents) };
}

function describe(agent: string, path: string, args: readonly string[]): string {
  const env = { PATH: process.env['PATH'], OCF_ROOT: '/usr/lib/ocf' };
  const parsed = parseDescription(execFileSync(join(root, path), args, { encoding: 'utf8', env }));
  if (!parsed.ok) throw new Error(`${path}: ${parsed.error}`);
  const { shortDescription, longDescription, parameters } = parsed.value;
  // The cluster sets the action and target of a fence agent.
  const configurable = parameters.filter(
    ({ name }) => !(agent.startsWith('stonith:') && ['action', 'plug'].includes(name)),
  );
  const rows = configurable.map((parameter) => [
    code(parameter.name),
    parameter.options.length === 0 ? parameter.type : parameter.options.map(code).join(', '),
    parameter.isRequired ? 'Required' : parameter.default ? code(parameter.default) : 'None',
    sentence(plain(parameter.longDescription || parameter.shortDescription)),
  ]);
  return blocks(
    `## ${agent}`,
    sentence(plain(longDescription || shortDescription).replaceAll(/^[ \t]+/gmu, '')),
    rows.length === 0 ? '' : table(['Parameter', 'Values', 'Default', 'Description'], rows),
  );
}
