/** Follows the imports of values from the daemon's entry point, across packages. */
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { read } from '../support/repository.ts';
import { mainThread } from './layers.ts';

interface Import {
  readonly file: string;
  /** Undefined if the whole module is used. */
  readonly names: readonly string[] | undefined;
}

const importPattern =
  /^(?:import|export)\s(?!type\s)(?:\{([^}]*)\}|[^'"{;]*?)\s*(?:from\s+)?'([^']+)';|\bimport\(\s*'([^']+)'\s*\)/gmu;

/** The index of `pe` exports the engine along with much else, so only the names that are imported from it count. */
const engineIndex = 'packages/pe/src/index.ts';

function resolve(from: string, target: string): string | undefined {
  if (target.startsWith('.')) return join(from, '..', target);
  const [, name, path = ''] = /^@systole\/(\w+)(?:\/(.+))?$/u.exec(target) ?? [];
  if (name === undefined) return undefined;
  const { exports } = JSON.parse(read(`packages/${name}/package.json`)) as { exports: Record<string, string> };
  return join('packages', name, exports[path === '' ? '.' : `./${path}`] ?? exports['./*']?.replace('*', path) ?? '');
}

function importsOf(from: string): readonly Import[] {
  return [...read(from).matchAll(importPattern)].flatMap(([, list, target, lazy]) => {
    const file = resolve(from, target ?? lazy ?? '');
    const names = list
      ?.split(',')
      .map((name) => name.trim())
      .filter((name) => name !== '' && !name.startsWith('type '))
      .flatMap((name) => name.split(' as '));
    return file?.endsWith('.ts') === true ? [{ file, names }] : [];
  });
}

/** Each file that the entry point loads, with the chain of imports that leads to it. */
function loadedBy(entry: string): ReadonlyMap<string, readonly string[]> {
  const engineExports = importsOf(engineIndex);
  const filesOf = ({ file, names }: Import): readonly string[] =>
    file === engineIndex && names !== undefined
      ? engineExports.filter((one) => one.names?.some((name) => names.includes(name)) ?? true).map((one) => one.file)
      : [file];
  const chains = new Map([[entry, [entry]]]);
  for (const [file, chain] of chains)
    for (const next of importsOf(file)
      .filter(({ names }) => names?.length !== 0)
      .flatMap(filesOf))
      if (!chains.has(next)) chains.set(next, [...chain, next]);
  return chains;
}

const chainsToEngine = (entry: string): readonly string[] => {
  const chains = loadedBy(entry);
  return mainThread.mustNotLoad.flatMap((file) => chains.get(file)?.join(' → ') ?? []);
};

test("the daemon's main thread cannot run the policy engine", () => {
  expect(chainsToEngine(mainThread.entry), 'Use `Daemon.predict` or the query process instead').toEqual([]);
});

test('the rule detects the policy engine in a program that has it', () => {
  expect(chainsToEngine('packages/daemon/src/offline-command.ts')).toHaveLength(mainThread.mustNotLoad.length);
});
