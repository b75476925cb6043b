import { describe, expect, test } from 'vitest';
import { filesBelow, read } from '../support/repository.ts';
import { directories, layers, mayCalculate, mayTouchNode } from './layers.ts';

interface Import {
  readonly file: string;
  readonly package: string;
  readonly target: string;
}

const importPattern =
  /^\s*(?:import|export)\s[^'"]*?from\s+['"]([^'"]+)['"]|^\s*import\s+['"]([^'"]+)['"]|\b(?:import|require)\(\s*['"]([^'"]+)['"]\s*\)/gmu;

function importsOf(file: string): readonly Import[] {
  const owner = file.split('/')[1] ?? '';
  return [...read(file).matchAll(importPattern)].map((match) => ({
    file,
    package: owner,
    target: match[1] ?? match[2] ?? match[3] ?? '',
  }));
}

const sources = Object.keys(layers).flatMap((name) => filesBelow(`packages/${name}/src`, ['.ts', '.cjs']));
const imports = sources.flatMap(importsOf);

/** The imports of the code that runs in browsers. */
const pageImports = filesBelow('packages/console/page', ['.ts', '.tsx'])
  .filter((file) => !file.endsWith('/build.ts'))
  .flatMap(importsOf);

const packageOf = (target: string): string =>
  target
    .split('/')
    .slice(0, target.startsWith('@') ? 2 : 1)
    .join('/');
const manifest = (name: string): { dependencies?: object } =>
  JSON.parse(read(`packages/${name}/package.json`)) as { dependencies?: object };

/** The file that an import resolves to within its package, or undefined if it names another package. */
const fileOf = ({ file, target }: Import): string | undefined =>
  target.startsWith('.') ? new URL(target, `file:///${file}`).pathname.slice(1) : undefined;

/** Type imports count too, because a reader of one file must also read the other. */
const importedBy = new Map(sources.map((file) => [file, new Set<string>()]));
for (const one of imports) {
  const to = fileOf(one);
  if (to !== undefined) importedBy.get(one.file)?.add(to);
}

function reachableFrom(file: string): ReadonlySet<string> {
  const reached = new Set<string>();
  const open = [file];
  for (let next = open.pop(); next !== undefined; next = open.pop()) {
    for (const to of importedBy.get(next) ?? []) {
      if (reached.has(to)) continue;
      reached.add(to);
      open.push(to);
    }
  }
  return reached;
}

/** A file's directory within its package; `.` for `src` itself. */
const directoryOf = (file: string): string => file.split('/').slice(3, -1).join('/') || '.';

/** An index file re-exports from any directory of its package. */
const isIndex = (file: string): boolean => file.endsWith('/src/index.ts');

/** The layer of a file's directory in the table, or undefined if it is not listed. */
function depthOf(file: string): number | undefined {
  const lines = directories[file.split('/')[1] ?? ''] ?? ['.'];
  const depth = lines.findIndex((line) => line.split(' ').includes(directoryOf(file)));
  return depth === -1 ? undefined : depth;
}

describe('the source', () => {
  test('is in packages that the layer table lists', () => {
    const packages = new Set(filesBelow('packages', ['package.json']).map((path) => path.split('/')[1]));
    expect(packages).toEqual(new Set(Object.keys(layers)));
  });

  test('imports only packages that the layer table allows', () => {
    const wrong = imports.filter(({ package: owner, target }) => {
      if (!target.startsWith('@systole/')) return false;
      return !(layers[owner] ?? []).includes(target.split('/')[1] ?? '');
    });
    expect(wrong).toEqual([]);
  });

  test('matches the lock file, so that an install changes nothing', () => {
    const lock = JSON.parse(read('package-lock.json')) as { packages: Record<string, ReturnType<typeof manifest>> };
    for (const name of Object.keys(layers)) {
      const { dependencies } = manifest(name);
      expect(lock.packages[`packages/${name}`], name).toEqual(
        expect.objectContaining(dependencies === undefined ? {} : { dependencies }),
      );
    }
  });

  test('imports other packages by name, never by a relative path', () => {
    const wrong = imports.filter(({ file, target }) => {
      if (!target.startsWith('.')) return false;
      const path = new URL(target, `file:///${file}`).pathname.slice(1);
      return path.split('/').slice(0, 2).join('/') !== file.split('/').slice(0, 2).join('/');
    });
    expect(wrong).toEqual([]);
  });

  test('imports files, not its own index', () => {
    const wrong = imports.filter(({ target }) => /^\.{1,2}\/(?:.*\/)?index\.ts$/u.test(target));
    expect(wrong).toEqual([]);
  });

  test('has no import cycles', () => {
    expect(sources.filter((file) => reachableFrom(file).has(file))).toEqual([]);
  });

  test('is in directories that the directory table lists', () => {
    const missing = sources.filter((file) => !isIndex(file) && depthOf(file) === undefined);
    const unknown = new Set(missing.map((file) => `${file.split('/')[1]}: ${directoryOf(file)}`));
    expect([...unknown], 'Add them to `directories` in layers.ts, above the directories that they import').toEqual([]);
    const empty = Object.entries(directories).flatMap(([name, lines]) =>
      lines
        .flatMap((line) => line.split(' '))
        .filter((directory) => !sources.some((file) => file.split('/')[1] === name && directoryOf(file) === directory))
        .map((directory) => `${name}: ${directory}`),
    );
    expect(empty, 'Remove these empty directories from `directories` in layers.ts').toEqual([]);
  });

  test('imports only from lower directory layers', () => {
    const upward = imports.flatMap((one) => {
      const to = fileOf(one);
      if (to === undefined || isIndex(one.file) || directoryOf(one.file) === directoryOf(to)) return [];
      const [from = 0, under = 0] = [depthOf(one.file), depthOf(to)];
      return from < under ? [] : [`${one.file} → ${to.split('/').slice(3).join('/')}`];
    });
    expect([...new Set(upward)]).toEqual([]);
  });

  test('performs I/O only in the designated packages', () => {
    const wrong = imports.filter(({ file, package: owner, target }) => {
      if (!target.startsWith('node:')) return false;
      if (mayTouchNode.some((path) => file.startsWith(path))) return false;
      return !(mayCalculate[owner] ?? []).includes(target);
    });
    expect(wrong).toEqual([]);
  });

  test('runs programs through `run-file.ts`, unless their output is not text, they need the terminal, or the package is below `machine`', () => {
    const direct = sources.filter(
      (file) =>
        /^import \{[^}]*\b(?:exec|execFile|\w+Sync)\b[^}]*\} from 'node:child_process'/mu.test(read(file)) &&
        !/^packages\/(?:linux|ra)\//u.test(file),
    );
    expect(direct.toSorted()).toEqual([
      'packages/cli/src/shell/compressed-file.ts',
      'packages/cli/src/shell/secret-input.ts',
      'packages/machine/src/system/run-file.ts',
    ]);
  });

  test('declares its dependencies', () => {
    const wrong = imports.filter(({ package: owner, target }) => {
      if (target.startsWith('.') || target.startsWith('node:')) return false;
      const { dependencies } = manifest(owner);
      return !Object.hasOwn({ ...dependencies }, packageOf(target));
    });
    expect(wrong).toEqual([]);
  });

  test('has a console page that depends only on the API', () => {
    const foreign = pageImports.map(({ target }) => target).filter((target) => !target.startsWith('.'));
    expect([...new Set(foreign.map(packageOf))].toSorted()).toEqual([
      '@dagrejs/dagre',
      '@systole/api',
      'lucide',
      'preact',
    ]);
  });

  test('uses what it declares', () => {
    const agentImports = ['agents', 'drivers']
      .flatMap((directory) => filesBelow(`packages/ra/${directory}`, ['.ts']))
      .flatMap(importsOf);
    const unused = Object.keys(layers).flatMap((owner) => {
      const used = new Set(
        [...imports, ...pageImports, ...agentImports]
          .filter((one) => one.package === owner)
          .map(({ target }) => packageOf(target)),
      );
      const { dependencies } = manifest(owner);
      return Object.keys({ ...dependencies })
        .filter((name) => !used.has(name))
        .map((name) => `${owner}: ${name}`);
    });
    expect(unused).toEqual([]);
  });
});

test('the architecture diagram has every package before those that it may import', () => {
  const [, diagram = ''] = read('docs/architecture.md').split('```');
  const order = diagram.split(/\s+/).filter((word) => word in layers);
  expect(order.toSorted()).toEqual(Object.keys(layers).toSorted());
  expect(order.filter((name, at) => layers[name]?.some((used) => order.indexOf(used) < at))).toEqual([]);
});
