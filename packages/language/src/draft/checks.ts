/**
 * Consistency checks that run before a draft is committed: references point to the right kind of item, no resource is
 * in two containers, and IDs are unique. Problems that existed before the edits do not block them.
 */
import { forEachId } from '../model/ids.ts';
import { type Item, isResource, membersOf } from '../model/items.ts';
import { LanguageProblem, LanguageProblems } from '../text/problem.ts';
import { namedResources } from '@systole/cib';
import { didYouMean } from '../text/suggest.ts';

/** Maximum number of problems reported at a time. */
const PROBLEMS_SHOWN = 20;

/** @throws LanguageProblems if `items` have problems that `before` did not have. */
export function checkItems(items: readonly Item[], before: readonly Item[]): void {
  const problems = problemsOf(items);
  if (problems.length === 0) return;
  const old = new Set(problemsOf(before).map((problem) => problem.message));
  const fresh = problems.filter((problem) => !old.has(problem.message));
  if (fresh.length > 0) throw new LanguageProblems(fresh.slice(0, PROBLEMS_SHOWN));
}

const problemsOf = (items: readonly Item[]): readonly LanguageProblem[] =>
  itemProblems(items).map(
    ({ item, name, message }) =>
      new LanguageProblem(message, {
        place: name === '' ? item.place : (item.locate?.(name) ?? item.place),
        code: 'refused',
      }),
  );

interface ItemProblem {
  readonly item: Item;
  /** The offending word, if there is one. */
  readonly name: string;
  readonly message: string;
}

export function itemProblems(items: readonly Item[]): readonly ItemProblem[] {
  const found: ItemProblem[] = [];
  const byId = new Map(items.filter((item) => item.kind !== 'node').map((item) => [item.id, item]));
  const report: Report = (item, message, name = '') => void found.push({ item, name, message });
  checkUniqueIds(items, report);
  checkContainers(items, byId, report);
  for (const item of items) checkNames(item, items, byId, report);
  return found;
}

/** The part of `itemProblems` that is about the devices of fencing levels and the members of tags. */
export function danglingMembers(items: readonly Item[]): readonly ItemProblem[] {
  const found: ItemProblem[] = [];
  const byId = new Map(items.filter((item) => item.kind !== 'node').map((item) => [item.id, item]));
  for (const item of items.filter(({ kind }) => kind === 'fencing' || kind === 'tag'))
    checkNames(item, items, byId, (_item, message, name = '') => found.push({ item, name, message }));
  return found;
}

/** Records a problem. `name` is the offending word, used to locate it in the source. */
type Report = (item: Item, message: string, name?: string) => void;

function checkUniqueIds(items: readonly Item[], report: Report): void {
  const owners = new Map<string, Item>();
  const nodes = new Map<string, string>();
  for (const item of items) {
    if (item.kind === 'node') {
      const other = nodes.get(item.value.id);
      if (other !== undefined) report(item, `the nodes ${other} and ${item.id} have the same id "${item.value.id}"`);
      nodes.set(item.value.id, item.id);
    }
    forEachId(item, (id) => {
      const owner = owners.get(id);
      if (owner !== undefined) {
        report(
          item,
          owner === item
            ? `${item.id} uses the id "${id}" twice`
            : `${item.id}: the id "${id}" is already used in ${owner.id}`,
        );
      }
      owners.set(id, item);
    });
  }
}

function checkContainers(items: readonly Item[], byId: ReadonlyMap<string, Item>, report: Report): void {
  const containers = new Map<string, Item>();
  for (const item of items) {
    for (const id of membersOf(item)) {
      const member = byId.get(id);
      const other = containers.get(id);
      containers.set(id, item);
      if (member === undefined)
        report(item, `${item.id} contains "${id}", which does not exist${didYouMean(id, resourceIds(items))}`, id);
      else if (!mayContain(item, member)) {
        const allowed = item.kind === 'clone' ? 'a primitive or a group' : 'primitives';
        report(item, `${item.id} is a ${item.kind} and can contain only ${allowed}; ${id} is a ${member.kind}`, id);
      } else if (other !== undefined && other !== item)
        report(item, `${id} is in both ${other.id} and ${item.id}; a resource can be in only one container`, id);
    }
  }
}

const mayContain = (container: Item, member: Item): boolean =>
  member.kind === 'primitive' || (container.kind === 'clone' && member.kind === 'group');

const resourceIds = (items: readonly Item[]): readonly string[] =>
  items.flatMap((item) => (isResource(item) ? [item.id] : []));

function checkNames(item: Item, items: readonly Item[], byId: ReadonlyMap<string, Item>, report: Report): void {
  switch (item.kind) {
    case 'primitive': {
      const { template } = item.value;
      if (template !== undefined && byId.get(template)?.kind !== 'template') {
        const templates = items.flatMap((each) => (each.kind === 'template' ? [each.id] : []));
        report(
          item,
          `${item.id} uses the template "${template}", which does not exist${didYouMean(template, templates)}`,
          template,
        );
      }
      return;
    }
    case 'constraint':
      for (const name of namedResources(item.value)) {
        const named = byId.get(name);
        if (named !== undefined && (isResource(named) || named.kind === 'template' || named.kind === 'tag')) continue;
        const what =
          named === undefined ? `there is no resource "${name}"` : `${name} is a ${named.kind}, not a resource`;
        report(item, `${item.id}: ${what}${named === undefined ? didYouMean(name, resourceIds(items)) : ''}`, name);
      }
      return;
    case 'tag':
      for (const name of item.value.members) {
        if (
          !byId.has(name) &&
          !items.some((each) => each.id === name || (each.kind === 'node' && each.value.id === name))
        ) {
          report(
            item,
            `tag ${item.id} refers to "${name}", which does not exist${didYouMean(name, byId.keys())}`,
            name,
          );
        }
      }
      return;
    case 'aclTarget':
    case 'aclGroup': {
      const roles = items.flatMap((each) => (each.kind === 'aclRole' ? [each.id] : []));
      for (const role of item.value.roles) {
        if (!roles.includes(role))
          report(item, `${item.id} has the role "${role}", which does not exist${didYouMean(role, roles)}`, role);
      }
      return;
    }
    case 'fencing':
      for (const device of new Set(item.value.flatMap((level) => level.devices)))
        checkDevice(device, item, items, byId, report);
      return;
    default:
  }
}

function checkDevice(
  device: string,
  item: Item,
  items: readonly Item[],
  byId: ReadonlyMap<string, Item>,
  report: Report,
): void {
  const found = byId.get(device);
  const devices = (): readonly string[] => items.flatMap((each) => (isFencingDevice(each, byId) ? [each.id] : []));
  if (found === undefined)
    report(
      item,
      `fencing_topology uses the device "${device}", which does not exist${didYouMean(device, devices())}`,
      device,
    );
  else if (!isFencingDevice(found, byId))
    report(item, `fencing_topology uses ${device}, which is not a fence device (class stonith)`, device);
}

function isFencingDevice(item: Item, byId: ReadonlyMap<string, Item>): boolean {
  if (item.kind !== 'primitive') return false;
  const { template, agent } = item.value;
  const made = template === undefined ? undefined : byId.get(template);
  return (agent ?? (made?.kind === 'template' ? made.value.agent : undefined))?.class === 'stonith';
}
