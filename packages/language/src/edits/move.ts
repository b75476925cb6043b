/** The commands `resource move` and `resource ban`: their arguments, defaults and refusals. */
import type { ResourceRow } from '@systole/api';
import {
  configuredNames,
  dataNodeOf,
  optionValue,
  resourceMeta,
  servicesOfConfiguration,
  volumesOf,
} from '@systole/cib';
import { parseDuration, sh, SystoleError } from '@systole/kernel';
import type { Draft } from '../draft/draft.ts';
import { readValue } from '../model/values.ts';
import { rowsNamed } from './find.ts';
import { ArgumentError, noNode, type OperationFacts } from './operation.ts';
import { banResource, moveResource } from './placement.ts';

export interface Target {
  readonly id: string;
  readonly node?: string;
  /** The expiry as Unix time in milliseconds. */
  readonly until?: number;
  /** The nodes that the command moves the resource away from. */
  readonly at: readonly string[];
  /** Whether the cluster removes the constraints of a move when it has finished. */
  readonly isTemporary: boolean;
}

/** A hot standby clone already runs everywhere, so its move means that of the resource that follows it. */
export function withMovedResource(draft: Draft, [id = '', ...rest]: readonly string[]): readonly string[] {
  const item = draft.find(id);
  if (item?.kind !== 'clone' || !optionValue(resourceMeta['hot-standby'], readValue(item, 'meta', 'hot-standby')))
    return [id, ...rest];
  // Other services may follow it too.
  const [address] =
    servicesOfConfiguration(draft.finish()).find((one) => one.isMarked && one.name === id)?.addressTops ?? [];
  if (address !== undefined) return [address, ...rest];
  const followers = draft.items.flatMap(({ kind, value }) =>
    kind === 'constraint' && value.kind === 'colocation' && value.primary === id && (value.score ?? 0) > 0
      ? (value.dependent ?? [])
      : [],
  );
  if (followers.length > 1)
    throw new SystoleError('refused', `${id} runs on every node; move one of its addresses: ${followers.join(', ')}`);
  return [followers[0] ?? id, ...rest];
}

/** Reads `RESOURCE [NODE] [DURATION|keep]`. */
export function readTarget([id = '', ...args]: readonly string[], facts: OperationFacts): Target {
  const found: { node?: string; until?: number } = {};
  let isKept = false;
  for (const arg of args) {
    const duration = parseDuration(arg);
    if (arg === 'keep' || arg === 'force') isKept = arg === 'keep';
    else if (facts.nodes.includes(arg)) found.node = arg;
    else if (duration.ok) found.until = facts.now + duration.value;
    else throw noNode(arg, facts.nodes);
  }
  const isTemporary = !isKept && found.until === undefined && facts.isCopy !== true;
  return { id, ...found, at: placesOf(facts.resources, id), isTemporary };
}

/** The nodes of the promoted instances for a promotable clone, and otherwise all that run the resource. */
export const placesOf = (rows: readonly ResourceRow[], id: string): readonly string[] => [
  ...new Set(rowsNamed(rows, id).flatMap(({ role, nodes }) => (role === 'Unpromoted' ? [] : nodes))),
];

/** Whether a move has nothing to do. */
export const isThereAlready = ({ node, at, until }: Target): boolean =>
  until === undefined && at.length > 0 && at.every((each) => each === node);

/** Returns the IDs of the new constraints. */
export function move(draft: Draft, target: Target): readonly string[] {
  const { id, ...placement } = target;
  if (isThereAlready(target)) return [];
  if (target.node === undefined && target.at.length === 0)
    throw new SystoleError(
      'refused',
      `${configuredNames(draft.finish()).of(id)} is not running or not promoted on any node; specify the target node`,
    );
  needDataOn(draft, id, target.node);
  if (target.node !== undefined) needCopyOn(draft, id, target.node);
  return moveResource(draft, id, placement);
}

/** A service with local data cannot leave its node. */
function needDataOn(draft: Draft, id: string, node: string | undefined): void {
  const home = dataNodeOf(draft.finish(), id);
  if (home === undefined || home === node) return;
  throw new SystoleError(
    'refused',
    `${id} cannot leave ${home}, because its data is only on that node. To replicate the data, run: ${sh`systole service set ${id}`} --data DIRECTORY --disk DEVICE. ` +
      `To move it yourself, stop the service, copy the data, and run: ${sh`systole service abandon-data ${id}`} ${node ?? 'NODE'}`,
  );
}

/** A service can run only where its replicated volume has a copy. */
function needCopyOn(draft: Draft, id: string, node: string): void {
  const configuration = draft.finish();
  if (volumesOf(configuration).length === 0) return;
  const { name = id, volume } = servicesOfConfiguration(configuration).find(({ ids }) => ids.includes(id)) ?? {};
  const nodes = volume?.copies.map((copy) => copy.node) ?? [node];
  if (!nodes.includes(node))
    throw new SystoleError(
      'refused',
      `${name} cannot run on ${node}, because its data is only on ${nodes.join(' and ')}. To move a copy there, see: systole service replace-node --help`,
    );
}

/** The node that a ban applies to. */
export function bannedNode({ id, node, at }: Target): string {
  const [only, other] = node === undefined ? at : [node];
  if (only !== undefined && other === undefined) return only;
  throw new ArgumentError(
    `specify a node: ${id} is ${at.length === 0 ? 'not running' : `running on ${at.join(', ')}`}`,
  );
}

export function ban(draft: Draft, target: Target): void {
  banResource(draft, target.id, { node: bannedNode(target), until: target.until });
}
