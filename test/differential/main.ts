/** Compares the policy engine with that of an earlier release on thousands of situations: `npm run differential`. */
import { writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { parseArgs } from 'node:util';
import { currentEngine, engineModule, loadEngine, releasedEngine } from '../support/released-engine.ts';
import { actionFacts, aspects, compare, type Difference } from './compare.ts';
import { intendedKinds, intentionOf } from './intended.ts';
import { describeCib, shrink } from './shrink.ts';
import { situationsOf, type Source, sources } from './situations.ts';

const usage = `Usage: npm run differential -- [OPTION...] [SITUATION...]

  SITUATION         compare only this one, such as incident-12.3
  --release REF     a commit, or the path of a module with the engine's exports (default: ${releasedEngine})
  --count N         the number of situations from all sources together (default: 20000)
  --sources LIST    any of ${sources.map(({ name }) => name).join(',')}
  --aspects LIST    any of ${aspects.join(',')}
  --examples N      print a reduced example of the N most frequent kinds of unlisted difference (default: 5)
  --cache DIR       where situations and examples are stored; delete it after changing a generator

Exit status: 1 if the engine crashes, a plan is unsafe, or a difference is not listed in packages/pe/DIFFERENCES.md.`;

const { values: options, positionals: named } = parseArgs({
  allowPositionals: true,
  options: {
    release: { type: 'string', default: releasedEngine },
    count: { type: 'string', default: '20000' },
    sources: { type: 'string' },
    aspects: { type: 'string' },
    examples: { type: 'string', default: '5' },
    cache: { type: 'string', default: join(tmpdir(), `systole-differential-${releasedEngine}`) },
    help: { type: 'boolean', default: false },
  },
});

function refuse(value: string): never {
  console.error(`Invalid argument "${value}".\n\n${usage}`);
  process.exit(2);
}

if (options.help) {
  console.log(usage);
  process.exit(0);
}

const numberOf = (text: string): number => (/^\d+$/u.test(text) ? Number(text) : refuse(text));
const sourceNamed = (text: string): Source => sources.find(({ name }) => name === text) ?? refuse(text);
const wanted =
  options.aspects?.split(',').map((text) => aspects.find((aspect) => aspect === text) ?? refuse(text)) ?? aspects;
const [count, examples] = [numberOf(options.count), numberOf(options.examples)];
const engines = { current: currentEngine, released: await loadEngine(engineModule(options.release)) };

interface Finding extends Difference {
  readonly name: string;
  readonly intention: string | undefined;
}

function intentionIn(difference: Difference): string | undefined {
  if (difference.aspect === 'crash' || difference.aspect === 'unsafe') return undefined;
  const { cib, now } = difference.situation;
  return intentionOf({
    ...difference,
    before: engines.released.schedule(cib, { now }),
    after: engines.current.schedule(cib, { now }),
  });
}

function printExample({ name, aspect, kind, intention, situation: { cib, now } }: Finding): void {
  const differenceIn = (smaller: typeof cib): Difference | undefined =>
    compare(engines, { cib: smaller, now }, [aspect === 'idle' ? 'actions' : aspect]).find(
      (one) => one.kind.startsWith(kind) && intentionIn(one) === intention,
    );
  const example = shrink(cib, (smaller) => differenceIn(smaller) !== undefined);
  const file = join(options.cache, `${name}.json`);
  writeFileSync(file, JSON.stringify({ cib: example, now }));
  const planned = [...actionFacts(engines.released.schedule(example, { now }).transition)].filter(
    ([, operation]) => operation !== 'notify',
  );
  const lines = [
    ...describeCib(example),
    `release: ${planned.map(([text]) => text).join(', ')}`,
    `difference: ${differenceIn(example)?.details.slice(0, 10).join(', ')}`,
  ];
  console.log(`\n${aspect} ${kind}: ${file}\n  ${lines.join('\n  ')}`);
}

/** Counts the idle clusters in which the current engine (`+`) or the release (`-`) would interrupt something. */
const disruptions = (findings: readonly Finding[], sign: '+' | '-'): number =>
  findings.filter(
    ({ aspect, kind }) =>
      aspect === 'idle' &&
      ['stop', 'demote', 'migrate_to', 'reboot', 'off'].some((name) => kind.split(' ').includes(sign + name)),
  ).length;

async function compareSource(source: Source): Promise<{ total: number; findings: readonly Finding[] }> {
  const total = Math.round(count * source.share);
  const findings: Finding[] = [];
  for (let seed = 1, done = 0; done < total; seed += 1) {
    const situations = (await situationsOf(source, seed, engines.released, options.cache)).slice(0, total - done);
    for (const [index, situation] of situations.entries())
      findings.push(
        ...compare(engines, situation, wanted).map((one) => ({
          ...one,
          intention: intentionIn(one),
          name: `${source.name}-${seed}.${index}`,
        })),
      );
    done += situations.length;
  }
  const counts = wanted.map((aspect) => `${aspect} ${findings.filter((one) => one.aspect === aspect).length}`);
  if (wanted.includes('idle'))
    counts.push(`disruptive on upgrade ${disruptions(findings, '+')}`, `on downgrade ${disruptions(findings, '-')}`);
  console.log(`${source.name}: ${total} situations; differences: ${counts.join(', ')}`);
  return { total, findings };
}

async function compareAll(): Promise<void> {
  const results = [];
  for (const source of options.sources?.split(',').map(sourceNamed) ?? sources)
    results.push(await compareSource(source));
  const findings = results.flatMap((result) => result.findings);
  for (const kind of intendedKinds) {
    const own = findings.filter(({ intention }) => intention === kind);
    console.log(
      `${String(own.length).padStart(6)}  intended, ${kind} (disruptive on upgrade ${disruptions(own, '+')}): ${own
        .toSorted((a, b) => disruptions([b], '+') - disruptions([a], '+'))
        .slice(0, 8)
        .map(({ name }) => name)
        .join(' ')}`,
    );
  }
  const unlisted = findings.filter(({ intention }) => intention === undefined);
  const kinds = [...Map.groupBy(unlisted, ({ aspect, kind }) => `${aspect} ${kind}`)].toSorted(
    ([, a], [, b]) => b.length - a.length,
  );
  for (const [kind, group] of kinds)
    console.log(
      `${String(group.length).padStart(6)}  ${kind}: ${group
        .slice(0, 4)
        .map(({ name }) => name)
        .join(' ')}`,
    );
  for (const [, [first]] of kinds.slice(0, examples)) if (first !== undefined) printExample(first);
  const total = results.reduce((sum, result) => sum + result.total, 0);
  console.log(`\n${total} situations, ${unlisted.length} unlisted differences`);
  if (unlisted.length > 0) process.exitCode = 1;
}

async function compareOne(name: string): Promise<void> {
  const [, source = '', seed, index] = /^(\w+)-(\d+)\.(\d+)$/u.exec(name) ?? refuse(name);
  const situations = await situationsOf(sourceNamed(source), Number(seed), engines.released, options.cache);
  const found = compare(engines, situations[Number(index)] ?? refuse(name), wanted);
  if (found.length === 0) console.log(`${name}: no difference`);
  for (const difference of found) printExample({ ...difference, name, intention: intentionIn(difference) });
}

if (named.length === 0) await compareAll();
for (const name of named) await compareOne(name);
