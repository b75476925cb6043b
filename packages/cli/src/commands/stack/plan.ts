/** Decides which services a stack file removes, and in which order its entries and those removals can be applied. */
import { didYouMean } from '@systole/language/text/suggest';
import { refused } from '@systole/procedures/run';
import { type Definition, withOptions } from '@systole/services/definition/options';
import { ipsOf, isSameIp, isSameProgram, programsOf } from '@systole/services/definition/programs';
import { byLine, type Entry, type Stack } from './file.ts';
import { dataOptions, definitionToRebuild, lacksDataOption, type RunningService } from './running.ts';

export interface Step {
  readonly name: string;
  /** Undefined for a removal. */
  readonly entry: Entry | undefined;
  readonly running: RunningService | undefined;
  /** The steps that must have succeeded. They come earlier in the plan. */
  readonly after: readonly string[];
  /** The services from which it takes over an address or a program. The nodes cannot be checked until those have released it. */
  readonly predecessors: readonly string[];
}

export interface Plan {
  readonly steps: readonly Step[];
  /** The hand-written services that the file omits. */
  readonly preserved: readonly string[];
}

const overlaps = (a: Definition, b: Definition): boolean =>
  ipsOf(a).some((ip) => ipsOf(b).some((other) => isSameIp(ip, other))) ||
  programsOf(a).some(
    (program) => program.kind !== 'command' && programsOf(b).some((other) => isSameProgram(program, other)),
  );

/** The service that a new entry renames, if that has local data. */
const formerWithData = (
  { name, definition }: Entry,
  running: readonly RunningService[],
  names: readonly string[],
): RunningService | undefined =>
  running.some((one) => one.name === name) || (definition['local-data'] ?? definition.data) === undefined
    ? undefined
    : running.find(
        (one) =>
          !names.includes(one.name) &&
          one.dataNode !== undefined &&
          programsOf(one.definition).some((own) => programsOf(definition).some((other) => isSameProgram(own, other))),
      );

/** A renamed service keeps its data node. `local-data` changes nothing for a service that the cluster has already bound to a node. */
function withKnownData(entry: Entry, running: readonly RunningService[], names: readonly string[]): Entry {
  const { name, definition } = entry;
  if (definition['data-from'] !== undefined) return entry;
  const existing = running.find((one) => one.name === name);
  if (existing?.dataNode !== undefined && lacksDataOption(existing.definition))
    return { ...entry, definition: withOptions(definition, {}, ['local-data']) };
  const node = formerWithData(entry, running, names)?.dataNode;
  return node === undefined ? entry : { ...entry, definition: { ...definition, 'data-from': node } };
}

/** What would keep an entry from being added, or the service that it replaces from being restored. */
function dataProblems(entry: Entry, running: readonly RunningService[], names: readonly string[]): readonly string[] {
  const { name, definition, database } = entry;
  const problems = running
    .filter((one) => !names.includes(one.name) && overlaps(one.definition, definition))
    .flatMap((one) => {
      if ((one.database ?? one.parts.volume) !== undefined)
        return `${name} would replace ${one.name}, which has replicated data; keep that name, or remove ${one.name} first`;
      return lacksDataOption(definitionToRebuild(one))
        ? `${name} would replace ${one.name}, which has no data option and could not be restored after a failure; first apply one to ${one.name}: ${dataOptions}`
        : [];
    });
  if (database === undefined && lacksDataOption(definition) && !running.some((one) => one.name === name))
    problems.push(`${name}: specify where it keeps its data: add ${dataOptions}`);
  const former = formerWithData(entry, running, names);
  if (former !== undefined && (definition['data-from'] ?? former.dataNode) !== former.dataNode)
    problems.push(`${name} would replace ${former.name}, whose data is on ${former.dataNode}; correct data-from`);
  return problems;
}

/** @throws LanguageProblems if an entry cannot be applied to this cluster. */
function checkEntries(
  { entries, source }: Stack,
  running: readonly RunningService[],
  preserved: readonly string[],
): void {
  const names = [...entries.map(({ name }) => name), ...preserved];
  const problems = entries.flatMap((entry) => {
    const { name, definition, database } = entry;
    const { needs = [] } = definition;
    const path = ['services', name];
    const existing = running.find((one) => one.name === name);
    const isOtherKind = existing !== undefined && (!existing.isExpressible || existing.database !== database?.key);
    return [
      ...dataProblems(entry, running, names).map((text) => source.problem(path, text)),
      ...(isOtherKind
        ? [
            source.problem(
              path,
              `${name} exists, and is another kind of service; remove it first, or choose another name`,
            ),
          ]
        : []),
      ...needs.flatMap((need, index) => {
        if (names.includes(need)) return [];
        const cause = running.some((one) => one.name === need) ? 'which the file omits' : 'which is no service';
        return source.problem([...path, 'needs', index], `${name} needs "${need}", ${cause}${didYouMean(need, names)}`);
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
      ({ service, isSetting }) => removed.includes(service) && (!isSetting || preserved.includes(name)),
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
  const names = [...stack.entries.map(({ name }) => name), ...preserved];
  const entries = stack.entries.map((entry) => withKnownData(entry, running, names));

  const after = new Map([...entries.map(({ name }) => name), ...removed].map((name) => [name, new Set<string>()]));
  const prerequisites = (name: string): ReadonlySet<string> => {
    const found = new Set([name]);
    for (const one of found) for (const other of after.get(one) ?? []) found.add(other);
    return found;
  };
  // The rules below are in the order of their importance, and none may contradict an earlier one.
  const order = (first: string, then: string): void =>
    void (after.has(first) && !prerequisites(first).has(then) && after.get(then)?.add(first));
  const predecessors = ({ name, definition }: Entry): readonly string[] =>
    running
      .filter((one) => one.name !== name && after.has(one.name) && overlaps(one.definition, definition))
      .map((one) => one.name);
  for (const { name, definition } of entries) for (const need of definition.needs ?? []) order(need, name);
  for (const entry of entries) for (const other of predecessors(entry)) order(other, entry.name);
  // The outage of a renamed service must not include the time that its needs take.
  for (const entry of entries)
    for (const other of predecessors(entry).filter((one) => removed.includes(one)))
      for (const need of entry.definition.needs ?? []) order(need, other);
  // Nothing else is removed until every entry has been applied.
  const late = removed.filter((name) => !entries.some((entry) => prerequisites(entry.name).has(name)));
  for (const name of late) for (const entry of entries) order(entry.name, name);
  for (const { name, parts } of running.filter((one) => removed.includes(one.name)))
    for (const { service } of parts.needs) if (removed.includes(service)) order(name, service);

  const steps = [...after].map(([name, before]): Step => {
    const entry = entries.find((one) => one.name === name);
    return {
      name,
      entry,
      running: running.find((one) => one.name === name),
      after: [...before],
      predecessors: entry === undefined ? [] : predecessors(entry),
    };
  });
  const depths = new Map(steps.map(({ name }) => [name, prerequisites(name).size]));
  return { steps: steps.toSorted((a, b) => (depths.get(a.name) ?? 0) - (depths.get(b.name) ?? 0)), preserved };
}
