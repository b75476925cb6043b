/** Decides which services a stack file removes, and in which order its entries and those removals can be applied. */
import { didYouMean } from '@systole/language/text/suggest';
import { refused } from '@systole/procedures/run';
import { withOptions } from '@systole/services/definition/options';
import { awaitedServices } from '@systole/services/definition/programs';
import { byLine, type Entry, type Stack } from './file.ts';
import { handovers } from './handovers.ts';
import { dataOptions, lacksDataOption, type RunningService } from './running.ts';

export interface Step {
  readonly name: string;
  /** Undefined for a removal. */
  readonly entry: Entry | undefined;
  readonly running: RunningService | undefined;
  /** The steps that must have succeeded. They come earlier in the plan. */
  readonly after: readonly string[];
}

export interface Plan {
  readonly steps: readonly Step[];
  /** The hand-written services that the file omits. */
  readonly preserved: readonly string[];
}

/** `local-data` changes nothing for a service that the cluster has already bound to a node. */
function withKnownData(entry: Entry, running: readonly RunningService[]): Entry {
  const { name, definition } = entry;
  const existing = running.find((one) => one.name === name);
  const isBound = existing?.dataNode !== undefined && lacksDataOption(existing.definition);
  return isBound && definition['data-from'] === undefined
    ? { ...entry, definition: withOptions(definition, {}, ['local-data']) }
    : entry;
}

/** @throws LanguageProblems if an entry cannot be applied to this cluster. */
function checkEntries(
  { entries, source }: Stack,
  running: readonly RunningService[],
  preserved: readonly string[],
): void {
  const names = [...entries.map(({ name }) => name), ...preserved];
  const problems = entries.flatMap((entry) => {
    const { name, definition } = entry;
    const { needs = [] } = definition;
    const path = ['services', name];
    const existing = running.find((one) => one.name === name);
    const isOtherKind =
      existing !== undefined && (!existing.isExpressible || existing.definition.database !== definition.database);
    return [
      ...handovers(
        entry,
        entries,
        running.filter((one) => !preserved.includes(one.name)),
      ).map((text) => source.problem(path, text)),
      ...(existing === undefined && lacksDataOption(definition)
        ? [source.problem(path, `${name}: specify where it keeps its data: add ${dataOptions}`)]
        : []),
      ...(isOtherKind
        ? [
            source.problem(
              path,
              `${name} exists, and is another kind of service; remove it first, or choose another name`,
            ),
          ]
        : []),
      ...awaitedServices(definition).flatMap((need, index) => {
        if (names.includes(need)) return [];
        const cause = running.some((one) => one.name === need) ? 'which the file omits' : 'which is no service';
        const [key, verb] = index < needs.length ? [['needs', index], 'needs'] : [['with'], 'runs with'];
        return source.problem([...path, ...key], `${name} ${verb} "${need}", ${cause}${didYouMean(need, names)}`);
      }),
    ];
  });
  if (problems.length > 0) throw byLine(problems);
}

/** @throws SystoleError `refused` if an order that the file cannot remove would lose its first resource. */
function needNoOwnDependents(
  running: readonly RunningService[],
  removed: readonly string[],
  preserved: readonly string[],
): void {
  for (const { name, parts } of running.filter((one) => !removed.includes(one.name))) {
    const need = parts.needs.find(
      ({ service, isSetting, isWith }) =>
        removed.includes(service) && (!(isSetting || isWith) || preserved.includes(name)),
    );
    if (need !== undefined)
      throw refused(
        `the file omits ${need.service}, but ${name} needs it; add it to the file, or delete the constraint ${need.order}`,
      );
  }
}

export function planStack(stack: Stack, running: readonly RunningService[]): Plan {
  const omitted = running.filter(({ name }) => !stack.entries.some((entry) => entry.name === name));
  const preserved = omitted.filter(({ isManaged }) => !isManaged).map(({ name }) => name);
  const removed = omitted.filter(({ isManaged }) => isManaged).map(({ name }) => name);
  checkEntries(stack, running, preserved);
  needNoOwnDependents(running, removed, preserved);
  const entries = stack.entries.map((entry) => withKnownData(entry, running));

  const names = entries.map(({ name }) => name);
  const dependents = (name: string): readonly string[] =>
    running
      .filter((one) => removed.includes(one.name) && one.parts.needs.some(({ service }) => service === name))
      .map((one) => one.name);
  const step = (name: string, entry: Entry | undefined, after: readonly string[]): Step => ({
    name,
    entry,
    running: running.find((one) => one.name === name),
    after,
  });
  const steps = [
    ...entries.map((entry) => {
      const { name, definition } = entry;
      return step(
        name,
        entry,
        awaitedServices(definition).filter((need) => names.includes(need)),
      );
    }),
    // Nothing is removed until every entry has been applied.
    ...removed.map((name) => step(name, undefined, [...names, ...dependents(name)])),
  ];
  const prerequisites = (name: string): ReadonlySet<string> => {
    const found = new Set([name]);
    for (const one of found) for (const other of steps.find((each) => each.name === one)?.after ?? []) found.add(other);
    return found;
  };
  const depths = new Map(steps.map(({ name }) => [name, prerequisites(name).size]));
  return { steps: steps.toSorted((a, b) => (depths.get(a.name) ?? 0) - (depths.get(b.name) ?? 0)), preserved };
}
